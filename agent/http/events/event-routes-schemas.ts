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
export type SnapshotNode = ApiSnapshot['Nodes'][number];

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
  'GET /v1/events/snapshot': {
    summary: 'The catalog at one offset of the event log.',
    answer: snapshot,
  },
} satisfies Operations;
