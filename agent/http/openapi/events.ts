/** `/v1/events`, `/v1/event`, and who is notified of them. */
import { z } from 'zod';
import { healthEvent } from '../../../proto/schema/event.ts';
import { localEvent } from '../../../proto/schema/local-event.ts';
import { availability, statusPage } from '../../../proto/schema/status-page.ts';
import { acknowledgement, incidentAck, silence } from '../body-schemas.ts';
import { catalogService, check, count, node } from './catalog-shapes.ts';
import { blocking, eventFilter, type Operations } from './operation.ts';

const text = z.string();
const event = healthEvent.meta({ id: 'Event' });
const position = {
  after: 'Offset of the last event that the client has.',
  last: 'Instead of `after`: the number of newest events.',
  log: 'Id of the event log (`X-Rollcall-Log`) to which the offset belongs.',
};

const cursor = z.object({
  Name: text,
  Offset: count,
  Lag: count.describe('Number of events that it has not acknowledged.'),
  Taken: z.boolean().describe('A subscriber reads with it now.'),
});
const userEvent = z.object({
  ID: text,
  Name: text,
  Payload: text.nullable().describe('Base64.'),
  NodeFilter: text,
  ServiceFilter: text,
  TagFilter: text,
  Version: count,
  LTime: count,
});
const span = z.object({
  Status: text,
  From: text,
  To: text,
  Seconds: z.number(),
  Offset: count,
  Output: text,
});
const silenceShape = z.object({
  ID: text,
  Node: text,
  Service: text,
  Check: text,
  Tag: text,
  Labels: z.record(z.string(), text),
  By: text,
  Reason: text,
  Start: text,
  For: text,
  Cron: text,
  Timezone: text,
  End: text,
  ActiveUntil: text.describe("End of the silence that applies now, or ''."),
  Next: text.describe("Start of the next one, or ''."),
});

const notification = z.object({
  Time: text,
  Receiver: text,
  Incident: text,
  Number: count,
  Kind: text,
  Title: text,
  Result: text,
  Detail: text,
});
const receiver = z.object({
  Name: text,
  Reachable: z.boolean().nullable(),
  Waiting: count,
  OldestWaiting: text,
  OpenIncidents: count,
  Delivered: count,
  Failed: count,
  LastError: text,
});

export const eventOperations = {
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
    answer: z.object({
      Offset: count,
      Log: text,
      Nodes: z.array(node.extend({ State: text, Life: count })),
      Services: z.array(catalogService),
      Checks: z.array(check),
    }),
  },
  'GET /v1/events/history': {
    summary: 'The changes of a node or check over time, and its uptime.',
    query: {
      node: 'Name of the node.',
      check: 'Id of a check; default: the node itself.',
      since: 'A duration such as `24h` (the default), or a time.',
    },
    answer: z.object({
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
    }),
  },
  'GET /v1/events/history/service/{service}': {
    summary: 'The availability of a service over time.',
    query: { since: 'A duration such as `24h` (the default), or a time.' },
    answer: availability,
  },
  'GET /v1/status/page': {
    summary: 'The data of the public status page; status 404 without `status_page`.',
    answer: statusPage,
  },
  'GET /v1/events/local': {
    summary: 'Events that the agent received by gossip, without the servers.',
    query: { limit: 'Maximum number.', ...eventFilter },
    answer: z.array(localEvent.meta({ id: 'LocalEvent' })),
  },
  'GET /v1/events/local/stream': {
    summary: 'The same as they arrive.',
    query: eventFilter,
    answer: 'application/x-ndjson',
  },
  'GET /v1/events/cursors': { summary: 'All cursors of subscribers.', answer: z.array(cursor) },
  'GET /v1/events/cursors/{cursor}': { summary: 'One cursor.', answer: cursor },
  'PUT /v1/events/cursors/{cursor}': {
    summary: 'Acknowledge all events up to an offset.',
    body: acknowledgement,
    answer: z.object({ Name: text, Offset: count }),
  },
  'DELETE /v1/events/cursors/{cursor}': { summary: 'Remove a cursor.' },
  'PUT /v1/event/fire/{name}': {
    summary: "Send a user event in Consul's form. The body is its payload.",
    query: { node: 'Regular expression.', service: 'Regular expression.', tag: 'Regular expression.' },
    body: 'application/octet-stream',
    answer: userEvent,
  },
  'GET /v1/event/list': {
    summary: 'The newest user events.',
    query: { name: 'Only events of this name.', index: blocking.index, wait: blocking.wait },
    answer: z.array(userEvent),
  },
  'GET /v1/silences': { summary: 'All silences.', answer: z.array(silenceShape) },
  'PUT /v1/silences': {
    summary: 'Suppresses the notifications of matching failures for some time.',
    body: silence,
    answer: silenceShape.extend({ Nodes: count, Checks: count }),
  },
  'DELETE /v1/silences/{id}': { summary: 'End a silence.' },
  'GET /v1/notify/status': {
    summary: 'The receivers of notifications, and what they were told last.',
    answer: z.object({
      Configured: z.boolean(),
      Lag: count.describe('Number of events that were not looked at yet.'),
      Receivers: z.array(receiver),
      Recent: z.array(notification),
    }),
  },
  'GET /v1/notify/failed': {
    summary: 'Notifications that could not be delivered.',
    answer: z.array(notification),
  },
  'PUT /v1/notify/retry': { summary: 'Send them again.', answer: z.object({ Count: count }) },
  'GET /v1/notify/ack': { summary: 'The page behind the link in a notification.', answer: 'text/html' },
  'POST /v1/notify/ack': {
    summary: 'Acknowledge an incident with the signed link of a notification.',
    query: { incident: 'Id of the incident.', signature: 'From the link.', by: 'Who takes care of it.' },
    answer: 'text/html',
  },
  'PUT /v1/notify/ack': {
    summary: 'Acknowledge a failure: it is not notified again.',
    body: incidentAck,
    answer: z.object({ Incident: text, Node: text, Check: text, By: text }),
  },
} satisfies Operations;
