/** Schemas and descriptions of the routes in `event-routes.ts`. */
import { z } from 'zod';
import { count, text } from '../../../proto/schema/api/fields.ts';
import { healthEvent } from '../../../proto/schema/event.ts';
import { catalogService, check, node } from '../consul/row-schemas.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';
import { eventFilter } from '../openapi/parameters.ts';

const event = healthEvent.meta({ id: 'Event' });

const position = {
  after: 'Offset of the last event that you have read. The response begins with the next event.',
  last: 'Begin with this number of the newest events. Use it instead of `after`.',
  log: 'Id of the event log to which your offset belongs, from the response header `X-Rollcall-Log`.',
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
    summary:
      'Returns events from the event log, oldest first. To get the next events, pass the value of the response header `X-Rollcall-Offset` as the parameter `after` of your next request.',
    query: {
      ...position,
      wait: 'If there is no new event, wait at most this long for one.',
      limit: 'Maximum number of events.',
      ...eventFilter,
    },
    answer: z.array(event),
  },
  'GET /v1/events/stream': {
    summary:
      'Keeps the connection open, and sends events as they happen: as JSON lines, as server-sent events, or over a WebSocket.',
    query: {
      ...position,
      cursor: 'Continue after the acknowledged offset of this cursor.',
      warn_after:
        'Sets how long an event may wait for the cursor before the servers warn: a duration, or `never`. A new cursor has `5m`.',
      ...eventFilter,
    },
    answer: 'application/x-ndjson',
  },
  'GET /v1/events/search': {
    summary: 'Searches the whole event log, and returns the newest events that match.',
    query: {
      ...eventFilter,
      q: 'Only events that contain all of these words, in their names, their kind or their output.',
      since: 'Only events that were written at this time or later, such as `2026-11-01T03:00:00Z`.',
      before: 'Only events before this offset.',
      after: 'Only events after this offset.',
      limit: 'Maximum number: at most 1,000; default 100.',
    },
    answer: foundEvents,
  },
  'GET /v1/events/snapshot': {
    summary:
      'Returns the current catalog, together with the offset (the sequence number) of the last event that this catalog reflects. A program can load the catalog, and then follow the events after that offset.',
    answer: snapshot,
  },
  'GET /v1/events/problems': {
    summary:
      'Returns one `problem.opened` event for each current problem, such as a failing check or a failed host. The fields `To`, `Output` and `Suppressed` have their current values, not those from when the problem began. To follow later changes, pass the value of the response header `X-Rollcall-Offset` as the parameter `after` of `/v1/events/stream`. The request fails while the servers have no leader.',
    query: eventFilter,
    answer: z.array(event),
  },
} satisfies Operations;
