import { expect, test } from 'vitest';
import { ExpectedError } from '../../../../../proto/errors.ts';
import type { RpcStreams } from '../../../../../proto/rpc/rpc.ts';
import { TestCluster, type TestServer, until } from '../../../cluster.ts';

const filter = {
  kinds: [],
  nodes: [],
  services: [],
  checks: [],
  statuses: [],
  tags: [],
  labels: [],
  expression: '',
};

class Listener {
  readonly offsets: number[] = [];
  readonly positions: number[] = [];
  failure: unknown = null;
  readonly #abort = new AbortController();

  constructor(server: TestServer, params: Partial<RpcStreams['events.read']['params']>) {
    void this.#run(server, { after: null, logId: '', filter, ...params });
  }

  stop(): void {
    this.#abort.abort();
  }

  async #run(server: TestServer, params: RpcStreams['events.read']['params']): Promise<void> {
    try {
      for await (const record of server.rpc.stream('events.read', params, { signal: this.#abort.signal })) {
        if ('Offset' in record) this.offsets.push(record.Offset);
        if ('Position' in record) this.positions.push(record.Position);
      }
    } catch (error) {
      this.failure = error;
    }
  }
}

const agent = { nodeId: 'a', node: 'web-1', kind: 'agent', clusterId: '' } as const;

let written = 0;

async function write(cluster: TestCluster, server: TestServer, count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    const host = { id: '', address: '10.1.0.1', datacenter: 'dc1', taggedAddresses: null, meta: null };
    const node = { name: `db-${written++}`, ...host, skipUpdate: false };
    const body = { kind: 'catalog.register' as const, v: 1 as const, node, service: null, checks: [] };
    await until(cluster, server.rpc.call('catalog.write', { body, idempotencyKey: null }));
  }
  await cluster.settle(200);
}

test('subscribers get the same events from every server', async () => {
  const cluster = new TestCluster('listen');
  await cluster.grow(3);
  await cluster.settle(1_000);
  const listeners = cluster.servers.map((server) => new Listener(server, { after: 0 }));
  await write(cluster, cluster.servers[0]!, 5);
  const [first] = listeners;
  expect(first!.offsets).toEqual(first!.offsets.map((_, i) => i + 1));
  expect(first!.offsets.length).toBeGreaterThan(8);
  for (const { offsets } of listeners) expect(offsets).toEqual(first!.offsets);
  const wrong = [
    new Listener(cluster.servers[1]!, { after: 10_000 }),
    new Listener(cluster.servers[1]!, { after: -1 }),
    new Listener(cluster.servers[1]!, { filter: { ...filter, expression: 'Node = x' } }),
    new Listener(cluster.servers[1]!, { after: 1, logId: 'another' }),
    new Listener(cluster.servers[1]!, { cursor: 'x'.repeat(1_000) }),
  ];
  await cluster.settle(500);
  const codes = wrong.map(({ failure }) => (failure as { code?: string } | null)?.code);
  expect(codes).toEqual(['OFFSET_FUTURE', 'BAD_REQUEST', 'BAD_REQUEST', 'OFFSET_TRIMMED', 'BAD_REQUEST']);
});

test('many subscribers at one server cause no warning', async () => {
  const cluster = new TestCluster('many');
  await cluster.grow(1);
  await cluster.settle(1_000);
  const warnings: Error[] = [];
  const onWarning = (warning: Error) => warnings.push(warning);
  process.on('warning', onWarning);
  const [server] = cluster.servers as [TestServer];
  const listeners = Array.from({ length: 20 }, () => new Listener(server, { after: 0 }));
  await cluster.settle(100);
  expect(listeners.every(({ offsets }) => offsets.length > 0)).toBe(true);
  await new Promise((resolve) => setImmediate(resolve));
  process.off('warning', onWarning);
  expect(warnings).toEqual([]);
});

