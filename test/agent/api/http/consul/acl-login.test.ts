/** Roles, auth methods and logins through the HTTP API of a real agent. */
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Token } from '../../../../../agent/api/http/consul/acl-schemas.ts';
import { closeServers, httpServer, httpsServer, trustTestCa } from '../../../../checks/host/servers.ts';
import { until } from '../../../../e2e/agents.ts';
import { signerOf, variable } from '../../../../server/api/acl/fixtures.ts';
import { AgentHarness } from '../../../agent-harness.ts';

const root = randomUUID();
const harness = new AgentHarness(afterAll);
const signer = signerOf();
const common = { JWTSupportedAlgs: ['ES256'], ClaimMappings: { job: 'job' } };
const Config = { ...common, JWTValidationPubKeys: [signer.pem] };

function ask(line: string, body?: unknown, token: string = root) {
  const [method, path] = line.split(' ') as ['GET', string];
  return harness.request(method, `/v1/${path}`, body, { 'X-Consul-Token': token });
}

async function ok<Body = { ID: string }>(line: string, body?: unknown, token?: string): Promise<Body> {
  const answer = await ask(line, body, token);
  expect(answer.status, answer.text).toBe(200);
  return answer.json<Body>();
}

async function createMethod(Name: string, fields: object = {}, rule: object = {}): Promise<void> {
  await ok('PUT acl/auth-method', { Name, Type: 'jwt', Config, ...fields });
  await ok('PUT acl/binding-rule', {
    AuthMethod: Name,
    BindType: 'service',
    BindName: variable('job'),
    ...rule,
  });
}

async function login(AuthMethod: string, token = ''): Promise<Token & { SecretID: string }> {
  const BearerToken = await signer.sign({ job: 'shop', exp: 2 ** 32 });
  return ok('POST acl/login', { AuthMethod, BearerToken, Meta: { host: 'a' } }, token);
}

const mayRegister = async (Name: string, token: string) =>
  (await ask('PUT agent/service/register', { Name }, token)).status === 200;

beforeAll(async () => {
  harness.write(`acl: {enabled: true, default_policy: deny, tokens: {initial_management: ${root}}}`);
  await harness.start();
  await until('the management token exists', async () => (await ask('GET acl/roles')).status === 200);
  await createMethod('ci', { MaxTokenTTL: '5m' });
});
afterAll(closeServers);

test('the token of a login may register only its service, until it logs out', async () => {
  const token = await login('ci', 'a token that no longer exists');
  expect(token).toMatchObject({
    AuthMethod: 'ci',
    Local: true,
    Description: 'token created via login: {"host":"a"}',
  });
  expect(Date.parse(token.ExpirationTime!) - Date.parse(token.CreateTime)).toBe(300_000);
  expect([await mayRegister('shop', token.SecretID), await mayRegister('till', token.SecretID)]).toEqual([
    true,
    false,
  ]);
  await ok('POST acl/logout', undefined, token.SecretID);
  expect(await mayRegister('shop', token.SecretID)).toBe(false);
});

test('the token of a login cannot be cloned', async () => {
  const { AccessorID } = await login('ci');
  expect((await ask(`PUT acl/token/${AccessorID}/clone`, {})).text).toMatch(/^Cannot clone/);
});

test('a logout without a token does not delete the default token', async () => {
  const { SecretID } = await login('ci');
  await ask('PUT agent/token/default', { Token: SecretID });
  expect((await ask('POST acl/logout', undefined, '')).status).toBe(403);
  expect(await mayRegister('shop', '')).toBe(true);
  await ask('PUT agent/token/default', { Token: '' });
});

test('the rights of a token follow the changes of its role and of the policies of that role', async () => {
  const policy = await ok('PUT acl/policy', { Name: 'a', Rules: 'service "a" { policy = "write" }' });
  const { ID } = await ok('PUT acl/role', { Name: 'shop-tasks', Policies: [{ Name: 'a' }] });
  await createMethod('tasks', {}, { BindType: 'role', BindName: `${variable('job')}-tasks` });
  const { SecretID, AccessorID } = await login('tasks');
  const allowed = () => Promise.all(['a', 'b'].map((name) => mayRegister(name, SecretID)));
  expect(await allowed()).toEqual([true, false]);
  expect(await ok(`GET acl/tokens?role=${ID}`)).toMatchObject([{ AccessorID }]);

  await ok(`PUT acl/role/${ID}`, {
    Name: 'renamed',
    Policies: [{ Name: 'a' }],
    ServiceIdentities: [{ ServiceName: 'b' }],
  });
  expect(await allowed()).toEqual([true, true]);
  await ok(`DELETE acl/policy/${policy.ID}`);
  expect(await allowed()).toEqual([false, true]);
  expect(await ok(`GET acl/role/${ID}`)).not.toHaveProperty('Policies');
  await ok(`DELETE acl/role/${ID}`);
  expect(await allowed()).toEqual([false, false]);
  expect(await ok(`GET acl/token/${AccessorID}`)).not.toHaveProperty('Roles');
});

