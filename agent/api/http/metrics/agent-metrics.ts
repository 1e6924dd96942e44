/** Metrics that every agent has: its own checks, its view of gossip, and its connection to the servers. */
import { runSliced } from '../../../../proto/runtime/slices/scheduler.ts';
import type { Membership } from '../../../gossip/core/membership.ts';
import { measurementOf } from '../../../local/result-figures.ts';
import type { HttpContext } from '../context.ts';
import { checkMetrics } from './check-metrics.ts';
import { countByState, counter, gauge, type Metric, sumByState } from './metric.ts';

type Context = Pick<
  HttpContext,
  | 'local'
  | 'clock'
  | 'gossip'
  | 'facts'
  | 'journalLength'
  | 'linkStatus'
  | 'raftStatus'
  | 'refusedConnections'
  | 'dnsAnswers'
>;

/** The response codes of DNS, in the order of their numbers. */
const dnsResults = ['noerror', 'formerr', 'servfail', 'nxdomain', 'notimp', 'refused'];
const memberStates = ['alive', 'suspect', 'failed', 'leaving', 'left'];

export async function agentMetrics(context: Context): Promise<Metric[]> {
  const { facts, journalLength, linkStatus } = context;
  const link = linkStatus();
  const membership = context.gossip?.membership;
  const gossipStats = (await membership?.stats()) ?? {};
  const refused = {
    ...context.refusedConnections(),
    ...(membership && { serf_lan: gossipStats.streams_too_many ?? 0 }),
  };
  return [
    gauge('rollcall_build_info', 'Version of the agent; the value is always 1.', [
      { labels: { version: facts.version, datacenter: facts.datacenter, node: facts.node }, value: 1 },
    ]),
    ...processMetrics(facts.startedAtWallMs),
    ...(await ownCheckMetrics(context)),
    ...(membership ? gossipMetrics(membership, gossipStats) : []),
    counter(
      'rollcall_connections_refused_total',
      'Number of incoming connections that the agent has closed because of a connection limit. On the RPC port of a server, failed handshakes count too.',
      Object.entries(refused).map(([port, value]) => ({ labels: { port }, value })),
    ),
    counter(
      'rollcall_dns_answers_total',
      'Number of DNS answers of this agent, by response code.',
      sumByState(
        'result',
        dnsResults,
        context.dnsAnswers.flatMap((count, code) =>
          count ? [[dnsResults[code] ?? '', count] as const] : [],
        ),
      ),
    ),
    gauge(
      'rollcall_journal_unacknowledged',
      'Number of changes of checks and services that wait on this agent, because the servers have not acknowledged them yet.',
      journalLength(),
    ),
    ...(link === null
      ? []
      : [
          gauge(
            'rollcall_server_connected',
            'Whether this client agent is connected to a server.',
            link.used === null ? 0 : 1,
          ),
        ]),
    ...raftMetrics(context),
  ];
}

/** Returns the metrics of the process, under the names that Prometheus' client libraries use. */
function processMetrics(startedAtWallMs: number): Metric[] {
  const { user, system } = process.cpuUsage();
  return [
    gauge('process_start_time_seconds', 'Start of the agent in Unix time.', startedAtWallMs / 1_000),
    gauge('process_resident_memory_bytes', 'Resident memory.', residentBytes()),
    counter('process_cpu_seconds_total', 'User and system CPU time.', (user + system) / 1e6),
  ];
}

/** Returns no value on Linux without /proc, where Node.js throws. */
function residentBytes(): number | [] {
  try {
    return process.memoryUsage.rss();
  } catch {
    return [];
  }
}

async function ownCheckMetrics({ local, clock, facts: { node } }: Context): Promise<Metric[]> {
  const checks = local.checks();
  const labelsOf = ({ id, serviceName }: (typeof checks)[number]) => ({
    node,
    check: id,
    service: serviceName,
  });
  const changed = checks.filter(({ changedAtWallMs }) => changedAtWallMs > 0);
  const measured = checks.map((check) => ({
    ...labelsOf(check),
    status: check.status,
    ...measurementOf(local.runner.view(check.id)),
  }));
  return [
    ...(await runSliced(clock, checkMetrics(measured))),
    gauge(
      'rollcall_check_status_changed_timestamp_seconds',
      'When the status of a check last changed, in Unix time.',
      changed.map((check) => ({ labels: labelsOf(check), value: check.changedAtWallMs / 1_000 })),
    ),
  ];
}

function gossipMetrics(membership: Membership, stats: Readonly<Record<string, number>>): Metric[] {
  const states = membership.members().map(({ state }) => state);
  const total = (name: string) => stats[name] ?? 0;
  return [
    gauge(
      'rollcall_gossip_members',
      'Members by state, as this agent sees them.',
      countByState('state', memberStates, states),
    ),
    gauge(
      'rollcall_gossip_health_score',
      'Lifeguard health score of this agent. 0 is healthy. The score rises when its probes go unanswered, which suggests that this agent is overloaded or cut off.',
      total('health_score'),
    ),
    counter(
      'rollcall_gossip_probes_total',
      'Number of probes that this agent has sent to other members.',
      total('probes'),
    ),
    counter(
      'rollcall_gossip_probes_failed_total',
      'Number of gossip probes of this agent that got no answer.',
      total('probes_failed'),
    ),
    counter(
      'rollcall_gossip_probe_answers_total',
      'Number of gossip probes of this agent that were answered directly, without an indirect ping.',
      total('probes_direct'),
    ),
    counter(
      'rollcall_gossip_probe_answer_seconds_total',
      'Sum of the round-trip times of the probes that were answered directly. Divide it by their number to get the average.',
      total('probe_rtt_ms') / 1_000,
    ),
  ];
}

/** Returns the Raft metrics. The list is empty on a client agent. */
function raftMetrics({ raftStatus }: Context): Metric[] {
  const raft = raftStatus();
  if (raft === null) return [];
  const number = (name: string) => Number(raft[name] ?? 0);
  const isKnown = typeof raft.leader === 'string' && raft.leader !== '';
  return [
    gauge('rollcall_raft_is_leader', 'Whether this server is the leader.', raft.state === 'Leader' ? 1 : 0),
    gauge('rollcall_raft_has_leader', 'Whether this server knows a leader.', isKnown ? 1 : 0),
    gauge('rollcall_raft_term', 'Current Raft term of this server.', number('term')),
    gauge(
      'rollcall_raft_last_index',
      'Index of the newest entry in the Raft log of this server.',
      number('last_log_index'),
    ),
    gauge(
      'rollcall_raft_commit_index',
      'Index of the newest Raft entry that this server knows to be committed.',
      number('commit_index'),
    ),
    gauge(
      'rollcall_raft_applied_index',
      'Index of the newest Raft entry that this server has applied.',
      number('applied_index'),
    ),
  ];
}