test('a leader confirms its leadership before it rejects an offset', async () => {
  const cluster = new TestCluster('restarted leader');
  const leader = await cluster.grow(3);
  await cluster.settle(1_000);
  const [behind, other] = cluster.servers.filter((server) => server !== leader) as [TestServer, TestServer];
  cluster.network.partition([[behind.name], [leader.name, other.name]]);
  await write(cluster, other, 3);
  const { last } = leader.consensus.events;
  expect(behind.consensus.events.last).toBeLessThan(last);
  expect(behind.raft!.leader).toBe(leader.id);
  // Like a leader that has just restarted while other servers still send it requests.
  const { calls } = leader.handlers!;
  const { status } = calls;
  calls.status = async (params, peer) => ({ ...(await status(params, peer)), lastOffset: 1 });
  cluster.network.heal();
  const listener = new Listener(behind, { after: last });
  await write(cluster, other, 1);
  await cluster.settle(2_000);
  expect([listener.failure, listener.offsets]).toEqual([null, [last + 1]]);
});

test('a server without a leader disconnects remote subscribers and keeps local ones', async () => {
  const cluster = new TestCluster('cut off');
  const leader = await cluster.grow(3);
  await cluster.settle(1_000);
  const [alone, other] = cluster.servers.filter((server) => server !== leader) as [TestServer, TestServer];
  const { last } = alone.consensus.events;
  const own = new Listener(alone, { after: last });
  const output: unknown[] = [];
  const afar = (async () => {
    const params = { after: last, logId: '', filter };
    const never = new AbortController().signal;
    const records = alone.handlers!.streams['events.read'](params, agent, never);
    for await (const record of records) output.push('Offset' in record ? record.Offset : record);
  })().catch((error: unknown) => output.push((error as ExpectedError).code));
  await write(cluster, other, 1);
  cluster.network.partition([[alone.name], [leader.name, other.name]]);
  await write(cluster, other, 1);
  await cluster.settle(5_000);
  expect(output).toEqual([last + 1]);
  await until(cluster, afar);
  expect(output).toEqual([last + 1, { Position: last + 1 }, 'NO_LEADER']);
  cluster.network.heal();
  await cluster.settle(5_000);
  expect([own.failure, own.offsets]).toEqual([null, [last + 1, last + 2]]);
});

test('a subscriber that disconnected early is released at once', async () => {
  const cluster = new TestCluster('gone');
  const leader = await cluster.grow(1);
  await cluster.settle(1_000);
  const params = { after: null, logId: '', filter };
  const records = leader.handlers!.streams['events.read'](params, agent, AbortSignal.abort());
  const reading = (async () => {
    for await (const _ of records);
    return 'over';
  })();
  expect(await until(cluster, reading)).toBe('over');
  expect(cluster.clock.nowMs()).toBeLessThan(5_000);
});

test('a cursor continues after the acknowledged event on any server', async () => {
  const cluster = new TestCluster('named');
  const leader = await cluster.grow(3);
  await cluster.settle(1_000);
  const [follower, other] = cluster.servers.filter((server) => server !== leader) as [TestServer, TestServer];
  const cursor = 'pager';
  const first = new Listener(follower, { cursor });
  await cluster.settle(100);
  const begin = leader.consensus.events.last;
  await write(cluster, follower, 4);
  expect(first.offsets).toEqual([1, 2, 3, 4].map((n) => begin + n));
  await until(cluster, other.rpc.call('cursor.acknowledge', { name: cursor, offset: begin + 2 }));

  const waiting = new Listener(other, { cursor });
  await cluster.settle(5_000);
  expect(waiting.offsets).toEqual([]);
  const { cursors } = await until(cluster, other.rpc.call('cursor.list', {}));
  expect(cursors).toEqual([
    { name: cursor, offset: begin + 2, lag: 2, taken: true, warnAfterMs: 300_000, pendingProblems: 0 },
  ]);
  first.stop();
  await cluster.settle(1_000);
  expect(waiting.offsets.slice(0, 2)).toEqual([begin + 3, begin + 4]);

  leader.crash();
  await cluster.leader();
  await cluster.settle(1_000);
  const again = new Listener(follower, { cursor });
  await cluster.settle(1_000);
  expect(again.offsets.slice(0, 2)).toEqual([begin + 3, begin + 4]);
  await until(cluster, follower.rpc.call('cursor.remove', { name: 'pager' }));
  expect((await until(cluster, follower.rpc.call('cursor.list', {}))).cursors).toEqual([]);
});

