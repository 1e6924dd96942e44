/** The page about metrics, from the functions that collect them. */
import { agentMetrics } from '../../../agent/api/http/metrics/agent-metrics.ts';
import { clusterMetrics } from '../../../agent/api/http/metrics/cluster-metrics.ts';
import type { Metric } from '../../../agent/api/http/metrics/metric.ts';
import type { HttpPhase } from '../../../proto/schema/http-phases.ts';
import { code, page, table } from './markdown.ts';

const httpValues: Readonly<Record<HttpPhase | 'days', string>> = {
  lookup: 'Time to resolve the name of the server, or that of the proxy.',
  connect: 'Time to open the TCP connection. With a proxy, it lasts until the tunnel to the server is open.',
  tls: 'Time of the TLS handshake with the server. Missing without TLS.',
  first_byte: 'Time from the request to the first byte of the response.',
  transfer: 'Time from the first byte until the check has read as much of the body as it needs.',
  days: 'Days until the certificate expires, with the unit `d`. After redirects, the certificate that expires first counts. Missing without TLS, and if the run got no response.',
};

export async function metricsPage(): Promise<string> {
  const { agent, cluster } = await sampleMetrics();
  return page(
    'Metrics',
    'Every agent serves these metrics at `/metrics`. [Prometheus and Grafana](../how-to/show-uptime-and-metrics.md#collect-metrics-with-prometheus) explains how to collect them.',
    '## Metrics of every agent',
    'Only servers report the metrics whose names begin with `rollcall_raft_`, and only client agents report `rollcall_server_connected`.',
    metricTable(agent),
    '## Metrics of the cluster',
    'The metrics in this table describe the whole cluster, and only the Raft leader reports them. Because no other agent reports a copy, a Prometheus query can sum a metric over all agents without counting anything twice.',
    metricTable(cluster),
    '## Checks of websites and devices',
    'The leader reports the three `rollcall_check_` metrics of the last table for every check of a target, with the name of the target as `node`. The status is the one in the catalog. The duration and the values are from the newest run of one agent, if possible of one that agrees with that status.',
    'During a scrape, the leader asks the agents, and waits up to 1.5 seconds for them. If an answer is late or fails, it uses the last one for up to five minutes. A check has only its status while it is stale, or while it has no such answer from a live agent.',
    '## Values of an `http` check',
    'These are the labels `name` of `rollcall_check_value`. The times have the unit `s`.',
    table(
      ['name', 'meaning'],
      Object.entries(httpValues).map(([name, meaning]) => [code(name), meaning]),
    ),
    'Each time is the sum over all redirects, because every request opens its own connection. A failed run has the phases that it has begun, so the last one shows where a timeout was spent. A number that `assert.json` compares with a limit is also a value, with its path as the name.',
  );
}

function metricTable(metrics: readonly Metric[]): string {
  const rows = metrics.map(({ name, type, help, values: [first] }) => {
    if (first === undefined) throw new Error(`${name} has no value: extend sampleMetrics()`);
    return [code(name), type, Object.keys(first.labels).map(code).join(', '), help];
  });
  return table(['name', 'type', 'labels', 'meaning'], rows);
}

/** The metrics of an agent that has one of everything. Only names and labels are meaningful. */
export async function sampleMetrics(): Promise<{ agent: Metric[]; cluster: Metric[] }> {
  const check = { id: 'disk', status: 'critical', changedAtWallMs: 1 };
  const view = { durationMs: 1, lastResult: { metrics: [{ value: 1 }] } };
  const answers: Readonly<Record<string, unknown>> = {
    status: { firstOffset: 1, lastOffset: 1 },
    'cursor.list': { cursors: [{}] },
    'server.health': { servers: [{}], failureTolerance: 0 },
    'catalog.metrics': {
      nodes: { alive: ['web-1'], failed: [], left: [] },
      checks: [],
      remote: { hosts: [['lisbon', {}]], sites: [['lisbon', 'alive']] },
    },
    'catalog.targetMetrics': { checks: [{ durationMs: 1, values: [[]] }] },
    'problems.list': { problems: [{ suppressed: '' }], nodes: { expected: 1 } },
    'GET /v1/notify/status': { Configured: true, Lag: 0, Receivers: [{}] },
  };
  const context = {
    facts: { startedAtWallMs: 0 },
    local: { checks: () => [check], runner: { view: () => view } },
    clock: { nowMs: () => 0 },
    gossip: { membership: { members: () => [], stats: async () => ({}) } },
    refusedConnections: () => ({}),
    dnsAnswers: [],
    journalLength: () => 0,
    linkStatus: () => ({ used: null }),
    raftStatus: () => ({ state: 'Leader' }),
    rpc: { call: async (method: string) => answers[method] },
  } as unknown as Parameters<typeof agentMetrics>[0] & Parameters<typeof clusterMetrics>[0];
  return { agent: await agentMetrics(context), cluster: await clusterMetrics(context) };
}
