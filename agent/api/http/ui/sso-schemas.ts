/** Schemas of the routes in `sso.ts`. */
import * as z from 'zod';
import { count, text } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';
import { oidcConfig } from '../consul/acl-login-schemas.ts';

export { token } from '../consul/acl-schemas.ts';

export const ssoBody = z.strictObject({
  oidc_discovery_url: z.string().describe('The issuer.'),
  oidc_discovery_ca_cert: z.string().default(''),
  oidc_client_id: z.string(),
  oidc_client_secret: z.string(),
  oidc_scopes: z.array(z.string()).default([]),
  client_auth: z.enum(['post', 'basic']).default('post'),
  groups_claim: z.string().default('groups'),
  trust_email: z.boolean().default(false),
  rules: z.array(
    z.strictObject({ match: z.string().describe('`group:NAME` or `email:ADDRESS`.'), policy: z.string() }),
  ),
});

export const authUrlBody = z.strictObject({
  client_nonce: z.string().describe('16 to 256 random characters, the same in both steps.'),
});
export const callbackBody = authUrlBody.extend({
  query: z.string().describe("The whole query of the provider's redirect."),
});

export const authUrl = z.object({ AuthURL: text });

export const ssoStatus = z.object({ RedirectURI: text.describe("'' if nobody can sign in.") });

export const ssoSettings = ssoStatus.extend({
  Config: oidcConfig.nullable(),
  Rules: z.array(z.object({ Match: text, Policy: text })),
});
export type SsoSettings = JsonOf<typeof ssoSettings>;

export const ssoChange = ssoStatus.extend({ EndedSessions: count });
export type SsoChange = JsonOf<typeof ssoChange>;
