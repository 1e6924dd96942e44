/** Schemas and descriptions of the routes in `acl-login.ts`. */
import { z } from 'zod';
import { bindTypes, jwtConfig } from '../../../proto/schema/acl.ts';
import { count, text } from '../openapi/fields.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';
import { authMethodBody, bindingRuleBody, loginBody } from './acl-login-bodies.ts';
import { token } from './acl-schemas.ts';

const indexes = { CreateIndex: count, ModifyIndex: count };

const listedMethod = z.object({
  Name: text,
  Type: z.literal('jwt'),
  DisplayName: text.optional(),
  Description: text.optional(),
  MaxTokenTTL: text.optional().describe('Without it, tokens do not expire.'),
  TokenLocality: text.optional(),
  ...indexes,
});
export type ListedAuthMethod = JsonOf<typeof listedMethod>;

const method = listedMethod.extend({ Config: jwtConfig });
export type AuthMethod = JsonOf<typeof method>;

const rule = z.object({
  ID: text,
  Description: text,
  AuthMethod: text,
  Selector: text.describe('A filter expression with `value.NAME` and `list.NAME`. Empty: every login.'),
  BindType: z.enum(bindTypes),
  BindName: text,
  ...indexes,
});
export type BindingRule = JsonOf<typeof rule>;

export const operations = {
  'POST /v1/acl/login': { summary: 'Create a token for a JWT.', body: loginBody, answer: token },
  'POST /v1/acl/logout': {
    summary: 'Delete the token of the request, which must be from a login.',
    answer: z.boolean(),
  },
  'GET /v1/acl/auth-methods': { summary: 'All auth methods.', answer: z.array(listedMethod) },
  'PUT /v1/acl/auth-method': {
    summary: 'Create an auth method of type `jwt`.',
    body: authMethodBody,
    answer: method,
  },
  'GET /v1/acl/auth-method/{name}': { summary: 'One auth method.', answer: method },
  'PUT /v1/acl/auth-method/{name}': {
    summary: 'Change an auth method.',
    body: authMethodBody,
    answer: method,
  },
  'DELETE /v1/acl/auth-method/{name}': {
    summary: 'Delete an auth method with its binding rules and tokens.',
    answer: z.boolean(),
  },
  'GET /v1/acl/binding-rules': {
    summary: 'All binding rules.',
    query: { authmethod: 'Only those of this auth method.' },
    answer: z.array(rule),
  },
  'PUT /v1/acl/binding-rule': { summary: 'Create a binding rule.', body: bindingRuleBody, answer: rule },
  'GET /v1/acl/binding-rule/{id}': { summary: 'One binding rule.', answer: rule },
  'PUT /v1/acl/binding-rule/{id}': { summary: 'Change a binding rule.', body: bindingRuleBody, answer: rule },
  'DELETE /v1/acl/binding-rule/{id}': { summary: 'Delete a binding rule.', answer: z.boolean() },
} satisfies Operations;