test('the clone of a token has its roles', async () => {
  const { ID } = await ok('PUT acl/role', { Name: 'cloned' });
  const { AccessorID } = await ok<Token>('PUT acl/token', { Roles: [{ ID }] });
  expect(await ok(`PUT acl/token/${AccessorID}/clone`, {})).toMatchObject({
    Roles: [{ ID, Name: 'cloned' }],
  });
});

test('a binding rule keeps its auth method when it is changed, and has no effect after it is deleted', async () => {
  const fields = { BindType: 'node', BindName: 'web-2' };
  const { ID } = await ok('PUT acl/binding-rule', {
    ...fields,
    AuthMethod: 'ci',
    Selector: 'value.job == till',
  });
  await ok(`PUT acl/binding-rule/${ID}`, fields);
  expect(await login('ci')).toMatchObject({ NodeIdentities: [{ NodeName: 'web-2', Datacenter: 'dc1' }] });
  await ok(`DELETE acl/binding-rule/${ID}`);
  expect(await login('ci')).not.toHaveProperty('NodeIdentities');
});

test('a JWKSURL with a private CA works only with JWKSCACert', async () => {
  const port = await httpsServer('good', (_, response) =>
    response.end(JSON.stringify({ keys: [signer.jwk] })),
  );
  const config = { ...common, JWKSURL: `https://localhost:${port}/` };
  const { text } = await ask('PUT acl/auth-method', { Name: 'tls', Type: 'jwt', Config: config });
  expect(text).toMatch(/error checking JWKSURL: .*certificate/);
  await createMethod('tls', { Config: { ...config, JWKSCACert: readFileSync(trustTestCa.caFile, 'utf8') } });
  expect(await login('tls')).toMatchObject({ AuthMethod: 'tls' });
});

test('the error for a JWKSURL without keys does not show the response', async () => {
  const JWKSURL = `http://127.0.0.1:${await httpServer((_, response) => response.end('a password'))}`;
  const { text } = await ask('PUT acl/auth-method', { Name: 'page', Type: 'jwt', Config: { JWKSURL } });
  expect(text).toMatch(/JWKSURL: the response is not a JSON Web Key Set with at most 100 keys$/);
});

const method = { Name: 'wrong', Type: 'jwt', Config };
const rule = { AuthMethod: 'ci', BindType: 'service', BindName: 'shop' };

test.each<[string, string, object]>([
  [
    'Type "kubernetes" is not supported',
    'auth-method',
    { ...method, Type: 'kubernetes', Config: { Host: 'a' } },
  ],
  [
    'Config.OIDCDiscoveryURL is not supported',
    'auth-method',
    { ...method, Config: { OIDCDiscoveryURL: 'a' } },
  ],
  [
    'Config.JWTSupportedAlgs.0',
    'auth-method',
    { ...method, Config: { ...Config, JWTSupportedAlgs: ['HS256'] } },
  ],
  ['exactly one of', 'auth-method', { ...method, Config: { ...Config, JWKSURL: 'http://a' } }],
  [
    'JWKSURL: it must begin with http',
    'auth-method',
    { ...method, Config: { JWKSURL: 'file:///etc/passwd' } },
  ],
  ['is a private key', 'auth-method', { ...method, Config: { JWTValidationPubKeys: [signer.privatePem] } }],
  ['not in PEM format', 'auth-method', { ...method, Config: { JWTValidationPubKeys: ['a'] } }],
  ['MaxTokenTTL', 'auth-method', { ...method, MaxTokenTTL: '25h' }],
  ['NamespaceRules', 'auth-method', { ...method, NamespaceRules: [{}] }],
  ['BindType "templated-policy" is not supported', 'binding-rule', { ...rule, BindType: 'templated-policy' }],
  ['invalid Selector', 'binding-rule', { ...rule, Selector: 'job == shop' }],
  ['not in ClaimMappings', 'binding-rule', { ...rule, BindName: variable('task') }],
  ['is not a valid service name', 'binding-rule', { ...rule, BindName: '' }],
  ['TemplatedPolicies', 'role', { Name: 'wrong', TemplatedPolicies: [{ TemplateName: 'builtin/dns' }] }],
])('a wrong request is refused with "%s"', async (reason, path, body) => {
  const { status, text } = await ask(`PUT acl/${path}`, body);
  expect([status >= 400, text]).toEqual([true, expect.stringContaining(reason)]);
});
