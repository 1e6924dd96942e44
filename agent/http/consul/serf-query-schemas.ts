/** Schemas and descriptions of the routes in `serf-query.ts`. */
import { z } from 'zod';
import { text } from '../../../proto/schema/api/fields.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';

const serfQuery = {
  summary:
    'Sends a query to the members by gossip and collects their responses, as `serf query` does. The request body is the payload of the query.',
  query: {
    node: 'Ask only the member with this name. Repeatable.',
    tag: 'Ask only the members with a matching tag, written as `KEY=REGEX`. Repeatable.',
    ack: 'Also list the members that have received the query.',
    'relay-factor': 'Number of members that relay each response, up to 5.',
    timeout: 'How long to wait for responses, such as `5s`.',
  },
  body: 'application/octet-stream',
  answer: z.object({
    Acks: z.array(text),
    Answers: z.array(z.object({ From: text, Payload: text.nullable() })),
  }),
};
export type QueryResponses = JsonOf<typeof serfQuery.answer>;

export const operations = {
  'PUT /v1/agent/query-members/{name}': serfQuery,
  'POST /v1/agent/query-members/{name}': serfQuery,
} satisfies Operations;
