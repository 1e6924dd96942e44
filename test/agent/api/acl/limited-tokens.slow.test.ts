/** Tokens with some rights, and tokens that are deleted while they are in use, on a real agent. */

import { randomUUID } from 'node:crypto';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { publicValuesMax } from '../../../../agent/api/http/request-handler.ts';
import type { ClusterStatus } from '../../../../agent/api/http/ui/cluster-status-schemas.ts';
import { anonymousId } from '../../../../proto/acl/access.ts';
import { programVersion } from '../../../../proto/version.ts';
import { RaftNode } from '../../../../server/raft/consensus/raft-node.ts';
import { IndexNotifier } from '../../../../server/state/reads/index-notifier.ts';
import { until } from '../../../e2e/agents.ts';
import { freePort } from '../../../ports.ts';
import { AgentHarness } from '../../agent-harness.ts';
import { tokenlessRoutes } from '../http/tokenless-routes.ts';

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

test('without a token, no route writes a Raft entry, parses a large body, or tells the newest offset', async () => {
  const propose = vi.spyOn(RaftNode.prototype, 'propose');
  const large = JSON.stringify({ Tags: Array(publicValuesMax).fill('unparsed') });
  const parse = vi.spyOn(JSON, 'parse');
  for (const { key, method, path, body } of tokenlessRoutes) {
    for (const each of body === null ? [null] : [body, large]) {
      const response = await fetch(harness.url + path, { method, body: each });
      await response.body?.cancel();
      expect(response.headers.get('X-Rollcall-Offset') ?? '0', key).toBe('0');
    }
  }
  expect(parse.mock.calls.filter(([text]) => text === large)).toEqual([]);
  // The leader also writes on its own, for example about the warning of `payroll`.
  const isOfLeader =
    /^(notify\.(save|linkKey)|problems\.|warning\.|level\.|cluster\.timezone|clock\.|availability\.|journal|sync)/;
  expect(propose.mock.calls.map(([{ kind }]) => kind).filter((kind) => !isOfLeader.test(kind))).toEqual([]);
  vi.restoreAllMocks();
});

