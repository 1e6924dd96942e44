/** Schemas and descriptions of the routes in `acl.ts`. */
import { z } from 'zod';
import { count, text } from '../openapi/fields.ts';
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
    summary: 'Create the first management token. Works once.',
    body: bootstrapBody,
    answer: bootstrapToken,
  },
  'GET /v1/acl/tokens': {
    summary: 'All tokens, without their secrets.',
    query: {
      policy: 'Only those with the policy of this id.',
      role: 'Only those with the role of this id.',
      authmethod: 'Only those from logins with this auth method.',
      servicename: 'Only those with this service identity.',
    },
    answer: z.array(token),
  },
  'PUT /v1/acl/token': { summary: 'Create a token.', body: tokenBody, answer: token },
  'GET /v1/acl/token/self': { summary: 'The token of the request.', answer: token },
  'GET /v1/acl/token/{accessor}': { summary: 'One token.', answer: token },
  'PUT /v1/acl/token/{accessor}': {
    summary: 'Change a token, or with `/clone` at the end create one with the same rights.',
    body: tokenBody,
    answer: token,
  },
  'DELETE /v1/acl/token/{accessor}': { summary: 'Delete a token.', answer: z.boolean() },
  'GET /v1/acl/policies': { summary: 'All policies.', answer: z.array(listedPolicy) },
  'PUT /v1/acl/policy': { summary: 'Create a policy.', body: policyBody, answer: policy },
  'GET /v1/acl/policy/{id}': { summary: 'One policy.', answer: policy },
  'GET /v1/acl/policy/name/{name}': { summary: 'One policy by name.', answer: policy },
  'PUT /v1/acl/policy/{id}': { summary: 'Change a policy.', body: policyBody, answer: policy },
  'DELETE /v1/acl/policy/{id}': { summary: 'Delete a policy.', answer: z.boolean() },
  'PUT /v1/agent/token/{kind}': {
    summary: 'Set a token that the agent uses itself: `agent`, `default`, `dns` or `agent_recovery`.',
    body: agentTokenBody,
  },
  'GET /v1/acl/roles': {
    summary: 'All roles.',
    query: { policy: 'Only those with the policy of this id.' },
    answer: z.array(role),
  },
  'PUT /v1/acl/role': { summary: 'Create a role.', body: roleBody, answer: role },
  'GET /v1/acl/role/{id}': { summary: 'One role.', answer: role },
  'GET /v1/acl/role/name/{name}': { summary: 'One role by name.', answer: role },
  'PUT /v1/acl/role/{id}': { summary: 'Change a role.', body: roleBody, answer: role },
  'DELETE /v1/acl/role/{id}': { summary: 'Delete a role. Its tokens lose it.', answer: z.boolean() },
} satisfies Operations;
