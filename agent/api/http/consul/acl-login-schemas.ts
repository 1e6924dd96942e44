/** Schemas of the routes in `acl-login.ts`. */
import * as z from 'zod';
import { bindTypes, jwtConfig } from '../../../../proto/schema/acl.ts';
import { count, text } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';

export { authMethodBody, bindingRuleBody, loginBody } from './acl-login-bodies.ts';
export { token } from './acl-schemas.ts';

const indexes = { CreateIndex: count, ModifyIndex: count };

export const listedMethod = z.object({
  Name: text,
  Type: z.enum(['jwt', 'oidc']),
  DisplayName: text.optional(),
  Description: text.optional(),
  MaxTokenTTL: text.optional().describe('Without it, tokens do not expire.'),
  TokenLocality: text.optional(),
  ...indexes,
});
export type ListedAuthMethod = JsonOf<typeof listedMethod>;

export const oidcConfig = z.object({
  OIDCDiscoveryURL: text,
  OIDCDiscoveryCACert: text,
  OIDCClientID: text,
  OIDCScopes: z.array(text),
  ClientAuth: text,
  GroupsClaim: text,
  TrustEmail: z.boolean(),
});
export type OidcConfig = JsonOf<typeof oidcConfig>;

export const method = listedMethod.extend({ Config: jwtConfig.extend(oidcConfig.partial().shape) });
export type AuthMethod = JsonOf<typeof method>;

export const rule = z.object({
  ID: text,
  Description: text,
  AuthMethod: text,
  Selector: text.describe('A filter expression with `value.NAME` and `list.NAME`. Empty: every login.'),
  BindType: z.enum(bindTypes),
  BindName: text,
  ...indexes,
});
export type BindingRule = JsonOf<typeof rule>;