test('the version, the term and the newest offset need a token', async () => {
  const status = async (token: string) => (await get('/v1/status/cluster', token)).json<ClusterStatus>();
  for (const token of ['', 'wrong'])
    expect(await status(token)).toMatchObject({ Leader: 'web-1', Version: '', Term: 0, LastOffset: 0 });
  const { Version, Term, LastOffset } = await status(root);
  expect([Version, Term > 0, LastOffset > 0]).toEqual([programVersion, true, true]);
  // An OID in the description of SNMP checks ends in 1.3.0.
  const withoutOids = (await get('/v1/openapi.json', '')).text.replace(/1\.3\.6\.1[.\d]+/g, '');
  expect(withoutOids).not.toContain(programVersion);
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

test.each(['maintenance/web-1?enable=false'])(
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

test.each(['', '?after=0&wait=1s', '/stream?after=0', '/local', '/local/stream'])(
  '/v1/events%s refuses a caller that may read no events, and gives it no offset',
  async (path) => {
    const { secret } = await createToken('service_prefix "" { policy = "read" }');
    for (const token of ['', secret]) {
      const response = await fetch(`${harness.url}/v1/events${path}`, {
        headers: { 'X-Consul-Token': token },
      });
      await response.body?.cancel();
      expect([response.status, response.headers.get('X-Rollcall-Offset')]).toEqual([403, null]);
    }
  },
);

test('a WebSocket is refused for a caller that may read no events', async () => {
  await expect(once(new WebSocket(`${harness.url}/v1/events/stream`), 'open')).rejects.toThrow('403');
});

test('a denied service with another id is hidden in the log, the shared feed and the local events', async () => {
  const { secret } = await createToken(`${readAll}service "bonus" { policy = "deny" }`);
  const streams = [];
  for (const token of [root, secret])
    streams.push(await fetch(`${harness.url}/v1/events/stream?token=${token}`));
  await change('/v1/agent/service/register', { ID: 'b-1', Name: 'bonus', Check: { TTL: '1h' } });
  await change('/v1/agent/check/fail/service:b-1');
  await change('/v1/agent/service/deregister/b-1');
  await register('visible');
  for (const path of ['/v1/events?after=0', '/v1/events/local']) {
    await until(`${path} has the event`, async () =>
      (await get(path, root)).text.includes('"ServiceName":"bonus"'),
    );
    const { status, text } = await get(path, secret);
    expect([status, text.includes('"b-1"')]).toEqual([200, false]);
  }
  const seen = [];
  for (const { body } of streams) {
    let text = '';
    for await (const chunk of body!.pipeThrough(new TextDecoderStream())) {
      text += chunk;
      if (text.includes('visible')) break;
    }
    seen.push(text.includes('bonus'));
  }
  expect(seen).toEqual([true, false]);
});

test('the metrics of the leader count all nodes, also for a token that may read none', async () => {
  const { text } = await get('/metrics', (await createToken(readAgent)).secret);
  expect(text).toContain('rollcall_nodes{state="alive"} 1');
});

test('DNS on a server answers with the rights of its token, not those of the server', async () => {
  const { secret } = await createToken(`${readAll}service "payroll" { policy = "deny" }`);
  await change('/v1/agent/token/dns', { Token: secret });
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${harness.dnsPort}`]);
  expect(await resolver.resolve4('web-1.node.consul')).toEqual(['127.0.0.1']);
  await expect(resolver.resolve4('payroll.service.consul')).rejects.toThrow('ENOTFOUND');
});

// This test must come before the aliases of the next test, whose changes would end the query early.
test('a blocking query keeps its filter when callers without a token get rights', async () => {
  const path = `/v1/health/state/any?filter=${encodeURIComponent('ServiceName == "wanted"')}`;
  const index = (await fetch(harness.url + path)).headers.get('X-Consul-Index');
  const streams = vi.spyOn(IndexNotifier.prototype, 'indexes');
  const blocked = get(`${path}&index=${index}`, '');
  await until('the query waits', async () =>
    streams.mock.calls.some(([, query]) => /"checks/.test(JSON.stringify(query))),
  );
  streams.mockRestore();
  await change('/v1/acl/policy', { Name: 'public', Rules: readAll });
  await change(`/v1/acl/token/${anonymousId}`, { Policies: [{ Name: 'public' }] });
  await register('wanted');
  expect((await blocked).json()).toMatchObject([{ ServiceName: 'wanted' }]);
  await change(`/v1/acl/token/${anonymousId}`, { Policies: [] });
});

test('an alias reads with the token that registered it, also after a restart, and never shows that token', async () => {
  const fail = async (Output: string) => {
    await change('/v1/agent/check/pass/service:payroll');
    await change('/v1/agent/check/update/service:payroll', { Status: 'warning', Output });
    const Check = { CheckID: 'c', Name: 'c', ServiceID: 'payroll', Status: 'warning', Output };
    await change('/v1/catalog/register', {
      Node: 'db-1',
      Address: '192.0.2.1',
      Service: { Service: 'payroll' },
      Check,
    });
  };
  const secrets: string[] = [];
  for (const [Name, rules] of Object.entries({ denied: readNodes, allowed: readAll })) {
    const { secret } = await createToken(`${rules}service "${Name}" { policy = "write" }`);
    secrets.push(secret);
    const Check = { CheckID: `${Name}-near`, AliasService: 'payroll' };
    await harness.request('PUT', `/v1/agent/service/register?token=${secret}`, { Name, Check });
    const far = { Name: `${Name}-far`, ServiceID: Name, AliasNode: 'db-1', AliasService: 'payroll' };
    await harness.request('PUT', `/v1/agent/check/register?token=${secret}`, far);
  }
  const expectAliases = async (output: string) => {
    await fail(output);
    const checks = async () => {
      for (const name of ['denied', 'allowed']) await change(`/v1/agent/check/run/${name}-far`);
      return (await get('/v1/agent/checks', root)).json();
    };
    const denied = { Status: 'critical', Output: expect.stringContaining("lacks permission 'service:read'") };
    const allowed = { Status: 'warning', Output: expect.stringContaining(output) };
    await expect.poll(checks, { timeout: 20_000 }).toMatchObject({
      'denied-near': denied,
      'denied-far': denied,
      'allowed-near': allowed,
      'allowed-far': allowed,
    });
  };
  await expectAliases('salary 1');
  await harness.stop();
  await harness.start();
  await untilInCatalog('allowed-far');
  await expectAliases('salary 2');
  for (const path of ['agent/checks', 'agent/services', 'agent/self', 'events/snapshot', 'events?after=0']) {
    expect((await get(`/v1/${path}`, root)).text).not.toMatch(new RegExp(secrets.join('|')));
  }
  await harness.stop();
  const files = readdirSync(harness.folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .filter((path) => secrets.some((secret) => readFileSync(path).includes(secret)));
  expect(files.map((path) => [/registrations/.test(path), statSync(path).mode & 0o777])).toEqual([
    [true, 0o600],
  ]);
  await harness.start();
  await untilInCatalog('serfHealth');
});

test('the policy on-call allows the daily work and nothing else', async () => {
  const token = await change('/v1/acl/token', { Policies: [{ Name: 'on-call' }] });
  const { SecretID, Policies } = token.json<{ SecretID: string; Policies: [{ ID: string }] }>();
  const ask = (route: string, body?: object, secret = SecretID) => {
    const [method, path] = route.split(' ') as ['PUT', string];
    return harness.request(method, `/v1/${path}`, body, { 'X-Consul-Token': secret });
  };
  await change('/v1/catalog/register', {
    Node: 'ext',
    Address: '192.0.2.1',
    Check: { Name: 'disk', Status: 'critical' },
  });
  expect((await ask('PUT notify/ack', { Node: 'ext', Check: 'disk', By: 'ann' })).status).toBe(200);
  const silence = await ask('PUT silences', { Node: '*', For: '1h', By: 'ann', Reason: 'work' });
  const allowed = [
    'GET problems',
    'GET silences',
    'GET notify/status',
    `DELETE silences/${silence.json<{ ID: string }>().ID}`,
    'PUT agent/maintenance?enable=true&for=1h',
    'GET health/maintenance/web-1',
    'PUT health/maintenance/web-1?enable=false',
    'PUT agent/service/maintenance/payroll?enable=false',
  ];
  for (const route of allowed) expect((await ask(route)).status, route).toBe(200);
  for (const query of ['enable=true&for=', 'enable=true&for=400d', 'enable=false&for=1h'])
    expect((await ask(`PUT agent/maintenance?${query}`)).status, query).toBe(400);
  const refused = [
    'PUT apply',
    'GET apply',
    'GET cron-jobs/paths',
    'GET kv/a',
    'GET snapshot',
    'GET acl/tokens',
    'GET operator/keyring',
    'DELETE operator/raft/peer?id=x',
    'PUT agent/force-leave/web-1',
    'PUT agent/reload',
    'PUT agent/service/deregister/payroll',
  ];
  for (const route of refused) expect((await ask(route)).status, route).toBe(403);
  expect((await ask('PUT agent/service/register', { Name: 'new' })).status).toBe(403);
  expect((await ask(`DELETE acl/policy/${Policies[0].ID}`, undefined, root)).text).toContain(
    'builtin on-call policy',
  );
});

test('only a token that may write the node sees the secrets of a registered Definition', async () => {
  const Definition = { HTTP: 'http://db/health?key=swordfish', Header: { 'X-Key': ['swordfish'] } };
  await change('/v1/catalog/register', { Node: 'db', Address: 'db', Check: { Name: 'http', Definition } });
  const [reader, writer] = [await createToken(readAll), await createToken('node "db" { policy = "write" }')];
  for (const path of ['/v1/health/node/db', '/v1/health/state/any']) {
    expect((await get(path, writer.secret)).text).toContain(JSON.stringify(Definition.Header));
    expect((await get(path, root)).text).toContain(Definition.HTTP);
    const visitor = await fetch(`http://127.0.0.1:${readOnlyPort}${path}`, {
      headers: { 'X-Consul-Token': root },
    });
    for (const text of [(await get(path, reader.secret)).text, await visitor.text()]) {
      expect(text).toContain('http://db/health?key=(hidden)');
      expect(text).not.toContain('swordfish');
    }
  }
  await change('/v1/catalog/deregister', { Node: 'db' });
});
