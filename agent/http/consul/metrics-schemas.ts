/** Schemas and descriptions of the routes in `metrics.ts`. */
import { z } from 'zod';
import { text, texts } from '../../../proto/schema/api/fields.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';

const metric = z.object({ Name: text, Value: z.number(), Labels: texts });

const metrics = z.object({
  Timestamp: text,
  Gauges: z.array(metric),
  Points: z.array(metric),
  Counters: z.array(metric),
  Samples: z.array(metric),
});
export type ApiMetrics = JsonOf<typeof metrics>;

export const operations = {
  'GET /metrics': { summary: 'Returns the metrics in the text format of Prometheus.', answer: 'text/plain' },
  'GET /v1/agent/metrics': {
    summary: 'Returns the metrics of this agent.',
    query: { format: 'With `prometheus`, the response has the text format of Prometheus instead of JSON.' },
    answer: metrics,
  },
} satisfies Operations;
