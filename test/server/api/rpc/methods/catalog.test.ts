import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { CatalogReader } from '../../../../../agent/api/http/consul/blocking-query.ts';
import type { HttpContext } from '../../../../../agent/api/http/context.ts';
import { ApiRequest } from '../../../../../agent/api/http/request.ts';
import { type ExpectedError, isExpected } from '../../../../../proto/errors.ts';
import type { CatalogQuery, Rpc, RpcPeer } from '../../../../../proto/rpc/rpc.ts';
import { SeededRandom } from '../../../../sim/machine/random.ts';
import { TestCluster, type TestServer, until } from '../../../cluster.ts';

const agent: RpcPeer = { nodeId: 'a', node: 'web-1', kind: 'agent', clusterId: '' };

/** Indexes that the server reports, and the code of the error that ended the stream. */
function follow(server: TestServer, query: CatalogQuery, after: number) {
  const reported: Array<number | string> = [];
  const indexes = server.handlers!.streams['catalog.indexes'](
    { query, after },
    agent,
    new AbortController().signal,
  );
  const ended = (async () => {
    for await (const { index } of indexes) reported.push(index);
  })().catch((error: unknown) => {
    if (!isExpected(error)) throw error;
    reported.push((error as ExpectedError).code);
  });
  return { reported, ended };
}

async function register(cluster: TestCluster, server: TestServer, name: string): Promise<number> {
  const host = { id: '', address: '10.1.0.1', datacenter: 'dc1', taggedAddresses: null, meta: null };
  const node = { name, ...host, skipUpdate: false };
  const body = { kind: 'catalog.register' as const, v: 1 as const, node, service: null, checks: [] };
  const { index } = await until(cluster, server.rpc.call('catalog.write', { body, idempotencyKey: null }));
  await cluster.settle(200);
  return index;
}

test('every server reports new indexes; a server without a leader ends the stream', async () => {
  const cluster = new TestCluster('indexes');
  const leader = await cluster.grow(3);
  await cluster.settle(1_000);
  const [alone, other] = cluster.servers.filter((server) => server !== leader) as [TestServer, TestServer];
  const after = await register(cluster, leader, 'db-1');
  const near = follow(leader, { of: 'nodes' }, after);
  const far = follow(alone, { of: 'nodes' }, after);
  const unrelated = follow(alone, { of: 'node', node: 'db-1' }, after);
  const index = await register(cluster, other, 'db-2');
  expect([near.reported, far.reported, unrelated.reported]).toEqual([[index], [index], []]);
  cluster.network.partition([[alone.name], [leader.name, other.name]]);
  const next = await register(cluster, other, 'db-3');
  await until(cluster, far.ended);
  expect(near.reported).toEqual([index, next]);
  expect([far.reported, unrelated.reported]).toEqual([[index, 'NO_LEADER'], ['NO_LEADER']]);
});

test.each([
  { what: 'a small result from the index stream', params: '', nodes: 1, calls: 1 },
  { what: 'the changes of a large result from the index stream', params: '', nodes: 200, calls: 1 },
  { what: 'a consistent result from another query', params: '&consistent', nodes: 1, calls: 2 },
])('a blocking query at a follower gets $what', async ({ params, nodes, calls }) => {
  const cluster = new TestCluster('answers');
  const leader = await cluster.grow(3);
  await cluster.settle(1_000);
  let after = 0;
  for (let n = 0; n < nodes; n++) after = await register(cluster, leader, `db-${n}`);
  const { rpc } = cluster.servers.find((server) => server !== leader)!;
  const called: string[] = [];
  const call: Rpc['call'] = (method, ...rest) => {
    called.push(method);
    return rpc.call(method, ...rest);
  };
  const context = { rpc: { ...rpc, call }, clock: cluster.clock, random: new SeededRandom(1), facts: {} };
  const query = new URLSearchParams(`index=${after}${params}`);
  const request = new ApiRequest({ query, headers: {}, makeSignal: () => new AbortController().signal });
  const blocked = new CatalogReader(context as unknown as HttpContext).read(request, { of: 'nodes' });
  await nextTurn();
  await cluster.settle(200);
  const index = await register(cluster, leader, 'new');
  await nextTurn();
  const { rows, headers } = await until(cluster, blocked);
  expect(rows.nodes.map(({ name }) => name)).toContain('new');
  expect(headers).toMatchObject({ 'X-Consul-Index': `${index}`, 'X-Consul-LastContact': '0' });
  expect(called).toHaveLength(calls);
});
