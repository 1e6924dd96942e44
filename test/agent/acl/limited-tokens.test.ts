/** Tokens with some rights, and tokens that are deleted while they are in use, on a real agent. */
import { randomUUID } from 'node:crypto';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { until } from '../../e2e/agents.ts';
import { freePort } from '../../ports.ts';
import { AgentHarness } from '../agent-harness.ts';

const root = randomUUID();
const harness = new AgentHarness(afterAll);
const readOnlyPort = await freePort();
const readNodes = 'node_prefix "" { policy = "read" }\n';
const readAll = `${readNodes}service_prefix "" { policy = "read" }\noperator = "read"\n`;
const readAgent = 'agent_prefix "" { policy = "read" }\n';

const get = (path: string, token: string) =>
  harness.request('GET', path, undefined, { 'X-Consul-Token': token });

async function change(path: string, body?: unknown, method: 'PUT' | 'DELETE' = 'PUT') {
  const answer = await harness.request(method, path, body, { 'X-Consul-Token': root });
  expect(answer.status, answer.text).toBe(200);
  return answer;
}

async function createToken(Rules: string) {
  const Name = `policy-${randomUUID()}`;
  await change('/v1/acl/policy', { Name, Rules });
  const token = (await change('/v1/acl/token', { Policies: [{ Name }] })).json<
    Record<'SecretID' | 'AccessorID', string>
  >();
  return {
    secret: token.SecretID,
    remove: () => change(`/v1/acl/token/${token.AccessorID}`, undefined, 'DELETE'),
  };
}

async function untilInCatalog(name: string, isThere = true): Promise<void> {
  await until(
    `the catalog follows ${name}`,
    async () => (await get('/v1/health/node/web-1', root)).text.includes(name) === isThere,
  );
}

async function register(Name: string): Promise<void> {
  await change('/v1/agent/service/register', { Name, Check: { TTL: '1h', Status: 'warning' } });
  await untilInCatalog(Name);
}

beforeAll(async () => {
  harness.write(`ports: {read_only: ${readOnlyPort}}
acl: {enabled: true, default_policy: deny, tokens: {initial_management: ${root}}}`);
  await harness.start();
  await untilInCatalog('serfHealth');
  await register('payroll');
});

test('measured values need the rights to the node and to the service of the check', async () => {
  const path = '/v1/health/values/web-1?check=service:payroll';
  expect((await get(path, '')).text).toContain("lacks permission 'node:read'");
  expect((await get(path, (await createToken(readNodes)).secret)).text).toContain(
    "lacks permission 'service:read'",
  );
  expect((await get(path, (await createToken(readAll)).secret)).status).toBe(200);
});

test('the history of a check stays hidden after its service was deregistered', async () => {
  await register('merger');
  await change('/v1/agent/service/deregister/merger');
  await untilInCatalog('merger', false);
  const { secret } = await createToken(`${readAll}service "merger" { policy = "deny" }`);
  const path = '/v1/events/history?node=web-1&check=service:merger';
  expect([(await get(path, secret)).status, (await get(path, root)).status]).toEqual([403, 200]);
});

test.each(['/metrics', '/v1/agent/metrics'])(
  '%s names only services that the token may read',
  async (path) => {
    const limited = await get(path, (await createToken(readAgent + readNodes)).secret);
    expect([limited.status, limited.text.includes('payroll')]).toEqual([200, false]);
    expect((await get(path, (await createToken(readAgent + readAll)).secret)).text).toContain('payroll');
  },
);

test('the gossip view has only members that the token may read', async () => {
  expect((await get('/v1/status/gossip', '')).json<{ Members: unknown[] }>().Members).toEqual([]);
  expect((await get('/v1/status/gossip', root)).json<{ Members: unknown[] }>().Members).toHaveLength(1);
});

test.each(['maintenance/web-1?enable=false', 'run/web-1?check=service:payroll'])(
  '/v1/health/%s needs node:write also on the agent of that node',
  async (path) => {
    const { secret } = await createToken('operator = "write"');
    expect((await harness.request('PUT', `/v1/health/${path}&token=${secret}`)).text).toContain(
      "lacks permission 'node:write'",
    );
  },
);

test('a visitor of the read-only listener cannot take the cursor of a subscriber', async () => {
  const address = `127.0.0.1:${readOnlyPort}/v1/events/stream?cursor=pager&token=${root}`;
  const response = await fetch(`http://${address}`);
  await response.body?.cancel();
  expect(response.status).toBe(403);
  await expect(once(new WebSocket(`ws://${address}`), 'open')).rejects.toThrow('403');
});

test.each([
  ['orders', '/v1/events/stream?service=orders'],
  ['billing', '/v1/events/local/stream?check=service:billing'],
])('a deleted token gets no further events of %s from %s', async (name, path) => {
  await register(name);
  const token = await createToken(readAll);
  const response = await fetch(`${harness.url}${path}&token=${token.secret}`);
  expect(response.status).toBe(200);
  await token.remove();
  await change(`/v1/agent/check/fail/service:${name}`);
  for await (const text of response.body!.pipeThrough(new TextDecoderStream()))
    expect(text).not.toContain('critical');
});

test('DNS does not answer from its cache after its token was deleted', async () => {
  const token = await createToken(readAll);
  await change('/v1/agent/token/dns', { Token: token.secret });
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${harness.dnsPort}`]);
  const resolve = (name: string) =>
    resolver.resolve4(name).then(String, (error: NodeJS.ErrnoException) => error.code);
  const untilAnswer = async (wanted: string) => {
    for (const name of ['payroll.service.consul', 'web-1.node.consul']) {
      await until(`${name} is ${wanted}`, async () => (await resolve(name)) === wanted);
    }
  };
  await untilAnswer('127.0.0.1');
  await token.remove();
  await untilAnswer('ESERVFAIL');
});
