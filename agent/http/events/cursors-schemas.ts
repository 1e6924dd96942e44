/** Schemas and descriptions of the routes in `cursors.ts`. */
import { z } from 'zod';
import { count, text } from '../openapi/fields.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';

export const acknowledgement = z.strictObject({ offset: z.int().nonnegative() });

const cursor = z.object({
  Name: text,
  Offset: count,
  Lag: count.describe('Number of events that it has not acknowledged.'),
  Taken: z.boolean().describe('A subscriber reads with it now.'),
});
export type Cursor = JsonOf<typeof cursor>;

const cursorOffset = z.object({ Name: text, Offset: count });
export type CursorOffset = JsonOf<typeof cursorOffset>;

export const operations = {
  'GET /v1/events/cursors': { summary: 'All cursors of subscribers.', answer: z.array(cursor) },
  'GET /v1/events/cursors/{cursor}': { summary: 'One cursor.', answer: cursor },
  'PUT /v1/events/cursors/{cursor}': {
    summary: 'Acknowledge all events up to an offset.',
    body: acknowledgement,
    answer: cursorOffset,
  },
  'DELETE /v1/events/cursors/{cursor}': { summary: 'Remove a cursor.' },
} satisfies Operations;
