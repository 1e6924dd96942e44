/**
 * `/metrics`: text for Prometheus. `/v1/agent/metrics`: the same metrics in Consul's form, or with
 * `format=prometheus` as text.
 */
import { lazyImport } from '../../../../proto/runtime/lazy-import.ts';
import { filterSliced, forEachSliced } from '../../../../proto/runtime/slices/lists.ts';
import { runSliced, type Work } from '../../../../proto/runtime/slices/scheduler.ts';
import { joinedByName, type Metric, type MetricValue } from '../metrics/metric.ts';
import { prometheusText, prometheusType } from '../metrics/prometheus-text.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json, text } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import type { ApiMetrics } from './metrics-schemas.ts';

export const metricRoutes = defineRoutes(() => import('./metrics-schemas.ts'), {
  'GET /metrics': {
    summary: 'Returns the metrics in the text format of Prometheus.',
    access: 'agent:read',
    answer: 'text/plain',
    handler: async (request, context) => textOf(await readableMetrics(request, context), context),
  },
  'GET /v1/agent/metrics': {
    summary: 'Returns the metrics of this agent.',
    access: 'agent:read',
    query: { format: 'With `prometheus`, the response has the text format of Prometheus instead of JSON.' },
    answer: 'metrics',
    handler: metrics,
  },
});

/** Loaded on demand, because most agents are never asked for metrics. */
const agentPart = lazyImport(() => import('../metrics/agent-metrics.ts'));
const clusterPart = lazyImport(() => import('../metrics/cluster-metrics.ts'));

async function readableMetrics({ access }: ApiRequest, context: RouteContext): Promise<Metric[]> {
  const [{ agentMetrics }, { clusterMetrics }] = await Promise.all([agentPart(), clusterPart()]);
  // Only the leader has cluster metrics. They are read with the agent's own token and not with the API
  // client's, because totals over only the rows that the client may read would hide failures from alert
  // rules.
  const cluster = await clusterMetrics({
    rpc: context.agentRpc,
    clock: context.clock,
    raftStatus: context.raftStatus,
  });
  const all = joinedByName([...(await agentMetrics(context)), ...cluster]);
  if (access.readsAll) return all;
  // `agent:read` covers only this node. The leader's metrics about other nodes and about services need their
  // own read permissions.
  const isReadable = ({ labels: { node, service } }: MetricValue) =>
    (!node || node === context.facts.node || access.allows('node:read', node)) &&
    (!service || access.allows('service:read', service));
  const readable: Metric[] = [];
  for (const metric of all)
    readable.push({
      ...metric,
      values: await runSliced(context.clock, filterSliced(metric.values, isReadable)),
    });
  return readable;
}

async function metrics(request: ApiRequest, context: RouteContext): Promise<ApiResponse<ApiMetrics>> {
  const found = await readableMetrics(request, context);
  const isPrometheus =
    request.get('format') === 'prometheus' ||
    /openmetrics|text\/plain; ?version=/.test(request.header('accept'));
  if (isPrometheus) return textOf(found, context);
  const Gauges = await runSliced(context.clock, gaugesOf(found));
  // Format the timestamp as Go does.
  const [date, time] = new Date(context.clock.wallMs()).toISOString().split(/[T.]/);
  const Timestamp = `${date} ${time} +0000 UTC`;
  return json({ Timestamp, Gauges, Points: [], Counters: [], Samples: [] });
}

function* gaugesOf(metrics: readonly Metric[]): Work<ApiMetrics['Gauges']> {
  const gauges: Array<ApiMetrics['Gauges'][number]> = [];
  for (const { name, values } of metrics) {
    const Name = name.replaceAll('_', '.');
    yield* forEachSliced(values, ({ labels, value }) => gauges.push({ Name, Value: value, Labels: labels }));
  }
  return gauges;
}

async function textOf(metrics: readonly Metric[], { clock }: RouteContext): Promise<ApiResponse> {
  return text(200, await runSliced(clock, prometheusText(metrics)), { 'Content-Type': prometheusType });
}
