/**
 * `/metrics`: text for Prometheus. `/v1/agent/metrics`: the same metrics in Consul's form, or with `format=prometheus` as text.
 */
import { lazyImport } from '../../../proto/lazy-import.ts';
import type { Metric, MetricValue } from '../metrics/metric.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json, text } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import type { ApiMetrics } from './metrics-schemas.ts';

const schemas = () => import('./metrics-schemas.ts');

export const metricRoutes = defineRoutes(schemas, {
  'GET /metrics': {
    access: 'agent:read',
    handler: async (request, context) => prometheusText(await readableMetrics(request, context)),
  },
  'GET /v1/agent/metrics': { access: 'agent:read', handler: metrics },
});

/** Most agents never get such a request. */
const agentPart = lazyImport(() => import('../metrics/agent-metrics.ts'));
const clusterPart = lazyImport(() => import('../metrics/cluster-metrics.ts'));
const promClient = lazyImport(() => import('prom-client'));

async function readableMetrics({ access }: ApiRequest, context: RouteContext): Promise<Metric[]> {
  const [{ agentMetrics }, { clusterMetrics }] = await Promise.all([agentPart(), clusterPart()]);
  // Only a leader has these, in its own process. Counts of the rows that the token may read would hide failures from alert rules.
  const cluster = await clusterMetrics({ rpc: context.agentRpc, raftStatus: context.raftStatus });
  const all = [...(await agentMetrics(context)), ...cluster];
  // `agent:read` covers this node. The leader also has values of all other nodes.
  const isReadable = ({ labels: { node, service } }: MetricValue) =>
    (!node || node === context.facts.node || access.allows('node:read', node)) &&
    (!service || access.allows('service:read', service));
  return all.map((metric) => ({ ...metric, values: metric.values.filter(isReadable) }));
}

async function metrics(request: ApiRequest, context: RouteContext): Promise<ApiResponse<ApiMetrics>> {
  const found = await readableMetrics(request, context);
  const isPrometheus =
    request.get('format') === 'prometheus' ||
    /openmetrics|text\/plain; ?version=/.test(request.header('accept'));
  if (isPrometheus) return prometheusText(found);
  const Gauges = found.flatMap(({ name, values }) =>
    values.map(({ labels, value }) => ({ Name: name.replaceAll('_', '.'), Value: value, Labels: labels })),
  );
  // In the format of Go.
  const [date, time] = new Date(context.clock.wallMs()).toISOString().split(/[T.]/);
  const Timestamp = `${date} ${time} +0000 UTC`;
  return json({ Timestamp, Gauges, Points: [], Counters: [], Samples: [] });
}

async function prometheusText(metrics: readonly Metric[]): Promise<ApiResponse> {
  const { Counter, Gauge, Registry } = await promClient();
  const registry = new Registry();
  for (const { name, help, type, values } of metrics) {
    // prom-client prints 0 for a metric without values.
    if (values.length === 0) continue;
    const options = { name, help, labelNames: Object.keys(values[0]!.labels), registers: [registry] };
    if (type === 'counter') {
      const counter = new Counter(options);
      for (const { labels, value } of values) counter.inc(labels, value);
    } else {
      const gauge = new Gauge(options);
      for (const { labels, value } of values) gauge.set(labels, value);
    }
  }
  return text(200, await registry.metrics(), { 'Content-Type': registry.contentType });
}
