/** Schemas and descriptions of the routes in `acl-login.ts`. */
import { z } from 'zod';
import { bindTypes, jwtConfig } from '../../../proto/schema/acl.ts';
import { count, text } from '../../../proto/schema/api/fields.ts';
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
  'POST /v1/acl/login': {
    summary: 'Logs in: verifies a JSON Web Token (JWT) with an auth method, and returns a new ACL token.',
    body: loginBody,
    answer: token,
  },
  'POST /v1/acl/logout': {
    summary:
      'Logs out: deletes the token that was sent with this request. Only a token that was created by a login can be deleted this way.',
    answer: z.boolean(),
  },
  'GET /v1/acl/auth-methods': { summary: 'Lists all auth methods.', answer: z.array(listedMethod) },
  'PUT /v1/acl/auth-method': {
    summary: 'Creates an auth method of type `jwt`.',
    body: authMethodBody,
    answer: method,
  },
  'GET /v1/acl/auth-method/{name}': { summary: 'Returns one auth method.', answer: method },
  'PUT /v1/acl/auth-method/{name}': {
    summary: 'Changes an auth method.',
    body: authMethodBody,
    answer: method,
  },
  'DELETE /v1/acl/auth-method/{name}': {
    summary: 'Deletes an auth method, its binding rules, and the tokens that were created by logins with it.',
    answer: z.boolean(),
  },
  'GET /v1/acl/binding-rules': {
    summary: 'Lists all binding rules.',
    query: { authmethod: 'Only the binding rules of this auth method.' },
    answer: z.array(rule),
  },
  'PUT /v1/acl/binding-rule': { summary: 'Creates a binding rule.', body: bindingRuleBody, answer: rule },
  'GET /v1/acl/binding-rule/{id}': { summary: 'Returns one binding rule.', answer: rule },
  'PUT /v1/acl/binding-rule/{id}': {
    summary: 'Changes a binding rule.',
    body: bindingRuleBody,
    answer: rule,
  },
  'DELETE /v1/acl/binding-rule/{id}': { summary: 'Deletes a binding rule.', answer: z.boolean() },
} satisfies Operations;
