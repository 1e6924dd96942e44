/**
 * Sends the same requests to an agent and to a real Consul, both with access control, and compares statuses
 * and shapes.
 */
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { anonymousId } from '../../proto/acl/access.ts';
import { AgentHarness } from '../agent/agent-harness.ts';
import { shapeOf } from '../agent/api/http/harness.ts';
import { until } from '../e2e/agents.ts';
import { describeWithPeers, findProgram } from '../peers.ts';
import { freePort } from '../ports.ts';
import { signerOf, variable } from '../server/api/acl/fixtures.ts';

/** Like the ids that Consul generates, these have no valid version digit. */
const [root = '', accessor = '', shop = '', unknown = ''] = [...'abcd'].map((digit) =>
  anonymousId.replace(/\d/g, digit),
);
const rules = 'service "shop" { policy = "write" }';
const token = { AccessorID: accessor, SecretID: shop, Policies: [{ Name: 'shop' }] };

const signer = signerOf();
const method = {
  Name: 'ci',
  Type: 'jwt',
  Description: 'Builds',
  MaxTokenTTL: '90m',
  Config: { JWTValidationPubKeys: [signer.pem], JWTSupportedAlgs: ['ES256'], ClaimMappings: { job: 'job' } },
};
const rule = { AuthMethod: 'ci', Selector: 'job in value', BindType: 'service', BindName: variable('job') };
const login = async (claims: object) => ({
  AuthMethod: 'ci',
  BearerToken: await signer.sign({ nbf: Math.floor(Date.now() / 1_000), exp: 2 ** 32, ...claims }),
});

type Request = readonly [secret: string, line: string, body?: object];

const requests: readonly Request[] = [
  [root, 'PUT acl/policy', { Name: 'shop', Rules: rules }],
  [root, 'PUT acl/policy', { Name: 'shop', Rules: rules }],
  [root, 'PUT acl/policy', { Name: 'broken', Rules: 'service "' }],
  [root, 'GET acl/policy/name/shop'],
  [root, `GET acl/policy/${unknown}`],
  [root, 'GET acl/policies'],
  [root, 'PUT acl/token', token],
  [root, 'PUT acl/token', token],
  [root, `PUT acl/token/${accessor}`, { ...token, Description: 'changed' }],
  [root, `PUT acl/token/${accessor}/clone`, {}],
  [root, `GET acl/token/${accessor}`],
  [root, 'PUT acl/token', { Policies: [{ Name: 'other' }] }],
  [root, 'PUT acl/token', { ServiceIdentities: [{ ServiceName: 'till' }], ExpirationTTL: '1h' }],
  [root, 'PUT acl/token', { ServiceIdentities: [{ ServiceName: '' }] }],
  [root, 'PUT acl/token', { NodeIdentities: [{ NodeName: 'web-1', Datacenter: 'dc1' }] }],
  [root, 'PUT acl/token', { NodeIdentities: [{ NodeName: '', Datacenter: 'dc1' }] }],
  [root, `DELETE acl/token/${anonymousId}`],
  [root, 'PUT acl/role', { Name: 'shop', Policies: [{ Name: 'shop' }] }],
  [root, 'PUT acl/role', { Name: 'shop' }],
  [root, 'PUT acl/role', { Name: 'other', Policies: [{ Name: 'other' }] }],
  [root, `PUT acl/role/${unknown}`, { Name: 'other' }],
  [root, 'PUT acl/token', { Roles: [{ Name: 'shop' }] }],
  [root, 'PUT acl/token', { Roles: [{ Name: 'other' }] }],
  [root, 'PUT acl/auth-method', method],
  [root, 'PUT acl/auth-method/ci', method],
  [root, 'PUT acl/auth-method', { ...method, Config: {} }],
  [root, 'PUT acl/auth-method', { ...method, MaxTokenTTL: '1s' }],
  [root, 'PUT acl/binding-rule', rule],
  [root, 'PUT acl/binding-rule', { ...rule, AuthMethod: 'other' }],
  [root, 'PUT acl/binding-rule', { ...rule, BindName: variable('other') }],
  [root, `PUT acl/binding-rule/${unknown}`, rule],
  ...[
    'roles',
    'role/name/shop',
    'role/name/other',
    'auth-method/ci',
    'auth-method/other',
    'binding-rules',
  ].map((path): Request => [root, `GET acl/${path}`]),
  ['', 'POST acl/login', await login({ job: 'Shop' })],
  ['', 'POST acl/login', await login({})],
  ['', 'POST acl/login', { ...(await login({ job: 'shop' })), AuthMethod: 'other' }],
  ['', 'POST acl/logout'],
  [root, 'POST acl/logout'],
  [root, 'GET acl/tokens?authmethod=ci'],
  [root, 'DELETE acl/auth-method/ci'],
  [root, 'GET acl/tokens?authmethod=ci'],
  [root, 'GET acl/binding-rules'],
  ['', 'PUT acl/bootstrap'],
  [unknown, 'GET catalog/nodes'],
  [shop, 'GET acl/token/self'],
  [shop, 'GET acl/tokens'],
  [shop, 'PUT agent/service/register', { Name: 'shop', Check: { TTL: '1h' } }],
  [shop, 'PUT agent/service/register', { Name: 'till' }],
  [shop, 'PUT agent/check/pass/service:shop'],
  [shop, 'PUT agent/check/register', { Name: 'disk', TTL: '1h' }],
  [shop, 'PUT agent/maintenance?enable=true'],
  [shop, 'PUT event/fire/deploy'],
  [shop, 'GET health/service/shop'],
  ...[
    ...['agent/self', 'agent/members', 'agent/services', 'agent/checks', 'agent/metrics', 'agent/host'],
    ...['catalog/nodes', 'catalog/datacenters', 'catalog/node/web-1', 'coordinate/nodes', 'event/list'],
    ...['status/leader', 'status/peers', 'operator/raft/configuration', 'snapshot', 'kv/a'],
  ].map((path): Request => ['', `GET ${path}`]),
  ['', 'PUT agent/check/fail/service:shop'],
  [root, `PUT acl/token/${anonymousId}`, { SecretID: 'anonymous', Policies: [{ Name: 'shop' }] }],
  ['', 'PUT agent/check/fail/service:shop'],
  ['anonymous', 'PUT agent/check/pass/service:shop'],
  [root, `DELETE acl/token/${accessor}`],
  [shop, 'GET catalog/nodes'],
];

