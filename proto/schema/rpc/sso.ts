/** Single sign-on with OpenID Connect. */
import * as z from 'zod';
import { oidcSettings, ssoInput, tokenInput } from '../acl.ts';
import type { LinkedToken } from './acl.ts';
import { call, noParams } from './wire.ts';

/** A random value that only the browser tab of a sign-in knows. */
const clientNonce = z.string().min(16).max(256);

export const ssoRpc = {
  /** `redirectUri` is '' unless single sign-on and `notify.page_url` are both set. */
  'sso.status': call(noParams).returns<{ redirectUri: string }>(),
  /** Tests the settings with the provider. Rejects with BAD_REQUEST and what is wrong. */
  'sso.test': call(z.object({ oidc: oidcSettings })).returns<{ redirectUri: string }>(),
  'sso.put': call(ssoInput).returns<{ endedSessions: number }>(),
  /** Returns the address at which the person signs in. Stores nothing. */
  'sso.authUrl': call(z.object({ clientNonce })).returns<{ url: string }>(),
  /**
   * Creates a token for the query with which the provider has redirected the browser. Never repeat this call,
   * because a provider accepts each code once.
   */
  'sso.callback': call(z.object({ clientNonce, query: z.string().max(16_384) })).returns<
    LinkedToken & { secret: string }
  >(),
  /** Stores the token of a person whom the calling server has verified. */
  'sso.createToken': call(
    z.object({ token: tokenInput, methodIndex: z.int().nonnegative(), subjectHash: z.string().max(64) }),
  ).returns<LinkedToken>(),
};