test('a subscriber that hangs before its first acknowledgement loses the cursor', async () => {
  const cluster = new TestCluster('frozen');
  const leader = await cluster.grow(1);
  await cluster.settle(1_000);
  const cursor = 'pager';
  const frozen = new Listener(leader, { cursor, confirms: true });
  await cluster.settle(60_000);
  const standby = new Listener(leader, { cursor, confirms: true });
  await cluster.settle(60_000);
  await write(cluster, leader, 1);
  expect([frozen.offsets.length, standby.offsets.length]).toEqual([1, 0]);
  await cluster.settle(11_000);
  expect(standby.offsets).toEqual(frozen.offsets);
});

test('a slow subscriber keeps the cursor if its agent has resumed behind its unacknowledged events', async () => {
  const cluster = new TestCluster('resumed');
  const leader = await cluster.grow(1);
  await cluster.settle(1_000);
  await write(cluster, leader, 3);
  const cursor = 'pager';
  const acknowledge = () => void leader.rpc.call('cursor.acknowledge', { name: cursor, offset: 1 });
  acknowledge();
  await cluster.settle(2_000);
  const slow = new Listener(leader, { cursor, confirms: true, after: 3 });
  await cluster.settle(100);
  const standby = new Listener(leader, { cursor, confirms: true });
  await write(cluster, leader, 1);
  for (let round = 0; round < 10; round++) {
    acknowledge();
    await cluster.settle(2_000);
  }
  expect(slow.offsets).not.toEqual([]);
  expect(standby.offsets).toEqual([]);
});

test('a new cursor begins at the position of its first subscriber', async () => {
  const cluster = new TestCluster('abandoned');
  const leader = await cluster.grow(1);
  await cluster.settle(1_000);
  await write(cluster, leader, 3);
  const cursor = 'pager';
  const first = new Listener(leader, { cursor, after: 1 });
  await cluster.settle(100);
  const seen = first.offsets;
  expect(seen[0]).toBe(2);
  first.stop();
  await cluster.settle(1_000);
  const next = new Listener(leader, { cursor });
  await cluster.settle(100);
  expect(next.offsets).toEqual(seen);
});

test('every server returns the same history', async () => {
  const cluster = new TestCluster('past');
  await cluster.grow(3);
  await cluster.settle(1_000);
  const query = { node: 's2', check: '', sinceWallMs: 0 };
  const answer = await until(cluster, cluster.servers[2]!.rpc.call('events.history', query));
  expect(answer.spans).toMatchObject([{ status: 'alive', toWallMs: null }]);
  expect(answer).toMatchObject({ truncated: false, offset: cluster.servers[2]!.consensus.events.last });
});

test('a former leader delivers nothing for a cursor and releases it', async () => {
  const cluster = new TestCluster('former');
  const leader = await cluster.grow(3);
  await cluster.settle(1_000);
  const { raftNode } = leader.consensus;
  raftNode.readBarrier = () => Promise.reject(new ExpectedError('NOT_LEADER'));
  const cursor = 'pager';
  const refused = new Listener(leader, { cursor });
  await cluster.settle(100);
  expect(refused.failure).toMatchObject({ code: 'NOT_LEADER' });
  Reflect.deleteProperty(raftNode, 'readBarrier');
  const next = new Listener(leader, { cursor });
  await cluster.settle(100);
  await write(cluster, leader, 1);
  expect(next.offsets).toHaveLength(1);
});
