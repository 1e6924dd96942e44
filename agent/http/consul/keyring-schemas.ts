/** Schemas and descriptions of the routes in `keyring.ts`. */
import { z } from 'zod';
import { count, text } from '../../../proto/schema/api/fields.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';

const gossipKey = z.object({ Key: text.describe('Gossip key in base64.') });

const keyring = z.object({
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

const rotation = z.object({
  State: z.enum(['none', 'running', 'interrupted', 'done']),
  Step: text,
  Reason: text,
  To: text,
  From: text,
});
export type Rotation = JsonOf<typeof rotation>;

export const operations = {
  'GET /v1/operator/keyring': {
    summary: 'Lists the gossip keys that the members have installed.',
    query: { rings: 'Also list the keys of each single member.' },
    answer: z.array(keyring),
  },
  'PUT /v1/operator/keyring': {
    summary: 'Makes an installed gossip key the primary key, with which the members encrypt.',
    body: gossipKey,
  },
  'POST /v1/operator/keyring': { summary: 'Installs a gossip key on all members.', body: gossipKey },
  'DELETE /v1/operator/keyring': { summary: 'Removes a gossip key from all members.', body: gossipKey },
  'GET /v1/agent/key-rotation': {
    summary: 'Reports the progress of `rollcall keyring rotate`, which replaces the gossip key.',
    answer: rotation,
  },
  'PUT /v1/agent/key-rotation': {
    summary: 'Replaces the gossip key on all members, as `rollcall keyring rotate` does.',
    query: { resume: 'Continue an interrupted rotation.' },
    body: z.object({ Key: text.optional().describe('Base64; default: a random key.') }),
    answer: rotation,
  },
  'DELETE /v1/agent/key-rotation': {
    summary:
      'Aborts a running or interrupted rotation of the gossip key, and reverts all members to the old key.',
    answer: rotation,
  },
} satisfies Operations;
