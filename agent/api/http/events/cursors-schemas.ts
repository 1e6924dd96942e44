/** Schemas of the routes in `cursors.ts`. */
import * as z from 'zod';
import { count, text } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';

const warnAfter = text.describe(
  'How long an event may wait for the cursor before the servers warn: a duration, or `never`. A new cursor has `5m`.',
);
const pendingProblems = count.describe(
  'Number of open problems that a new subscriber has to handle before it reads the log.',
);

export const acknowledgement = z.strictObject({
  offset: z
    .int()
    .nonnegative()
    .optional()
    .describe('May be left out to set only `WarnAfter` of an existing cursor.'),
  warn_after: warnAfter.optional(),
  pending_problems: pendingProblems.optional(),
});

export const cursor = z.object({
  Name: text,
  Offset: count,
  Lag: count.describe('Number of events that it has not acknowledged.'),
  Taken: z.boolean().describe('A subscriber reads with it now.'),
  WarnAfter: warnAfter,
  PendingProblems: pendingProblems,
});
export type Cursor = JsonOf<typeof cursor>;

export const cursorOffset = z.object({ Name: text, Offset: count });
export type CursorOffset = JsonOf<typeof cursorOffset>;
