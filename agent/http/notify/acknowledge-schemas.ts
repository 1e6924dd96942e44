/** Schemas and descriptions of the routes in `acknowledge.ts`. */
import { z } from 'zod';
import { optionalText, text } from '../../../proto/schema/api/fields.ts';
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
  'GET /v1/notify/ack': {
    summary:
      'Returns the web page that opens when a person follows the acknowledgement link in a notification.',
    answer: 'text/html',
  },
  'POST /v1/notify/ack': {
    summary:
      'Acknowledges a failure, to say that somebody is working on it. The request uses the acknowledgement link from a notification, and the signature in that link authorizes it instead of an ACL token.',
    query: {
      incident: 'Id of the incident.',
      signature: 'The signature in the link of the notification.',
      by: 'Name of the person who is working on the failure.',
    },
    answer: 'text/html',
  },
  'PUT /v1/notify/ack': {
    summary:
      'Acknowledges a failure, to say that somebody is working on it. No more reminders are sent for that failure.',
    body: incidentAck,
    answer: acknowledgement,
  },
} satisfies Operations;
