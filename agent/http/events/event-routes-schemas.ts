/** Schemas and descriptions of the routes in `event-routes.ts`. */
import { z } from 'zod';
import { healthEvent } from '../../../proto/schema/event.ts';
import { catalogService, check, node } from '../consul/row-schemas.ts';
import { count, text } from '../openapi/fields.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';
import { eventFilter } from '../openapi/parameters.ts';

const event = healthEvent.meta({ id: 'Event' });

const position = {
  after: 'Offset of the last event that the client has.',
  last: 'Instead of `after`: the number of newest events.',
  log: 'Id of the event log (`X-Rollcall-Log`) to which the offset belongs.',
};

const snapshot = z.object({
  Offset: count,
  Log: text,
  Nodes: z.array(node.extend({ State: text, Life: count })),
  Services: z.array(catalogService),
  Checks: z.array(check),
});
export type ApiSnapshot = JsonOf<typeof snapshot>;

const foundEvents = z.object({
  Events: z
    .array(z.object({ Event: event, CheckName: text.describe("The name that the check has now, or ''.") }))
    .describe('Newest first.'),
  Before: count.describe(
    'The `before` of the request for older events; 0 if there are none. With `filter` or `q`, one request examines at most 10,000 events.',
  ),
  Since: text.describe("Time back to which the log was searched; '' if that is its very first event."),
  Gaps: z.array(z.object({ From: count, To: count, Reason: text })).describe('All gaps of the log.'),
  Offset: count.describe('Of the last event of the log.'),
  Log: text,
});
export type ApiFoundEvents = JsonOf<typeof foundEvents>;

export const operations = {
  'GET /v1/events': {
    summary: 'Events of the event log. `X-Rollcall-Offset` is the `after` of the next request.',
    query: {
      ...position,
      wait: 'Wait for an event, at most this time.',
      limit: 'Maximum number.',
      ...eventFilter,
    },
    answer: z.array(event),
  },
  'GET /v1/events/stream': {
    summary: 'Events as they happen: JSON lines, server-sent events, or a WebSocket.',
    query: { ...position, cursor: 'Continue after the acknowledged offset of this cursor.', ...eventFilter },
    answer: 'application/x-ndjson',
  },
  'GET /v1/events/search': {
    summary: 'The newest events that match, from the whole event log.',
    query: {
      ...eventFilter,
      q: 'Words that must all be in the names, the kind or the output.',
      before: 'Only events before this offset.',
      after: 'Only events after this offset.',
      limit: 'Maximum number: at most 1,000; default 100.',
    },
    answer: foundEvents,
  },
  'GET /v1/events/snapshot': {
    summary: 'The catalog at one offset of the event log.',
    answer: snapshot,
  },
  'GET /v1/events/problems': {
    summary:
      'The `problem.opened` of each open problem, with its current `To`, `Output` and `Suppressed`. `X-Rollcall-Offset` is the `after` from which to follow `problem.*`. Needs a leader.',
    query: eventFilter,
    answer: z.array(event),
  },
} satisfies Operations;
