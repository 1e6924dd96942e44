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

export const repairStep = z.strictObject({
  attempts: z.int().min(1).max(100).describe('The most attempts within `WindowMs`.'),
  windowMs: z.number().positive(),
  timeoutMs: z.number().positive().describe('How long the command may run.'),
  outcome: text
    .max(200)
    .default('')
    .describe('After an attempt: how its command has ended, such as `succeeded`.'),
  isOverdue: z
    .boolean()
    .default(false)
    .describe('In place of `Outcome`: the command still runs at its timeout.'),
  attempt: z.number().optional().describe('Which attempt has ended. Default: the newest.'),
  output: text.default('').describe('After an attempt: the end of what its command has printed.'),
  serviceState: z
    .strictObject({
      state: z.enum(['stopped', 'pending', 'started']).describe('`pending` means that a start will follow.'),
      ageMs: z.number().nonnegative().describe('How long ago it was started.'),
      isAutomatic: z.boolean().describe('Whether its supervisor starts it again because it has ended.'),
    })
    .optional()
    .describe('Of the unit or container. Without it, an attempt waits one start period after the failure.'),
  serviceNames: z
    .array(text)
    .default([])
    .describe(
      'The units or containers that the command restarts. If the check depends on a check of one of them, that dependency does not delay the repair.',
    ),
  isTrial: z.boolean().default(false).describe('Only verifies that the check can be repaired.'),
});

export const repairAnswer = z.object({
  Run: z.boolean().describe('Whether the caller must run its command now, and then send its `Outcome`.'),
  Attempt: z.number().describe('With `Run`: the id of the attempt.'),
  Overdue: z
    .number()
    .describe(
      'The id of an attempt that has not reported its end by its timeout, or 0. Its command may still run.',
    ),
  Kill: z
    .boolean()
    .describe('After `IsOverdue`: whether the caller must kill the command, because the check fails.'),
  Detail: text,
  Node: text,
  Service: text,
  Output: text.describe('Of the check.'),
});
export type ApiRepairAnswer = JsonOf<typeof repairAnswer>;

export const checksById = z.record(z.string(), localCheck);
