/** Schemas of the routes in `keyring.ts`. */
import * as z from 'zod';
import { count, text } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';

export const gossipKey = z.object({ Key: text.describe('Gossip key in base64.') });

export const keyring = z.object({
  WAN: z.boolean(),
  Datacenter: text,
  Segment: text,
  Messages: z.record(z.string(), text).optional().describe('Members that did not respond.'),
  Keys: z.record(z.string(), count).describe('Number of members that have each key.'),
  PrimaryKeys: z.record(z.string(), count),
  NumNodes: count,
  Rings: z.record(z.string(), z.array(text)).optional(),
});
export type Keyrings = JsonOf<typeof keyring>;

export const rotation = z.object({
  State: z.enum(['none', 'running', 'interrupted', 'done']),
  Step: text,
  Reason: text,
  To: text,
  From: text,
});
export type Rotation = JsonOf<typeof rotation>;

export const rotationBody = z.object({ Key: text.optional().describe('Base64; default: a random key.') });
