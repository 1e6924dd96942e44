/** `rollcall sso` and the API for signing in, with a real agent and oidc-provider. */
import { generateKeyPairSync } from 'node:crypto';
import type { RequestListener } from 'node:http';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import type { Token } from '../../../../../agent/api/http/consul/acl-schemas.ts';
import {
  closedPort,
  closeServers,
  httpServer,
  httpsServer,
  trustTestCa,
} from '../../../../checks/host/servers.ts';
import { clientSecret, signInAs, startProvider } from '../../../../server/api/acl/sso/providers.ts';
import { AgentHarness } from '../../../agent-harness.ts';
import { redirectUri, startSsoAgent } from './sso-agent.ts';

const harness = new AgentHarness(afterAll);
let agent: Awaited<ReturnType<typeof startSsoAgent>>;
let provider: Awaited<ReturnType<typeof startProvider>>;

const set = (options = '--on-call group:ops', issuer = provider.issuer, secret = clientSecret) =>
  agent.set(`--issuer ${issuer} --client-id rollcall ${options}`, secret);
const works = async ({ SecretID }: Token) =>
  (await agent.ask('GET acl/token/self', undefined, SecretID)).status === 200;

async function signIn(login: string): Promise<Token> {
  const { url, finish } = await agent.begin();
  return (await finish(await signInAs(login, url))).json<Token>();
}

/** A provider that has only metadata, and answers a request for the scope `groups` with `groupsStatus`. */
function metadataOnly(scheme: string, fields: object = {}, groupsStatus = 200): RequestListener {
  return ({ headers, url }, response) => {
    const issuer = `${scheme}://${headers.host}`;
    response.writeHead(url!.includes('groups') ? groupsStatus : 200, {
      'Content-Type': 'application/json',
      Location:
        url!.includes('groups') && groupsStatus === 302 ? `${redirectUri}?error=invalid_scope` : '/login',
    });
    response.end(
      JSON.stringify({ issuer, authorization_endpoint: issuer, token_endpoint: issuer, ...fields }),
    );
  };
}

beforeAll(async () => {
  [agent, provider] = await Promise.all([startSsoAgent(harness), startProvider(redirectUri)]);
});
beforeEach(async () => {
  provider.intercept = null;
  expect(await set()).toEqual({ code: 0, error: '', out: expect.stringContaining(` ${redirectUri}\n`) });
});
afterAll(closeServers);

test('a sign-in gives a token for 12 hours, whose owner cannot act under another name', async () => {
  await set('--on-call group:ops --editor email:ADA@example.com --viewer group:sales');
  const token = await signIn('ada');
  expect(token.Policies).toMatchObject([{ Name: 'editor' }, { Name: 'on-call' }]);
  expect(Date.parse(token.ExpirationTime!) - Date.parse(token.CreateTime)).toBe(12 * 3_600_000);
  const silence = await agent.ask(
    'PUT silences',
    { Node: 'x', By: 'Bob', Reason: 'test', For: '1h' },
    token.SecretID,
  );
  expect(silence.json()).toMatchObject({ By: 'Ada Lovelace' });
  await agent.ask('PUT apply?by=Bob', { cron_jobs: [{ name: 'backup', every: '24h' }] }, token.SecretID);
  expect((await agent.ask('GET definitions')).json()).toMatchObject([{ ChangedBy: 'Ada Lovelace' }]);
  const inNextSession = await agent.ask('GET definitions/backup', undefined, (await signIn('ada')).SecretID);
  expect(inNextSession.text).toContain('/v1/ping/');
});

test('a code works once, and only in the browser that asked for it', async () => {
  const [own, other] = [await agent.begin(), await agent.begin()];
  const query = await signInAs('ada', own.url);
  expect((await other.finish(query)).text).toContain('not started in this browser');
  const withOtherState = new URLSearchParams(query);
  withOtherState.set('state', new URL(other.url).searchParams.get('state')!);
  expect((await other.finish(`${withOtherState}`)).status).toBe(403);
  expect((await own.finish(query)).status).toBe(200);
  expect((await own.finish(query)).status).toBe(403);
});

test('sessions outlast an added rule, and end with a removed rule or with `sso remove`', async () => {
  const first = await signIn('ada');
  await set('--on-call group:ops --viewer group:staff');
  expect(await works(first)).toBe(true);
  expect((await set('--viewer group:staff')).out).toContain('Everybody has to sign in again');
  const second = await signIn('ada');
  expect([await works(first), await works(second)]).toEqual([false, true]);
  await agent.run('sso remove');
  expect(await works(second)).toBe(false);
  expect((await agent.ask('GET status/sso')).json()).toEqual({ RedirectURI: '' });
});

