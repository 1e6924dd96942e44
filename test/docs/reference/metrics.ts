/** The page about metrics, from the functions that collect them. */
import { agentMetrics } from '../../../agent/api/http/metrics/agent-metrics.ts';
import { clusterMetrics } from '../../../agent/api/http/metrics/cluster-metrics.ts';
import type { Metric } from '../../../agent/api/http/metrics/metric.ts';
import { code, page, table } from './markdown.ts';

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
  const check = { id: 'disk', status: 'critical', changedAtWallMs: 1, durationMs: 1 };
  const answers: Readonly<Record<string, unknown>> = {
    status: { firstOffset: 1, lastOffset: 1 },
    'cursor.list': { cursors: [{}] },
    'server.health': { servers: [{}], failureTolerance: 0 },
    'catalog.metrics': {
      nodes: { alive: ['web-1'], failed: [], left: [] },
      checks: [],
      remote: { hosts: [['lisbon', {}]], sites: [['lisbon', 'alive']] },
    },
    'problems.list': { problems: [{ suppressed: '' }], nodes: { expected: 1 } },
    'GET /v1/notify/status': { Configured: true, Lag: 0, Receivers: [{}] },
  };
  const context = {
    facts: { startedAtWallMs: 0 },
    local: { checks: () => [check], running: { measured: () => [{ metrics: [{}] }] } },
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
