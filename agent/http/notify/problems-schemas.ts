/** Schemas and descriptions of the routes in `problems.ts`. */
import { z } from 'zod';
import { count, text } from '../../../proto/schema/api/fields.ts';
import { problem } from '../../../proto/schema/api/problem.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';

const problemList = z.object({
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

export const operations = {
  'GET /v1/problems': {
    summary:
      'Lists everything that is failing now. For each problem, the response says who was notified, or why nobody was. The request fails while the servers have no leader.',
    answer: problemList,
  },
  'PUT /v1/problems/retire': {
    summary:
      'Stops counting the deregistered instances of a service as failed, as `rollcall retire` does. An instance that was deregistered while it was failing can otherwise keep the service reported as unhealthy, even if you removed the instance on purpose. The status is 404 if the service has no such instance.',
    query: { service: 'Name of the service.' },
  },
} satisfies Operations;
