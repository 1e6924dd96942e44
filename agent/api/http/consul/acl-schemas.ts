/** Schemas of the routes in `acl.ts`. */
import * as z from 'zod';
import { count, text } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';

export { agentTokenBody, bootstrapBody, policyBody, roleBody, tokenBody } from './acl-bodies.ts';

const stored = { Hash: text, CreateIndex: count, ModifyIndex: count };

const links = z.array(z.object({ ID: text, Name: text })).optional();

const rights = {
  Policies: links,
  ServiceIdentities: z
    .array(z.object({ ServiceName: text, Datacenters: z.array(text).optional() }))
    .optional(),
  NodeIdentities: z.array(z.object({ NodeName: text, Datacenter: text })).optional(),
};

export const token = z.object({
  AccessorID: text,
  SecretID: text
    .optional()
    .describe('`<hidden>` after the token was created: the servers store only a hash.'),
  Description: text,
  ...rights,
  Roles: links,
  AuthMethod: text.optional().describe('Only for the token of a login.'),
  Local: z.boolean(),
  ExpirationTime: text.optional(),
  CreateTime: text,
  ...stored,
});
export type Token = JsonOf<typeof token>;

export const listedPolicy = z.object({
  ID: text,
  Name: text,
  Description: text,
  Datacenters: z.array(text).nullable(),
  ...stored,
});
export type ListedPolicy = JsonOf<typeof listedPolicy>;

export const policy = listedPolicy.extend({
  Rules: text.describe("In Consul's rule language."),
  Datacenters: z.array(text).optional(),
});
export type Policy = JsonOf<typeof policy>;

export const role = z.object({ ID: text, Name: text, Description: text, ...rights, ...stored });
export type Role = JsonOf<typeof role>;

export const bootstrapToken = token.extend({ ID: text });
export type BootstrapToken = JsonOf<typeof bootstrapToken>;
