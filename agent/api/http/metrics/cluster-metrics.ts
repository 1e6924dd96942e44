/**
 * Metrics of the whole cluster. Only the leader reports them, so that a sum over all agents counts nothing
 * twice.
 */

import { isExpected } from '../../../../proto/errors.ts';
import type { Rpc } from '../../../../proto/rpc/rpc.ts';
import { runSliced } from '../../../../proto/runtime/slices/scheduler.ts';
import type { ApiReceiver } from '../../../../proto/schema/api/notify.ts';
import { checkStatuses } from '../../../../proto/schema/constants.ts';
import type { NodeState } from '../../../../proto/schema/status.ts';
import { eventLogStatus } from '../../../link/servers/event-feed.ts';
import type { HttpContext } from '../context.ts';
import { checkMetrics } from './check-metrics.ts';
import { countByState, counter, gauge, type Metric, sumByState } from './metric.ts';

const nodeStates: readonly NodeState[] = ['alive', 'failed', 'left'];
/**
 * Maximum number of open problems (such as failing checks and nodes) that get their own Prometheus series.
 * Further problems appear only in the totals.
 */
const problemsMax = 1_000;
/**
 * Cache of the `rollcall_node_up` metric. The key is the `nodes` object that the RPC call `catalog.metrics`
 * returns. That call returns the same object until a node changes its state.
 */
const nodeUpMetrics = new WeakMap<object, Metric>();

export async function clusterMetrics({
  rpc,
  clock,
  raftStatus,
}: Pick<HttpContext, 'rpc' | 'clock' | 'raftStatus'>): Promise<Metric[]> {
  if (raftStatus()?.state !== 'Leader') return [];
  const targetMetrics = async () =>
    runSliced(clock, checkMetrics((await rpc.call('catalog.targetMetrics', {})).checks));
  const parts = [
    eventMetrics,
    serverMetrics,
    catalogMetrics,
    targetMetrics,
    problemMetrics,
    notificationMetrics,
  ];
  return (await Promise.all(parts.map((part) => part(rpc).catch(none)))).flat();
}

/**
 * A `catch` handler that omits the metrics if this server has just lost its leadership. Overload
 * (TOO_MANY_READS) fails the whole scrape instead, because Prometheus would end firing alerts if their series
 * disappeared.
 */
function none(error: unknown): Metric[] {
  if (isExpected(error) && error.code !== 'TOO_MANY_READS') return [];
  throw error;
}

async function eventMetrics(rpc: Rpc): Promise<Metric[]> {
  const { firstOffset, lastOffset } = await eventLogStatus(rpc);
  const { cursors } = await rpc.call('cursor.list', {});
  return [
    gauge('rollcall_events_first_offset', 'Offset of the oldest available event.', firstOffset),
    gauge('rollcall_events_last_offset', 'Offset of the newest event.', lastOffset),
    gauge(
      'rollcall_cursor_lag',
      'Number of events that a program has not handled yet, according to its cursor (its stored position in the event log).',
      cursors.map(({ name, lag }) => ({ labels: { cursor: name }, value: lag })),
    ),
  ];
}

async function serverMetrics(rpc: Rpc): Promise<Metric[]> {
  const { servers, failureTolerance } = await rpc.call('server.health', {});
  return [
    gauge(
      'rollcall_servers_failure_tolerance',
      'Number of further server failures that the cluster can tolerate without losing its quorum.',
      failureTolerance,
    ),
    gauge(
      'rollcall_server_healthy',
      'Whether the leader considers a server healthy.',
      servers.map(({ id, node, healthy }) => ({ labels: { server: node || id }, value: healthy ? 1 : 0 })),
    ),
  ];
}

