import { expect, test } from 'vitest';
import { parseRules } from '../../../../../agent/api/acl/parse-rules.ts';
import { CatalogReader } from '../../../../../agent/api/http/consul/blocking-query.ts';
import type { HttpContext } from '../../../../../agent/api/http/context.ts';
import { ApiRequest } from '../../../../../agent/api/http/request.ts';
import { Access } from '../../../../../proto/acl/access.ts';
import { Authorizer } from '../../../../../proto/acl/authorizer.ts';
import { ExpectedError } from '../../../../../proto/errors.ts';
import type { CatalogQuery } from '../../../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../../../proto/runtime/host.ts';
import { VirtualClock } from '../../../../sim/machine/clock.ts';
import { SeededRandom } from '../../../../sim/machine/random.ts';
import { FakeServer } from '../fake-server.ts';
import { startApi } from '../harness.ts';
import { realClock } from '../real-clock.ts';

test('the consistency mode of a read reaches the servers', async () => {
  const api = await startApi();
  const cases: Array<[query: string, mode: string, maxStaleMs: number | null, effective: string]> = [
    ['', 'default', null, 'leader'],
    ['?leader', 'default', null, 'leader'],
    ['?consistent', 'consistent', null, 'consistent'],
    ['?stale=', 'stale', null, 'stale'],
    ['?max_stale=2s', 'stale', 2_000, 'stale'],
  ];
  for (const [query, mode, maxStaleMs, effective] of cases) {
    const response = await api.request(`/v1/catalog/nodes${query}`);
    expect(api.server.queries.at(-1)).toMatchObject({ mode, maxStaleMs });
    expect(response.header('x-consul-effective-consistency')).toBe(effective);
  }
});

test('conflicting and malformed read options are rejected', async () => {
  const api = await startApi();
  const cases: Array<[query: string, text: string]> = [
    ['?stale&consistent', 'Cannot specify ?stale with ?consistent, conflicting semantics.'],
    ['?cached&consistent', 'Cannot specify ?cached with ?consistent, conflicting semantics.'],
    ['?max_stale=x', 'Invalid max_stale value "x"'],
    ['?index=-1', 'Invalid index'],
    ['?index=abc', 'Invalid index'],
    ['?index=1&wait=10', 'Invalid wait time'],
  ];
  for (const [query, text] of cases) {
    const response = await api.request(`/v1/catalog/nodes${query}`);
    expect([query, response.status, response.text]).toEqual([query, 400, text]);
  }
});

test('every read has index and offset headers, also an empty one', async () => {
  const api = await startApi();
  const response = await api.request('/v1/health/service/nobody');
  expect(response.text).toBe('[]');
  expect(response.header('x-consul-index')).toBe('1');
  expect(response.header('x-consul-knownleader')).toBe('true');
  expect(response.header('x-consul-lastcontact')).toBe('0');
  expect(response.header('x-rollcall-offset')).toBe('0');
  expect(response.header('x-rollcall-log')).toBe('log-1');
  expect(response.header('x-consul-default-acl-policy')).toBe('allow');
});

test("without servers, reads fail like in Consul and the agent's own endpoints work", async () => {
  const api = await startApi();
  api.server.fail(new ExpectedError('NO_SERVERS'));
  for (const path of ['/v1/catalog/nodes', '/v1/status/leader', '/v1/health/state/any']) {
    const response = await api.request(path);
    expect([path, response.status, response.text]).toEqual([path, 500, 'No known Consul servers']);
  }
  expect((await api.request('/v1/agent/members')).status).toBe(200);
});

test('a blocking query returns at the change, with the new index', async () => {
  const api = await startApi();
  api.server.join('web-1', '10.0.0.1');
  const first = await api.request('/v1/catalog/nodes');
  const index = Number(first.header('x-consul-index'));
  const blocked = api.request(`/v1/catalog/nodes?index=${index}&wait=60s`);
  await expect.poll(() => api.server.queries.length).toBe(2);
  api.server.join('web-2', '10.0.0.2');
  const response = await blocked;
  expect(response.json()).toHaveLength(2);
  expect(Number(response.header('x-consul-index'))).toBeGreaterThan(index);
});

