/** Schemas and descriptions of the routes in `cursors.ts`. */
import { z } from 'zod';
import { count, text } from '../../../proto/schema/api/fields.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';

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

const cursor = z.object({
  Name: text,
  Offset: count,
  Lag: count.describe('Number of events that it has not acknowledged.'),
  Taken: z.boolean().describe('A subscriber reads with it now.'),
  WarnAfter: warnAfter,
  PendingProblems: pendingProblems,
});
export type Cursor = JsonOf<typeof cursor>;

const cursorOffset = z.object({ Name: text, Offset: count });
export type CursorOffset = JsonOf<typeof cursorOffset>;

export const operations = {
  'GET /v1/events/cursors': {
    summary: 'Lists all cursors. A cursor stores how far a program has read the event log.',
    answer: z.array(cursor),
  },
  'GET /v1/events/cursors/{cursor}': {
    summary: 'Returns one cursor, which stores how far a program has read the event log.',
    answer: cursor,
  },
  'PUT /v1/events/cursors/{cursor}': {
    summary:
      'Saves how far your program has read the event log: the servers store the offset of the last handled event under a name, which is called a cursor. A later request to `/v1/events/stream` with this cursor continues after that offset.',
    body: acknowledgement,
    answer: cursorOffset,
  },
  'DELETE /v1/events/cursors/{cursor}': {
    summary: 'Deletes a cursor, which stores how far a program has read the event log.',
  },
} satisfies Operations;
