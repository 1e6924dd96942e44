/** Schemas of the routes in `problems.ts`. */
import * as z from 'zod';
import { count, text } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';
import { problem } from '../../../../proto/schema/api/problem.ts';

export const problemList = z.object({
  Problems: z.array(problem).describe('Critical before warning, then the newest first.'),
  Nodes: z.object({
    Alive: count,
    Expected: count.describe('Includes nodes that have failed, or were shut down and not retired.'),
  }),
  Services: z
    .array(z.object({ Name: text, Healthy: count, Expected: count }))
    .describe('Numbers of instances.'),
  Offset: count.describe('The `problem.*` events after this offset continue this list.'),
  Log: text.describe('Id of the event log.'),
});
export type ApiProblemList = JsonOf<typeof problemList>;
