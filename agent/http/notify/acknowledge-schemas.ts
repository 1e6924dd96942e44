/** Schemas and descriptions of the routes in `acknowledge.ts`. */
import { z } from 'zod';
import { optionalText, text } from '../openapi/fields.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';

export const incidentAck = z.strictObject({
  incident: optionalText,
  node: optionalText,
  check: optionalText,
  by: optionalText,
});

const acknowledgement = z.object({ Incident: text, Node: text, Check: text, By: text });
export type Acknowledgement = JsonOf<typeof acknowledgement>;

export const operations = {
  'GET /v1/notify/ack': { summary: 'The page behind the link in a notification.', answer: 'text/html' },
  'POST /v1/notify/ack': {
    summary: 'Acknowledge an incident with the signed link of a notification.',
    query: { incident: 'Id of the incident.', signature: 'From the link.', by: 'Who takes care of it.' },
    answer: 'text/html',
  },
  'PUT /v1/notify/ack': {
    summary: 'Acknowledge a failure: it is not notified again.',
    body: incidentAck,
    answer: acknowledgement,
  },
} satisfies Operations;
