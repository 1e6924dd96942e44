/** Schemas and descriptions of the routes in `acl.ts`. */
import { z } from 'zod';
import { count, text } from '../../../proto/schema/api/fields.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';
import { agentTokenBody, bootstrapBody, policyBody, roleBody, tokenBody } from './acl-bodies.ts';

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

const listedPolicy = z.object({
  ID: text,
  Name: text,
  Description: text,
  Datacenters: z.array(text).nullable(),
  ...stored,
});
export type ListedPolicy = JsonOf<typeof listedPolicy>;

const policy = listedPolicy.extend({
  Rules: text.describe("In Consul's rule language."),
  Datacenters: z.array(text).optional(),
});
export type Policy = JsonOf<typeof policy>;

const role = z.object({ ID: text, Name: text, Description: text, ...rights, ...stored });
export type Role = JsonOf<typeof role>;

const bootstrapToken = token.extend({ ID: text });
export type BootstrapToken = JsonOf<typeof bootstrapToken>;

export const operations = {
  'PUT /v1/acl/bootstrap': {
    summary: 'Creates the first management token of the cluster. A second request is refused.',
    body: bootstrapBody,
    answer: bootstrapToken,
  },
  'GET /v1/acl/tokens': {
    summary: 'Lists all tokens, without their secrets.',
    query: {
      policy: 'Only entries that have the policy with this id.',
      role: 'Only tokens that have the role with this id.',
      authmethod: 'Only tokens from logins with this auth method.',
      servicename: 'Only tokens with this service identity.',
    },
    answer: z.array(token),
  },
  'PUT /v1/acl/token': { summary: 'Creates a token.', body: tokenBody, answer: token },
  'GET /v1/acl/token/self': { summary: 'Returns the token that was sent with this request.', answer: token },
  'GET /v1/acl/token/{accessor}': { summary: 'Returns one token.', answer: token },
  'PUT /v1/acl/token/{accessor}': {
    summary:
      'Changes a token. With `/clone` at the end of the path, the request instead creates a new token with the same rights.',
    body: tokenBody,
    answer: token,
  },
  'DELETE /v1/acl/token/{accessor}': { summary: 'Deletes a token.', answer: z.boolean() },
  'GET /v1/acl/policies': { summary: 'Lists all policies.', answer: z.array(listedPolicy) },
  'PUT /v1/acl/policy': { summary: 'Creates a policy.', body: policyBody, answer: policy },
  'GET /v1/acl/policy/{id}': { summary: 'Returns one policy.', answer: policy },
  'GET /v1/acl/policy/name/{name}': { summary: 'Returns the policy with this name.', answer: policy },
  'PUT /v1/acl/policy/{id}': { summary: 'Changes a policy.', body: policyBody, answer: policy },
  'DELETE /v1/acl/policy/{id}': { summary: 'Deletes a policy.', answer: z.boolean() },
  'PUT /v1/agent/token/{kind}': {
    summary: 'Sets a token that the agent uses itself: `agent`, `default`, `dns` or `agent_recovery`.',
    body: agentTokenBody,
  },
  'GET /v1/acl/roles': {
    summary: 'Lists all roles.',
    query: { policy: 'Only entries that have the policy with this id.' },
    answer: z.array(role),
  },
  'PUT /v1/acl/role': { summary: 'Creates a role.', body: roleBody, answer: role },
  'GET /v1/acl/role/{id}': { summary: 'Returns one role.', answer: role },
  'GET /v1/acl/role/name/{name}': { summary: 'Returns the role with this name.', answer: role },
  'PUT /v1/acl/role/{id}': { summary: 'Changes a role.', body: roleBody, answer: role },
  'DELETE /v1/acl/role/{id}': {
    summary: 'Deletes a role. Tokens that had the role lose its rights.',
    answer: z.boolean(),
  },
} satisfies Operations;
