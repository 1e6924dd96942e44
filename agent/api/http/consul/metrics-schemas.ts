/** Schemas of the routes in `metrics.ts`. */
import * as z from 'zod';
import { text, texts } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';

const metric = z.object({ Name: text, Value: z.number(), Labels: texts });

export const metrics = z.object({
  Timestamp: text,
  Gauges: z.array(metric),
  Points: z.array(metric),
  Counters: z.array(metric),
  Samples: z.array(metric),
});
export type ApiMetrics = JsonOf<typeof metrics>;
