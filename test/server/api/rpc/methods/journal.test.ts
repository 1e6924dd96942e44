import { expect, test, vi } from 'vitest';
import type { Rpc } from '../../../../../proto/rpc/rpc.ts';
import type { OwnCheck, OwnService } from '../../../../../proto/schema/catalog.ts';
import { hashRows } from '../../../../../proto/schema/rows-digest.ts';
import { localRpc } from '../../../../../server/api/rpc/in-process.ts';
import { TestCluster, until } from '../../../cluster.ts';

const identity = {
  ...{ node: 'web-1', nodeId: 'id-web-1', address: '10.0.0.9', datacenter: 'dc1' },
  ...{ taggedAddresses: { wan: '192.0.2.9', lan: '10.0.0.9' }, meta: { b: '2', a: '1' } },
};
const shop: OwnService = {
  ...{ id: 'shop', name: 'shop', tags: ['x'], address: '', port: 80, meta: {}, taggedAddresses: {} },
  ...{ weights: { passing: 1, warning: 1 }, enableTagOverride: false, kind: '' },
};
const tcpCheck: OwnCheck = {
  ...{ id: 'door', name: 'door', notes: '', status: 'passing', output: 'old', serviceId: 'shop' },
  ...{ type: 'tcp', definition: {} },
};

async function setUp() {
  const cluster = new TestCluster('digest');
  const leader = await cluster.grow(3);
  for (const { gossip } of cluster.servers)
    gossip.setMember('web-1', { id: identity.nodeId, host: '10.0.0.9' });
  const follower = cluster.servers.find((server) => server !== leader)!;
  const peer = { nodeId: identity.nodeId, node: 'web-1', kind: 'agent' as const, clusterId: '' };
  const rpc: Rpc = localRpc(follower.handlers!, peer, cluster.clock);
  const head = { journalId: 'j', revision: 3 };
  const compare = { identity, ...head, services: [shop], checks: [tcpCheck] };
  await until(cluster, rpc.call('journal.compare', compare));
  const ask = async (
    who = identity,
    checks: readonly OwnCheck[] = [{ ...tcpCheck, output: 'new' }],
    at = head,
  ): Promise<boolean> => {
    const digest = hashRows(who, [shop], checks);
    const { same } = await until(cluster, rpc.call('journal.digest', { identity: who, ...at, digest }));
    return same;
  };
  return { cluster, leader, ask };
}

test('equal rows have the same hash on every server', async () => {
  const { leader, ask } = await setUp();
  const { lastIndex } = leader.raft!;
  expect(await ask()).toBe(true);
  expect(leader.raft!.lastIndex).toBe(lastIndex);
});

test('a different row, address or revision is a difference', async () => {
  const { ask } = await setUp();
  expect(await ask(identity, [{ ...tcpCheck, status: 'critical' }])).toBe(false);
  expect(await ask(identity, [])).toBe(false);
  expect(await ask({ ...identity, address: '10.0.0.8' })).toBe(false);
  expect(await ask(identity, undefined, { journalId: 'j', revision: 4 })).toBe(false);
  expect(await ask(identity, undefined, { journalId: 'other', revision: 3 })).toBe(false);
});

test('a removed row is a difference', async () => {
  const { cluster, leader, ask } = await setUp();
  const body = { kind: 'catalog.deregister', node: 'web-1', serviceId: '', checkId: 'door' } as const;
  await until(cluster, leader.rpc.call('catalog.write', { body, idempotencyKey: null }));
  expect(await ask()).toBe(false);
});

test('the leader compares the rows only after its read barrier, which may apply the removal of a row', async () => {
  const { leader, ask } = await setUp();
  const { raftNode } = leader.consensus;
  // A new leader applies the entries of earlier terms while a read waits at the barrier.
  vi.spyOn(raftNode, 'readBarrier').mockImplementationOnce(async (mode) => {
    await raftNode.propose({
      kind: 'catalog.deregister',
      node: 'web-1',
      serviceId: '',
      checkId: 'door',
    });
    return raftNode.readBarrier(mode);
  });
  expect(await ask()).toBe(false);
});

test('an agent can compare only its own node', async () => {
  const { ask } = await setUp();
  await expect(ask({ ...identity, nodeId: 'id-other' })).rejects.toThrow(
    'can only make changes for the node with its own node id',
  );
});

