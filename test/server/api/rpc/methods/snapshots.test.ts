import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { encode } from '../../../../../proto/encoding/codec.ts';
import type { CatalogCommand } from '../../../../../proto/schema/command.ts';
import { StateBuilder } from '../../../../../server/state/fsm/snapshot.ts';
import { TestCluster, type TestServer, until } from '../../../cluster.ts';
import { restoreSnapshot, saveSnapshot } from '../../../snapshots.ts';
import { operatorSettings } from '../../../state/fsm/operator-settings.ts';

function external(name: string): CatalogCommand {
  const node = { name, id: '', address: '10.0.0.9', datacenter: 'dc1', taggedAddresses: null, meta: null };
  return { kind: 'catalog.register', node: { ...node, skipUpdate: false }, service: null, checks: [] };
}

async function write(cluster: TestCluster, at: TestServer, body: CatalogCommand): Promise<void> {
  await until(cluster, at.rpc.call('catalog.write', { body, idempotencyKey: null }));
}

/** The pieces of a snapshot that this server saves. */
function savedAt(cluster: TestCluster, server: TestServer, stale = false): Promise<Uint8Array[]> {
  return until(cluster, saveSnapshot(server.rpc, stale));
}

test('any server saves the state of the leader, or its own with stale', async () => {
  const cluster = new TestCluster('save');
  const leader = await cluster.grow(3);
  await write(cluster, leader, external('db-1'));
  const follower = cluster.servers.find((server) => server !== leader)!;
  const builder = new StateBuilder();
  for (const piece of await savedAt(cluster, follower)) builder.addPiece(piece);
  expect(builder.finish().catalog.node('db-1')).toBeDefined();
  for (const server of cluster.servers) if (server !== follower) server.crash();
  await cluster.settle(3_000);
  await expect(savedAt(cluster, follower)).rejects.toMatchObject({ code: 'NO_LEADER' });
  expect((await savedAt(cluster, follower, true)).length).toBeGreaterThan(0);
});

test('a restore continues at the next leader, reaches all servers and leaves a gap', async () => {
  const cluster = new TestCluster('restore');
  const leader = await cluster.grow(3);
  // A snapshot can have results of writes with an idempotency key and exits of failed nodes.
  const idempotencyKey = { client: 'c', key: 'k' };
  await cluster.settle(2_000);
  for (const body of operatorSettings) await until(cluster, leader.consensus.raftNode.propose(body));
  await until(cluster, leader.rpc.call('catalog.write', { body: external('db-1'), idempotencyKey }));
  const failed = cluster.servers.find((server) => server !== leader)!;
  failed.crash();
  cluster.updateGossip();
  await cluster.settle(3_000);
  await failed.start();
  cluster.updateGossip();
  await cluster.leader();
  const pieces = await savedAt(cluster, leader);
  const again: CatalogCommand = {
    kind: 'catalog.deregister',
    node: 'db-1',
    serviceId: '',
    checkId: '',
  };
  await write(cluster, leader, again);
  await write(cluster, leader, external('db-2'));
  const [follower, other] = cluster.servers.filter((server) => server !== leader) as [TestServer, TestServer];
  const step = (params: Parameters<typeof restoreAt>[1]) => until(cluster, restoreAt(follower, params));
  await step({ step: 'begin', id: 'r' });
  await step({ step: 'piece', id: 'r', number: 1, records: pieces[0]! });
  leader.crash();
  await cluster.leader([follower, other]);
  const { lastOffset } = await until(cluster, follower.rpc.call('status', {}));
  for (const [at, records] of pieces.slice(1).entries()) {
    await step({ step: 'piece', id: 'r', number: at + 2, records });
  }
  await step({ step: 'finish', id: 'r', pieces: pieces.length });
  await step({ step: 'finish', id: 'r', pieces: pieces.length });
  await leader.start();
  cluster.updateGossip();
  await cluster.settle(5_000);
  const query = { query: { of: 'nodes' }, mode: 'stale', maxStaleMs: null } as const;
  for (const server of cluster.servers) {
    const { rows } = await until(cluster, server.rpc.call('catalog.query', query));
    expect(rows.nodes.filter(({ external: is }) => is).map(({ name }) => name)).toEqual(['db-1']);
  }
  const records: unknown[] = [];
  const abort = new AbortController();
  const listen = async () => {
    const params = { after: 0, logId: '', filter: everything };
    for await (const record of follower.rpc.stream('events.read', params, { signal: abort.signal })) {
      records.push(record);
    }
  };
  const listening = listen();
  await cluster.settle(1_000);
  abort.abort();
  await until(cluster, listening);
  const gaps = records.filter((record) => 'Gap' in (record as object));
  expect(gaps).toMatchObject([{ Gap: { Reason: expect.stringContaining('restored') } }]);
  const { Gap } = gaps[0] as { Gap: { From: number; To: number } };
  expect(Gap.From).toBe(Gap.To);
  expect(Gap.From).toBeGreaterThan(lastOffset);
});

test('invalid pieces are rejected before they enter the Raft log', async () => {
  const cluster = new TestCluster('bad pieces');
  const leader = await cluster.grow(1);
  const piece = (number: number, records: unknown) =>
    until(cluster, restoreAt(leader, { step: 'piece', id: 'r', number, records: encode(records) }));
  await until(cluster, restoreAt(leader, { step: 'begin', id: 'r' }));
  const pieces = await savedAt(cluster, leader);
  await expect(piece(1, 'nothing')).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  await expect(piece(1, [['node', {}, 1]])).rejects.toThrow('header must be the first');
  await expect(piece(2, [['unicorn', {}]])).rejects.toThrow('unknown record kind "unicorn"');
  await expect(piece(2, [['node', { name: 1 }, 1]])).rejects.toThrow(
    'piece 2 of the snapshot cannot be restored',
  );
  await expect(piece(2, [['__proto__', 1]])).rejects.toThrow('unknown');
  const first = { step: 'piece', id: 'r', number: 1, records: pieces[0]! } as const;
  await until(cluster, restoreAt(leader, first));
  await expect(until(cluster, restoreAt(leader, { ...first, id: 'other' }))).rejects.toMatchObject({
    code: 'NOT_FOUND',
  });
});

test('the events of a backup come whole or not at all', async () => {
  const cluster = new TestCluster('events');
  const leader = await cluster.grow(1);
  for (const name of ['db-1', 'db-2']) await write(cluster, leader, external(name));
  const { last } = leader.consensus.events;
  await until(cluster, restoreSnapshot(leader.rpc, 'r', await savedAt(cluster, leader)));
  await write(cluster, leader, external('after-the-gap'));
  const packed = async (after: number, end: number) =>
    (await until(cluster, leader.rpc.call('snapshot.events', { after, until: end }))).bytes;
  const lines = String(gunzipSync((await packed(1, last))!))
    .trimEnd()
    .split('\n');
  expect(lines.map((line) => JSON.parse(line))).toEqual(
    leader.events.filter(({ Offset }) => Offset > 1 && Offset <= last),
  );
  const newest = leader.consensus.events.last;
  expect([await packed(1, newest), await packed(newest - 1, newest + 1)]).toEqual([null, null]);
});

const everything = {
  kinds: [],
  nodes: [],
  services: [],
  checks: [],
  statuses: [],
  tags: [],
  labels: [],
  expression: '',
};

function restoreAt(server: TestServer, params: Parameters<TestServer['rpc']['call']>[1] & { step: string }) {
  return server.rpc.call('snapshot.restore', params as never);
}
