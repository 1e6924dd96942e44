/** Schemas and descriptions of the routes in `check-values.ts`. */
import { z } from 'zod';
import { text } from '../../../proto/schema/api/fields.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';

const values = z.object({
  Name: text.describe("'' for the time that a run took."),
  Unit: text,
  Warning: text,
  Critical: text,
  Last: z.number().describe('The newest measurement.'),
  Periods: z.array(
    z.object({
      StepSeconds: z.number(),
      Points: z
        .array(z.tuple([z.number(), z.number(), z.number(), z.number()]))
        .describe('Start in Unix seconds; the lowest, the mean and the highest value.'),
    }),
  ),
});
export type ApiValue = JsonOf<typeof values>;

const checkValues = z.object({ Node: text, Check: text, Values: z.array(values) });
export type CheckValues = JsonOf<typeof checkValues>;

export const operations = {
  'GET /v1/health/values/{node}': {
    summary: 'Returns the values that a check has measured in the last 24 hours, such as its response times.',
    rights:
      'the token needs `node:read` for the node. For a check of a service, it also needs `service:read` for that service. For a check that is not registered, it needs `service:read` for all services.',
    query: { check: 'Id of the check.' },
    answer: checkValues,
  },
} satisfies Operations;