async function catalogMetrics(rpc: Rpc): Promise<Metric[]> {
  const { nodes, checks, remote = { hosts: [], sites: [] } } = await rpc.call('catalog.metrics', {});
  const sitesIn = (wanted: NodeState) => remote.sites.filter(([, state]) => state === wanted).length;
  const nodeUp =
    nodeUpMetrics.get(nodes) ??
    gauge('rollcall_node_up', 'Whether a node is alive. Nodes that have left have no value.', [
      ...nodes.alive.map((node) => ({ labels: { node }, value: 1 })),
      ...nodes.failed.map((node) => ({ labels: { node }, value: 0 })),
    ]);
  nodeUpMetrics.set(nodes, nodeUp);
  return [
    nodeUp,
    gauge(
      'rollcall_nodes',
      'Number of nodes in the catalog that have this state. Sites are not counted.',
      nodeStates.map((state) => ({ labels: { state }, value: nodes[state].length - sitesIn(state) })),
    ),
    gauge(
      'rollcall_remote_hosts',
      'Number of hosts with a remote agent that have this state. Removed hosts are not counted. The label site is empty for hosts without a site.',
      remote.hosts.flatMap(([site, counts]) =>
        nodeStates.map((state) => ({ labels: { site, state }, value: counts[state] })),
      ),
    ),
    gauge(
      'rollcall_site_up',
      'Whether a site is alive. The value is 0 while none of its hosts is in contact with the servers.',
      remote.sites
        .filter(([, state]) => state !== 'left')
        .map(([site, state]) => ({ labels: { site }, value: state === 'alive' ? 1 : 0 })),
    ),
    gauge(
      'rollcall_checks',
      'Number of checks in the catalog that have this status.',
      sumByState('status', checkStatuses, checks),
    ),
  ];
}

async function problemMetrics(rpc: Rpc): Promise<Metric[]> {
  const { problems, nodes } = await rpc.call('problems.list', { isBrief: true });
  const open = problems.filter((problem) => !problem.isExpected);
  return [
    gauge(
      'rollcall_nodes_expected',
      'Number of nodes that should be running: those that are alive, have failed, or were shut down and are expected back.',
      nodes.expected,
    ),
    gauge(
      'rollcall_problems',
      'Number of open problems. Problems that are silenced, in maintenance mode or in their start period do not count.',
      countByState(
        'severity',
        ['critical', 'warning'],
        open.map(({ severity }) => severity),
      ),
    ),
    gauge(
      'rollcall_problem',
      `One series with the value 1 for each problem that rollcall_problems counts. At most ${problemsMax} problems get a series, critical ones first. The problem of a host with \`site\` in its metadata also has the label \`site\`.`,
      open.slice(0, problemsMax).map(({ checkName, kind, node, check, serviceName, status, meta }) => ({
        // Several warnings of the servers can have the same node and check, and Prometheus rejects duplicate
        // series.
        labels: {
          kind,
          node,
          check,
          service: serviceName,
          status,
          // With this label, an alert rule can leave out the hosts of a site that has failed.
          ...(kind === 'node' && meta.site && meta.site !== node && { site: meta.site }),
          ...(kind === 'server' && { name: checkName }),
        },
        value: 1,
      })),
    ),
  ];
}

async function notificationMetrics(rpc: Rpc): Promise<Metric[]> {
  const { Configured, Lag, Receivers } = await rpc.call('GET /v1/notify/status', {
    param: '',
    query: 'brief',
  });
  if (!Configured) return [];
  const perReceiver = (valueIn: (receiver: ApiReceiver) => number) =>
    Receivers.map((receiver) => ({ labels: { receiver: receiver.Name }, value: valueIn(receiver) }));
  return [
    gauge(
      'rollcall_notify_lag',
      'Number of events that the leader has not processed for notifications yet.',
      Lag,
    ),
    counter(
      'rollcall_notifications_delivered_total',
      'Notifications that a receiver has accepted.',
      perReceiver(({ Delivered }) => Delivered),
    ),
    counter(
      'rollcall_notifications_failed_total',
      'Number of notifications that the leader has given up delivering to this receiver.',
      perReceiver(({ Failed }) => Failed),
    ),
    gauge(
      'rollcall_notifications_waiting',
      'Notifications that are not delivered yet.',
      perReceiver(({ Waiting }) => Waiting),
    ),
    gauge(
      'rollcall_receiver_reachable',
      '0 if the last attempt to deliver to this receiver has failed, and otherwise 1.',
      perReceiver(({ Reachable }) => (Reachable ? 1 : 0)),
    ),
  ];
}
