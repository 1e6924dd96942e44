/** Schemas and descriptions of the routes in `history.ts`. */
import { z } from 'zod';
import { count, text } from '../../../proto/schema/api/fields.ts';
import { availability } from '../../../proto/schema/status-page.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';

const span = z.object({
  Status: text,
  From: text,
  To: text,
  Seconds: z.number(),
  Offset: count,
  Output: text,
});
export type ApiSpan = JsonOf<typeof span>;

const history = z.object({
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

const since =
  'Start of the period: a duration before now, such as `24h` (the default) or `30d`, or a day such as `2026-11-01`, or a time.';
const timezone =
  'Time zone for days and for times without an offset, such as `Europe/Berlin`. Default: `UTC`.';

export const operations = {
  'GET /v1/events/history': {
    summary: 'Returns the status changes and the uptime of one node or check for a period.',
    rights:
      'the token needs `node:read` for the node. For a check of a service, it also needs `service:read` for that service. For a check that is no longer registered, it needs `service:read` for all services.',
    query: {
      node: 'Name of the node.',
      check: 'Id of a check; default: the node itself.',
      since,
      timezone,
    },
    answer: history,
  },
  'GET /v1/events/history/service/{service}': {
    summary: 'Returns when a service was up and down in a period.',
    query: { since, timezone },
    answer: availability,
  },
  'GET /v1/events/history/node/{node}': {
    summary: 'Returns when a node was up and down in a period.',
    query: { since, timezone },
    answer: availability,
  },
} satisfies Operations;
