/** Schemas and descriptions of the routes in `serf-query.ts`. */
import { z } from 'zod';
import { text } from '../openapi/fields.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';

const serfQuery = {
  summary: 'Send a query of Serf to members. The body is its payload.',
  query: {
    node: 'Name of a member. Repeatable.',
    tag: '`KEY=REGEX` for the tags of members. Repeatable.',
    ack: 'Also list who received it.',
    'relay-factor': 'Number of members that relay each response, up to 5.',
    timeout: 'Such as `5s`.',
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
