/** Schemas and descriptions of the routes in `status.ts`. */
import { z } from 'zod';
import { text } from '../openapi/fields.ts';
import type { Operations } from '../openapi/operation.ts';

export const operations = {
  'GET /v1/status/leader': { summary: 'RPC address of the leader.', answer: text },
  'GET /v1/status/peers': { summary: 'RPC addresses of the voters.', answer: z.array(text) },
} satisfies Operations;
