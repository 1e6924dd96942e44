/** Schemas of the routes in `serf-query.ts`. */
import * as z from 'zod';
import { text } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';

export const queryResponses = z.object({
  Acks: z.array(text),
  Answers: z.array(z.object({ From: text, Payload: text.nullable() })),
});
export type QueryResponses = JsonOf<typeof queryResponses>;