test('a blocking query returns after its wait, although other rows have changed', async () => {
  const api = await startApi();
  api.server.join('web-1', '10.0.0.1');
  const index = (await api.request('/v1/catalog/services')).header('x-consul-index');
  const blocked = api.request(`/v1/catalog/services?index=${index}&wait=150ms`);
  api.server.flap('ext', 'critical');
  const response = await blocked;
  expect([response.text, response.header('x-consul-index')]).toEqual(['{}', index]);
});

test.each([
  'catalog/services?node-meta=rack:r1',
  'catalog/services?filter=NodeMeta.rack==r1',
  'health/state/any?node-meta=rack:r1',
  'health/checks/web?node-meta=rack:r1',
  'health/service/web?node-meta=rack:r1',
])('a blocking query of %s returns when a node starts to match, and not before', async (path) => {
  const api = await startApi();
  const register = (fields: object) => {
    const body = JSON.stringify({ Node: 'ext', Address: '10.0.0.1', ...fields });
    return api.request('/v1/catalog/register', { method: 'PUT', body });
  };
  const web = (Tags: string[]) => ({
    Service: { Service: 'web', Tags },
    Check: { Name: 'up', ServiceID: 'web' },
  });
  await register({ ...web([]), NodeMeta: { rack: 'r2' } });
  const index = (await api.request(`/v1/${path}`)).header('x-consul-index');
  const blocked = api.request(`/v1/${path}&index=${index}`);
  await expect.poll(() => api.server.watches).toHaveLength(1);
  const queries = api.server.queries.length;
  await register({ ...web(['v2']), NodeMeta: { rack: 'r2' } });
  await expect.poll(() => api.server.queries.length).toBeGreaterThan(queries);
  await register({ NodeMeta: { rack: 'r1' } });
  expect((await blocked).text).toContain('"web"');
});

test.each([
  ['health/checks/web?', 'web', ''],
  ['catalog/node/ext?filter=Service==web', 'db', ''],
  ['catalog/node/ext?', 'db', 'service "db" { policy = "deny" }'],
])(
  'a blocking query of %s continues when %s, which it does not show, is removed',
  async (path, removed, rules) => {
    const access = new Access(new Authorizer(parseRules(rules), 'allow'), 'id', rules);
    const api = await startApi({
      acl: { accessOf: () => access, forget: () => {}, secretFor: (given) => given },
    });
    api.server.access = access;
    const register = (Service: string, fields = {}) =>
      api.request('/v1/catalog/register', {
        json: { Node: 'ext', Address: '10.0.0.1', Service: { Service }, ...fields },
      });
    await register(removed);
    const index = (await api.request(`/v1/${path}`)).header('x-consul-index');
    const blocked = api.request(`/v1/${path}&index=${index}`);
    await expect.poll(() => api.server.watches).toHaveLength(1);
    const queries = api.server.queries.length;
    await api.request('/v1/catalog/deregister', { json: { Node: 'ext', ServiceID: removed } });
    await expect.poll(() => api.server.queries.length).toBeGreaterThan(queries);
    await register('web', { Check: { Name: 'up', ServiceID: 'web' } });
    expect((await blocked).text).toContain('"web"');
  },
);

test('a 64-bit index is compared exactly', async () => {
  const api = await startApi();
  api.server.join('web-1', '10.0.0.1');
  const response = await api.request('/v1/catalog/nodes?index=18446744073709551615&wait=20ms');
  expect([response.status, response.header('x-consul-index')]).toEqual([200, '1']);
});

function startReader(server: Pick<FakeServer, 'call' | 'stream'>, clock: Clock = realClock) {
  const context = { rpc: server, clock, random: new SeededRandom('reader'), facts: {} };
  const reader = new CatalogReader(context as unknown as HttpContext);
  return (path: string, query: CatalogQuery) => {
    const makeSignal = () => new AbortController().signal;
    return reader.read(new ApiRequest({ query: new URLSearchParams(path), headers: {}, makeSignal }), query);
  };
}

test('equal blocking queries share one index stream, and one call after each change', async () => {
  const server = new FakeServer();
  server.join('web-1', '10.0.0.1');
  const read = startReader(server);
  const { index } = await read('', { of: 'nodes' });
  const blocked = Array.from({ length: 50 }, () => read(`index=${index}`, { of: 'nodes' }));
  await expect.poll(() => server.watches).toEqual([{ of: 'nodes' }]);
  expect(server.queries).toHaveLength(2);
  server.join('web-2', '10.0.0.2');
  const answers = await Promise.all(blocked);
  expect(answers.map(({ rows }) => rows.nodes.length)).toEqual(answers.map(() => 2));
  expect(server.queries).toHaveLength(3);
  expect(server.watches).toHaveLength(1);
});

