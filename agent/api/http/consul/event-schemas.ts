/** Schemas of the routes in `event.ts`. */
import * as z from 'zod';
import { count, text } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';

export const userEvent = z.object({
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

export const serfEvent = z.object({ Name: text, Payload: text.nullable(), Coalesce: z.boolean() });
export type SerfEvent = JsonOf<typeof serfEvent>;
