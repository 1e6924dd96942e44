/** Schemas of the routes in `check-values.ts`. */
import * as z from 'zod';
import { text } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';

const values = z.object({
  Name: text.describe("'' for the time that a run took."),
  Unit: text,
  Warning: text,
  Critical: text,
  Last: z.number().describe('The newest measurement. A failed run has no response time.'),
  Periods: z.array(
    z.object({
      StepSeconds: z
        .number()
        .describe(
          '60 for 2 hours, and 600 for 24 hours. The response time of a target also has 3600 for 35 days, and 86400 for 400 days in UTC.',
        ),
      Points: z
        .array(z.tuple([z.number(), z.number(), z.number(), z.number()]))
        .describe('Start in Unix seconds; the lowest, the mean and the highest value.'),
    }),
  ),
});
export type ApiValue = JsonOf<typeof values>;

export const checkValues = z.object({ Node: text, Check: text, Values: z.array(values) });
export type CheckValues = JsonOf<typeof checkValues>;
