/** Single sign-on: its settings, and the two steps with which the web page signs a person in. */
import { selectorOf, ssoMethodName } from '../../../../proto/acl/sso.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import { makeUuid } from '../../../../proto/parse/uuid.ts';
import { lazyImport } from '../../../../proto/runtime/lazy-import.ts';
import { ClientLimit } from '../access/client-limit.ts';
import { parseBody } from '../body.ts';
import { deleteRow, needsAcls } from '../consul/acl.ts';
import { shapeOidc, shapeToken } from '../consul/acl-shapes.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import type { SsoChange, SsoSettings } from './sso-schemas.ts';

const schemas = lazyImport(() => import('./sso-schemas.ts'));

/** Longer than a server waits for the provider, and shorter than the web page waits for this agent. */
const withProvider = { timeoutMs: 18_000 };

export const ssoRoutes = defineRoutes(schemas, {
  'GET /v1/acl/sso': {
    summary: 'Returns the settings of single sign-on, without the client secret.',
    access: 'acl:read',
    answer: 'ssoSettings',
    handler: needsAcls(async (_, context) => json(await readSettings(context))),
  },
  'PUT /v1/acl/sso': {
    summary: 'Tests an OpenID Connect provider, and replaces the settings of single sign-on.',
    access: 'acl:write',
    body: 'ssoBody',
    answer: 'ssoChange',
    handler: needsAcls(putSettings),
  },
  'DELETE /v1/acl/sso': {
    summary: 'Turns single sign-on off, and ends its sessions. Returns false if it was off.',
    access: 'acl:write',
    answer: 'boolean',
    handler: needsAcls<boolean>(async (_, context) =>
      (await readSettings(context)).Config === null
        ? json(false)
        : deleteRow(context, { kind: 'acl.authMethod.delete', name: ssoMethodName }),
    ),
  },
  // The login screen uses the next three routes before the person has a token.
  'GET /v1/status/sso': {
    summary: 'Says whether the web page offers single sign-on.',
    access: 'anyone',
    answer: 'ssoStatus',
    handler: async (_, context) => json({ RedirectURI: await redirectUriOf(context) }),
  },
  'POST /v1/acl/oidc/auth-url': {
    summary: "Begins a sign-in, and returns the address of the provider's login form.",
    access: 'anyone',
    body: 'authUrlBody',
    answer: 'authUrl',
    handler: needsAcls(async (request, { rpc }) => {
      const { client_nonce: clientNonce } = await parseBody(request, (await schemas()).authUrlBody);
      const { url } = await inTurn(request, () => rpc.call('sso.authUrl', { clientNonce }, withProvider));
      return json({ AuthURL: url });
    }),
  },
  'POST /v1/acl/oidc/callback': {
    summary: 'Finishes a sign-in, and returns a token for 12 hours.',
    access: 'anyone',
    body: 'callbackBody',
    answer: 'token',
    handler: needsAcls(async (request, { rpc }) => {
      const { client_nonce: clientNonce, query } = await parseBody(request, (await schemas()).callbackBody);
      const finish = () => rpc.call('sso.callback', { clientNonce, query }, withProvider);
      const { token, secret, ...linked } = await inTurn(request, finish);
      return json(shapeToken(token, linked, secret), { 'Cache-Control': 'no-store' });
    }),
  },
});

const perAddress = new ClientLimit(16);
const perForwardedAddress = new ClientLimit(4);

/**
 * Keeps one client from using all of a server's requests to the provider. `X-Forwarded-For` tells the clients of
 * a proxy apart. It can be forged, so it only divides the share of the address that has sent it.
 */
function inTurn<T>(request: ApiRequest, call: () => Promise<T>): Promise<T> {
  const { address, signal } = request;
  const forwarded = request.header('x-forwarded-for').split(',').at(-1);
  return perForwardedAddress.run(`${address} ${forwarded}`, signal, () =>
    perAddress.run(address, signal, call),
  );
}

async function redirectUriOf({ acl, rpc, gossip }: RouteContext): Promise<string> {
  // The servers accept no sign-in through a remote agent.
  if (acl === null || gossip === null) return '';
  return (await rpc.call('sso.status', {})).redirectUri;
}

async function readSettings(context: RouteContext): Promise<SsoSettings> {
  const { methods, rules } = await context.rpc.call('acl.authMethods', {});
  const oidc = methods.find(({ name }) => name === ssoMethodName)?.oidc;
  if (oidc === undefined) return { RedirectURI: '', Config: null, Rules: [] };
  const Rules = rules
    .filter(({ authMethod }) => authMethod === ssoMethodName)
    .map(({ description, selector, bindType, bindName }) => ({
      // The API for binding rules can add rules of any form.
      Match: selectorOf(description) === selector ? description : selector || 'everybody',
      Policy: bindType === 'policy' ? bindName : `${bindType} ${bindName}`,
    }));
  return { RedirectURI: await redirectUriOf(context), Config: shapeOidc(oidc), Rules };
}

async function putSettings(
  request: ApiRequest,
  { rpc, random }: RouteContext,
): Promise<ApiResponse<SsoChange>> {
  const body = await parseBody(request, (await schemas()).ssoBody);
  const rules = body.rules.map(({ match, policy }) => {
    const selector = selectorOf(match);
    if (selector === null)
      throw new ExpectedError('BAD_REQUEST', 'Invalid Match: write group:NAME or email:ADDRESS');
    return { id: makeUuid(random), description: match, selector, bindName: policy };
  });
  const oidc = {
    // Given the URL of the metadata, the library would not compare the issuer.
    issuer: body.oidc_discovery_url.replace(/\/\.well-known\/.*/, ''),
    caPem: body.oidc_discovery_ca_cert,
    clientId: body.oidc_client_id,
    clientSecret: body.oidc_client_secret,
    clientAuth: body.client_auth,
    scopes: body.oidc_scopes,
    groupsClaim: body.groups_claim,
    trustsEmail: body.trust_email,
  };
  const { redirectUri } = await rpc.call('sso.test', { oidc }, withProvider);
  const { endedSessions } = await rpc.call('sso.put', { oidc, rules });
  return json({ RedirectURI: redirectUri, EndedSessions: endedSessions });
}