async function send(url: string, [secret, line, body]: Request) {
  const [method = '', path] = line.split(' ');
  const headers = { 'X-Consul-Token': secret };
  const response = await fetch(`${url}/v1/${path}`, { method, headers, body: JSON.stringify(body) });
  const text = await response.text();
  return { status: response.status, shape: response.ok && text !== '' ? shapeOf(JSON.parse(text)) : null };
}

async function startConsul(): Promise<string> {
  const [http, serf, server] = [await freePort(), await freePort(), await freePort()];
  const config = `
    ports { http = ${http}, serf_lan = ${serf}, server = ${server}, serf_wan = -1, dns = -1, grpc = -1 }
    acl { enabled = true, default_policy = "deny", tokens { master = "${root}" } }
    disable_update_check = true`;
  const consul = execa(findProgram('consul')!, ['agent', '-dev', '-node=web-1', `-hcl=${config}`], {
    reject: false,
  });
  onTestFinished(async () => {
    consul.kill('SIGKILL');
    await consul;
  });
  return `http://127.0.0.1:${http}`;
}

describeWithPeers('access control', ['consul'], () => {
  test('requests have the same statuses and shapes as in Consul', async () => {
    const agent = new AgentHarness();
    agent.write(`acl: {enabled: true, default_policy: deny, tokens: {initial_management: ${root}}}`);
    await agent.start();
    const consul = await startConsul();
    for (const url of [agent.url, consul]) {
      const read = () => send(url, [root, `GET acl/token/${anonymousId}`]).catch(() => null);
      await until('the built-in tokens exist', async () => (await read())?.status === 200);
    }
    for (const request of requests) {
      expect
        .soft(await send(agent.url, request), JSON.stringify(request))
        .toEqual(await send(consul, request));
    }
  });
});
