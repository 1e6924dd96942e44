/**
 * The requests to an OpenID Connect provider. The ID token comes straight from the provider over TLS, so its
 * signature needs no check (OpenID Connect Core 3.1.3.7), and a rotation of the provider's keys has no effect.
 */
import { hash } from 'node:crypto';
import * as client from 'openid-client';
import { isSecureUrl } from '../../../../proto/acl/sso.ts';
import { messageOf } from '../../../../proto/errors.ts';
import type { OidcSettings } from '../../../../proto/schema/acl.ts';
import type { Claims } from '../binding-rules.ts';
import type { HttpRequester } from '../signing-keys.ts';
import type { Attempt } from './attempt.ts';
import { mergeClaims } from './person.ts';
import { isClientRefused, isProviderDown, ProviderDown } from './provider-errors.ts';

/** Well below the 20 s for which the web page waits. */
const timeoutMs = 10_000;
const scopeTestTimeoutMs = 3_000;
const standardScopes = ['profile', 'email'];
/** Google and Entra ID refuse the scope `groups` on a later page, which `#isRefused` does not see. */
const hostsWithoutGroups = /^(accounts\.google\.com|login\.microsoftonline\.(com|us))$/;

/** For the requests that only test the provider. */
const testValue = 'rollcall-tests-the-settings-for-single-sign-on';
const testAttempt: Attempt = { state: testValue, nonce: testValue, verifier: testValue };

export class Provider {
  readonly #config: client.Configuration;
  readonly #settings: OidcSettings;
  readonly #request: HttpRequester;
  #scopes: Promise<readonly string[]> | undefined;

  private constructor(config: client.Configuration, settings: OidcSettings, request: HttpRequester) {
    this.#config = config;
    this.#settings = settings;
    this.#request = request;
  }

  /** Reads the provider's metadata. Rejects if an endpoint has plain HTTP, except on loopback. */
  static async discover(settings: OidcSettings, send: HttpRequester): Promise<Provider> {
    const { clientId, clientSecret, clientAuth, caPem } = settings;
    // People often paste the URL of the metadata, for which the library would not compare the issuer.
    const issuer = new URL(settings.issuer.replace(/\/\.well-known\/.*/, ''));
    if (!isSecureUrl(issuer)) throw new Error('--issuer must begin with https://, except on loopback');
    const tls = { serverName: '', skipVerify: false, caFile: '', caPem, certFile: '', keyFile: '' };
    const request: HttpRequester = (fields) => send({ ...fields, tls });
    const authenticate = clientAuth === 'basic' ? client.ClientSecretBasic : client.ClientSecretPost;
    const config = await client.discovery(issuer, clientId, undefined, authenticate(clientSecret), {
      [client.customFetch]: fetchWith(request),
      execute: issuer.protocol === 'http:' ? [client.allowInsecureRequests] : [],
    });
    requireSecureEndpoints(config.serverMetadata(), issuer);
    // The library would accept every tenant of Entra ID, whose owner can invent any address or role.
    if (config.serverMetadata().issuer.includes('{tenantid}'))
      throw new Error(
        'it accepts the accounts of all organizations. Put the ID of your tenant into --issuer',
      );
    return new Provider(config, settings, request);
  }

  /** Tests the client's credentials with an invented code. Providers check the client before the code. */
  async testClient(redirectUri: string): Promise<void> {
    const parameters = { code: testValue, code_verifier: testValue, redirect_uri: redirectUri };
    await client
      .genericGrantRequest(this.#config, 'authorization_code', parameters)
      .catch((error: unknown) => {
        if (isClientRefused(error) || isProviderDown(error)) throw error;
      });
  }

  async authUrl(redirectUri: string, attempt: Attempt): Promise<string> {
    this.#scopes ??= this.#chooseScopes(redirectUri);
    return this.#urlWith(await this.#scopes, redirectUri, attempt);
  }

  /** Exchanges the code in `query` for the claims about the person. */
  async redeem(redirectUri: string, query: URLSearchParams, attempt: Attempt): Promise<Claims> {
    const tokens = await client.authorizationCodeGrant(this.#config, new URL(`${redirectUri}?${query}`), {
      expectedState: attempt.state,
      expectedNonce: attempt.nonce,
      pkceCodeVerifier: attempt.verifier,
      idTokenExpected: true,
    });
    const claims = tokens.claims()!;
    if (!this.#config.serverMetadata().userinfo_endpoint) return claims;
    return mergeClaims(claims, await client.fetchUserInfo(this.#config, tokens.access_token, claims.sub));
  }

  #urlWith(scopes: readonly string[], redirectUri: string, { state, nonce, verifier }: Attempt): string {
    return client.buildAuthorizationUrl(this.#config, {
      redirect_uri: redirectUri,
      scope: [...new Set(['openid', ...scopes])].join(' '),
      state,
      nonce,
      code_challenge: hash('sha256', verifier, 'base64url'),
      code_challenge_method: 'S256',
    }).href;
  }

  /**
   * The scope `groups` is not standard. Some providers need it without listing it, and others list it but
   * refuse it for this client. So the provider is asked, and only a clear refusal leaves the scope out.
   */
  async #chooseScopes(redirectUri: string): Promise<readonly string[]> {
    const { scopes, issuer } = this.#settings;
    if (scopes.length > 0) return scopes;
    if (hostsWithoutGroups.test(new URL(issuer).hostname)) return standardScopes;
    const all = [...standardScopes, 'groups'];
    const refusesGroups =
      (await this.#isRefused(all, redirectUri)) && !(await this.#isRefused(standardScopes, redirectUri));
    return refusesGroups ? standardScopes : all;
  }

  #isRefused(scopes: readonly string[], redirectUri: string): Promise<boolean> {
    const url = this.#urlWith(scopes, redirectUri, testAttempt);
    return this.#request({ method: 'GET', url, headers: {}, body: '', timeoutMs: scopeTestTimeoutMs }).then(
      ({ status, headers }) => [400, 401, 403].includes(status) || /[?&]error=/.test(headers.location ?? ''),
      () => false,
    );
  }
}

function requireSecureEndpoints(metadata: client.ServerMetadata, issuer: URL): void {
  for (const name of ['authorization_endpoint', 'token_endpoint', 'userinfo_endpoint'] as const) {
    if (name === 'userinfo_endpoint' && !metadata[name]) continue;
    const url = URL.parse(metadata[name] ?? '');
    if (url === null) throw new Error(`its metadata has no ${name}`);
    if (url.protocol === 'https:' || (issuer.protocol === 'http:' && isSecureUrl(url))) continue;
    throw new Error(
      `its ${name} ${url} has no HTTPS. If the provider is behind a proxy, tell the provider its public URL`,
    );
  }
}

/** Gives the library the agent's HTTP client, which limits the size of a response and follows no redirect. */
function fetchWith(request: HttpRequester): client.CustomFetch {
  return async (url, { method, headers, body }) => {
    const response = await request({
      method: method === 'POST' ? 'POST' : 'GET',
      url,
      headers,
      body: String(body ?? ''),
      timeoutMs,
    }).catch((error: unknown) => {
      throw new ProviderDown(messageOf(error));
    });
    if (response.status >= 500) throw new ProviderDown(`HTTP status ${response.status} from ${url}`);
    // With `WWW-Authenticate`, the library would not read the reason in the body.
    const contentType = { 'content-type': response.headers['content-type'] ?? '' };
    return new Response(response.body || null, { status: response.status, headers: contentType });
  };
}