test('a change of other rows does not repeat a blocking query', async () => {
  const server = new FakeServer();
  server.join('web-1', '10.0.0.1');
  const read = startReader(server);
  const query = { of: 'nodeChecks', node: 'web-1' } as const;
  const { index } = await read('', query);
  const blocked = read(`index=${index}`, query);
  await expect.poll(() => server.watches).toHaveLength(1);
  const other = read(`index=${index}`, { of: 'nodeChecks', node: 'ext' });
  await expect.poll(() => server.watches).toHaveLength(2);
  server.flap('ext', 'critical');
  expect((await other).rows.checks).toHaveLength(1);
  expect(
    server.queries.filter((call) => call.query.of === 'nodeChecks' && call.query.node === 'web-1'),
  ).toHaveLength(2);
  server.apply({ kind: 'node.failed', node: 'web-1', life: 1, evidence: null });
  expect((await blocked).rows.checks).toMatchObject([{ status: 'critical' }]);
});

test('a blocking query continues when the index stream is lost', async () => {
  const server = new FakeServer();
  server.join('web-1', '10.0.0.1');
  const read = startReader(server);
  const { index } = await read('', { of: 'nodes' });
  server.watchTrouble = new ExpectedError('CONNECTION_LOST');
  const blocked = read(`index=${index}`, { of: 'nodes' });
  await expect.poll(() => server.watches.length).toBeGreaterThan(0);
  server.watchTrouble = null;
  server.join('web-2', '10.0.0.2');
  expect((await blocked).rows.nodes).toHaveLength(2);
});

test('a stale query of a server that is behind is not repeated all the time', async () => {
  const newer = new FakeServer();
  newer.join('web-1', '10.0.0.1');
  const behind = new FakeServer();
  behind.join('web-1', '10.0.0.1');
  newer.join('web-2', '10.0.0.2');
  const clock = new VirtualClock();
  const call: FakeServer['call'] = (method, params, options) =>
    (JSON.stringify(params).includes('"stale"') ? behind : newer).call(method, params, options);
  const read = startReader({ call, stream: newer.stream }, clock);
  const turn = () => new Promise((resolve) => setImmediate(resolve));
  const { index } = await read('', { of: 'nodes' });
  void read(`index=${index}`, { of: 'nodes' });
  await expect.poll(() => newer.watches).toHaveLength(1);
  const stale = read(`index=${index}&stale&wait=1s`, { of: 'nodes' });
  for (let turns = 0; turns < 50; turns++) await turn();
  expect(behind.queries.length).toBeLessThan(4);
  for (let steps = 0; steps < 20; steps++) {
    clock.runFor(100);
    await turn();
    await turn();
  }
  expect((await stale).rows.nodes).toHaveLength(1);
});

test('blocking queries for many names leave a limited number of streams open', async () => {
  const server = new FakeServer();
  const clock = new VirtualClock();
  const open = new Set<AbortSignal>();
  const stream: FakeServer['stream'] = (method, params, options) => {
    const { signal } = options!;
    open.add(signal!);
    signal!.addEventListener('abort', () => open.delete(signal!));
    return server.stream(method, params, options);
  };
  const read = startReader({ call: server.call, stream }, clock);
  const reads = Array.from({ length: 1_500 }, (_, number) =>
    read('index=1&wait=1s', { of: 'service', name: `${number}` }),
  );
  await expect.poll(() => open.size).toBe(1_500);
  await clock.settleFor(2_000);
  await Promise.all(reads);
  expect(open.size).toBe(1_000);
  await clock.settleFor(10_000);
  expect(open.size).toBe(0);
});

test('a read of another datacenter is rejected', async () => {
  const api = await startApi();
  for (const path of ['/v1/catalog/nodes', '/v1/health/state/any', '/v1/status/peers']) {
    const response = await api.request(`${path}?dc=nope`);
    expect([response.status, response.text]).toEqual([500, 'No path to datacenter']);
    expect((await api.request(`${path}?dc=dc1`)).status).toBe(200);
  }
});