test('an outage of the provider is reported, and ends no session', async () => {
  const token = await signIn('ada');
  const { url, finish } = await agent.begin();
  const query = await signInAs('ada', url);
  provider.intercept = ({ socket }) => socket.destroy();
  expect(await finish(query)).toMatchObject({
    status: 503,
    text: expect.stringContaining('provider is not available'),
  });
  expect(await works(token)).toBe(true);
});

test('no answer has the client secret, even if the provider repeats it', async () => {
  const shown = (await agent.run('sso show')).out;
  expect(shown).toMatch(/on-call +group:ops/);
  const answers = await Promise.all(
    ['acl/sso', 'acl/auth-method/sso'].map((path) => agent.ask(`GET ${path}`)),
  );
  provider.intercept = ({ url }, response) =>
    url === '/token' &&
    response
      .writeHead(400, { 'Content-Type': 'application/json' })
      .end(JSON.stringify({ error: 'invalid_client', error_description: clientSecret }));
  for (const text of [shown, ...answers.map((answer) => answer.text), (await set()).error]) {
    expect(text).toContain(provider.issuer);
    expect(text).not.toContain(clientSecret);
  }
});

test('the general routes can neither replace the auth method nor log in with it', async () => {
  const login = await agent.ask('POST acl/login', { AuthMethod: 'sso', BearerToken: 'a.b.c' }, '');
  expect(login).toMatchObject({ status: 403, text: expect.stringContaining('only for signing in') });
  const key = generateKeyPairSync('ec', { namedCurve: 'P-256' }).publicKey;
  const Config = {
    JWTValidationPubKeys: [key.export({ type: 'spki', format: 'pem' })],
    JWTSupportedAlgs: ['ES256'],
    BoundAudiences: ['a'],
  };
  const replaced = await agent.ask('PUT acl/auth-method/sso', { Name: 'sso', Type: 'jwt', Config });
  expect(replaced.text).toContain('rollcall sso set');
});

test('`sso set` says what is wrong, and keeps the old settings', async () => {
  const serve = async (fields: object) =>
    `http://127.0.0.1:${await httpServer(metadataOnly('http', fields))}`;
  for (const [issuer, secret, text] of [
    [provider.issuer, 'another', 'the client secret is wrong'],
    [`${provider.issuer}/realm`, clientSecret, 'HTTP status 404'],
    ['http://id.example.com', clientSecret, 'must begin with https://'],
    [`http://127.0.0.1:${await closedPort()}`, clientSecret, 'refused'],
    [
      await serve({ issuer: 'https://id.example.com' }),
      clientSecret,
      'calls itself "https://id.example.com"',
    ],
    [await serve({ token_endpoint: 'http://id.example.com/token' }), clientSecret, 'has no HTTPS'],
  ] as const)
    expect(await set(undefined, issuer, secret)).toMatchObject({
      code: 1,
      error: expect.stringContaining(text),
    });
  expect(await works(await signIn('ada'))).toBe(true);
});

test('the issuer is also compared if --issuer is the URL of the metadata', async () => {
  const port = await httpServer(metadataOnly('http', { issuer: 'https://other.example.com' }));
  const { error } = await set(undefined, `http://127.0.0.1:${port}/.well-known/openid-configuration`);
  expect(error).toContain('https://other.example.com');
});

test('a private CA needs --ca-file', async () => {
  const issuer = `https://127.0.0.1:${await httpsServer('good', metadataOnly('https'))}`;
  expect((await set(undefined, issuer)).error).toMatch(/certificate[^;]*\)\. The servers.*--ca-file/);
  expect((await set(`--viewer group:staff --ca-file ${trustTestCa.caFile}`, issuer)).error).toBe('');
});

test.each([
  [200, 'openid profile email groups'],
  [302, 'openid profile email'],
  [400, 'openid profile email'],
  [429, 'openid profile email groups'],
  [503, 'openid profile email groups'],
])('if the scope groups gets status %i, the scopes are "%s"', async (status, scopes) => {
  const port = await httpServer(metadataOnly('http', { scopes_supported: ['groups'] }, status));
  await set(undefined, `http://127.0.0.1:${port}`);
  expect(new URL((await agent.begin()).url).searchParams.get('scope')).toBe(scopes);
});

test('`sso set` names the option that has a mistake', async () => {
  expect((await set(undefined, 'id.example.com')).error).toMatch(/--issuer.*must be a URL/);
  expect((await set('--viewer group:a,group:b')).error).toMatch(/--viewer.*Repeat the option/);
  expect((await set('--viewer group:cn=staff,ou=groups')).error).toBe('');
});
