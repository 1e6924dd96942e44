/** Schemas of the routes in `agent-checks.ts`. */
import * as z from 'zod';
import { anything, count, text } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';
import { localCheck } from './row-schemas.ts';

export { checkInput, parseCheckDefinition } from '../../../../proto/schema/definitions.ts';

export const ttlUpdate = z.strictObject({ status: z.string().default(''), output: z.string().default('') });

export const checkRun = z.object({
  CheckID: text,
  Result: text,
  Output: text,
  DurationMs: count,
  Metrics: z.array(z.object({ Name: text, Value: z.number(), Unit: text })),
  Details: anything,
  Items: z
    .array(z.object({ Name: text, Result: z.enum(['passing', 'warning', 'critical']), Output: text }))
    .optional()
    .describe('The mounts, units or containers that the pattern of the check found.'),
  From: text,
  Status: text,
  RollcallStatus: text,
});
export type ApiCheckRun = JsonOf<typeof checkRun>;

export const checksById = z.record(z.string(), localCheck);