test('a change that has waited in a busy server keeps the time at which it was observed', async () => {
  const { cluster, leader } = await setUp();
  const { clock } = cluster;
  const follower = cluster.servers.find((server) => server !== leader)!;
  const [waitedMs, ageMs] = [3_000, 100];
  const peer = { nodeId: identity.nodeId, node: 'web-1', kind: 'agent' as const, clusterId: '', waitedMs };
  const sentAtWallMs = clock.wallMs() - waitedMs;
  const observedAtWallMs = sentAtWallMs - ageMs;
  const change = {
    kind: 'check.status',
    check: 'door',
    status: 'critical',
    output: '',
    cause: 'check',
  } as const;
  const records = [{ ...change, revision: 4, observedAtWallMs, ageMs }];
  const rpc = localRpc(follower.handlers!, peer, clock);
  const answer = rpc.call('journal.deliver', { identity, journalId: 'j', records, sentAtWallMs });
  expect(await until(cluster, answer)).toMatchObject({ revision: 4 });
  const event = leader.events.findLast(({ Kind }) => Kind === 'check.changed');
  expect(event?.ObservedAt).toBe(new Date(observedAtWallMs).toISOString());
});

test('the changes of many agents share appends to the Raft log, and keep their own results', async () => {
  const cluster = new TestCluster('groups');
  const leader = await cluster.grow(3);
  const follower = cluster.servers.find((server) => server !== leader)!;
  const nodes = Array.from({ length: 80 }, (_, at) => `web-${at}`);
  for (const node of nodes) leader.gossip.setMember(node, { id: `id-${node}`, host: '10.0.0.9' });
  const deliver = (node: string, revision: number, status: OwnCheck['status']) => {
    const own = { node, nodeId: `id-${node}` };
    const rpc = localRpc(follower.handlers!, { ...own, kind: 'agent', clusterId: '' }, cluster.clock);
    const observedAtWallMs = cluster.clock.wallMs();
    return rpc.call('journal.deliver', {
      identity: { ...identity, ...own },
      journalId: 'j',
      records: [
        { kind: 'check.put', revision, observedAtWallMs, check: { ...tcpCheck, serviceId: '', status } },
      ],
    });
  };
  await until(cluster, Promise.all(nodes.map((node) => deliver(node, 1, 'passing'))));
  const answers = [];
  const lastIndexes = new Set<number>();
  for (const node of nodes) {
    // The last agent has skipped a revision.
    answers.push(deliver(node, node === 'web-79' ? 3 : 2, 'critical'));
    await cluster.clock.settleFor(2);
    lastIndexes.add(leader.raft!.lastIndex);
  }
  const revisions = (await until(cluster, Promise.all(answers))).map(({ revision }) => revision);
  expect(revisions).toEqual([...Array(79).fill(2), 1]);
  expect(lastIndexes.size).toBeLessThan(15);
});

/** 300 agents on one follower, whose batches are 3 s late. */
async function lateFleet() {
  const cluster = new TestCluster('overload');
  const leader = await cluster.grow(3);
  const follower = cluster.servers.find((server) => server !== leader)!;
  const nodes = Array.from({ length: 300 }, (_, at) => `web-${at}`);
  for (const node of nodes) leader.gossip.setMember(node, { id: `id-${node}`, host: '10.0.0.9' });
  const deliver = (node: string) => {
    const own = { node, nodeId: `id-${node}` };
    const rpc = localRpc(follower.handlers!, { ...own, kind: 'agent', clusterId: '' }, cluster.clock);
    const check = { ...tcpCheck, serviceId: '' };
    return rpc.call('journal.deliver', {
      identity: { ...identity, ...own },
      journalId: 'j',
      records: [{ kind: 'check.put', revision: 1, observedAtWallMs: 0, ageMs: 0, check }],
      sentAtWallMs: cluster.clock.wallMs() - 3_000,
    });
  };
  await cluster.clock.settleFor(10_000);
  return { cluster, leader, nodes, deliver };
}

test('only an overloaded leader accepts a delayed batch, and corrects its times', async () => {
  const { cluster, leader, nodes, deliver } = await lateFleet();
  const observedWallMs = cluster.clock.wallMs() - 3_000;
  const answers = await until(cluster, Promise.all(nodes.map(deliver)));
  // The first calls run before the overload begins.
  expect(answers.slice(100).map(({ revision }) => revision)).toEqual(Array(200).fill(1));
  const event = leader.events.findLast(({ Node, Check }) => Node === 'web-299' && Check === 'door')!;
  expect(Date.parse(event.ObservedAt)).toBeCloseTo(observedWallMs, -1);
  await cluster.clock.settleFor(11_000);
  expect(await until(cluster, deliver('web-0'))).toEqual({ revision: 0, lateMs: expect.any(Number) });
});

test('a call that has waited long does not run if its agent has no connection any more', async () => {
  const { cluster, leader, nodes, deliver } = await lateFleet();
  const { raftNode } = leader.consensus;
  const propose = raftNode.propose.bind(raftNode);
  const resumed = new Promise<void>((resolve) => cluster.clock.after(6_000, resolve));
  vi.spyOn(raftNode, 'propose').mockImplementation((body) => resumed.then(() => propose(body)));
  const results = await until(cluster, Promise.allSettled(nodes.map(deliver)));
  expect(results.at(-1)).toMatchObject({ reason: { code: 'CONNECTION_LOST' } });
});
