/** Schemas of the routes in `history.ts`. */
import * as z from 'zod';
import { count, text } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';

export { availability } from '../../../../proto/schema/status-page.ts';

const span = z.object({
  Status: text,
  From: text,
  FromEstimated: z
    .boolean()
    .optional()
    .describe('True if `From` is an estimate, because nobody saw the host go down.'),
  To: text,
  Seconds: z.number(),
  Offset: count,
  Output: text,
});
export type ApiSpan = JsonOf<typeof span>;

export const history = z.object({
  Node: text,
  Check: text,
  Since: text,
  Until: text,
  Truncated: z.boolean(),
  Leaderless: z.array(z.object({ From: text, To: text })).describe('Times without a leader.'),
  Status: text,
  StatusSince: text,
  Changes: count,
  Uptime: z.number().min(0).max(1).nullable(),
  Spans: z.array(span),
});
export type ApiHistory = JsonOf<typeof history>;
