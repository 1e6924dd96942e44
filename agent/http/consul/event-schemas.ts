/** Schemas and descriptions of the routes in `event.ts`. */
import { z } from 'zod';
import { count, text } from '../../../proto/schema/api/fields.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';
import { blocking } from '../openapi/parameters.ts';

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
export type ApiUserEvent = JsonOf<typeof userEvent>;

const serfEvent = z.object({ Name: text, Payload: text.nullable(), Coalesce: z.boolean() });
export type SerfEvent = JsonOf<typeof serfEvent>;

export const operations = {
  'PUT /v1/event/fire/{name}': {
    summary:
      'Sends a user event by gossip, as `consul event` does. The request body is the payload of the event.',
    query: {
      node: 'Deliver the event only to nodes whose name matches this regular expression.',
      service: 'Deliver the event only to nodes with a service whose name matches this regular expression.',
      tag: 'With `service`: the service must also have a tag that matches this regular expression.',
    },
    body: 'application/octet-stream',
    answer: userEvent,
  },
  'GET /v1/event/list': {
    summary: 'Lists the newest user events that this agent has received.',
    query: { name: 'Only events of this name.', index: blocking.index, wait: blocking.wait },
    answer: z.array(userEvent),
  },
  'PUT /v1/agent/user-event/{name}': {
    summary:
      'Sends a user event to all members by gossip, as `serf event` does. The request body is the payload of the event.',
    query: {
      coalesce:
        'Allow Serf agents to combine several user events of this name before they run their event handlers. rollcall agents do not combine events.',
    },
    body: 'application/octet-stream',
    answer: serfEvent,
  },
} satisfies Operations;
