import { expect, onTestFinished, test, vi } from 'vitest';
import { z } from 'zod';
import type { CatalogCommand } from '../../../../proto/schema/command.ts';
import { commandSchemas } from '../../../../server/raft/consensus/command-schemas.ts';
import { Consensus } from '../../../../server/raft/consensus/consensus.ts';
import { Server } from '../../../../server/server.ts';
import { Fsm } from '../../../../server/state/fsm/fsm.ts';
import { TestCluster, type TestServer, until } from '../../cluster.ts';
import { operationOf } from '../../state/fsm/kv/fixtures.ts';

const idempotencyKey = null;

function register(name: string): CatalogCommand {
  const host = { id: '', address: '10.1.0.1', datacenter: 'dc1', taggedAddresses: null, meta: null };
  return {
    kind: 'catalog.register',
    node: { name, ...host, skipUpdate: false },
    service: null,
    checks: [],
  };
}

function othersOf(cluster: TestCluster, leader: TestServer): [TestServer, TestServer] {
  return cluster.servers.filter((server) => server !== leader) as [TestServer, TestServer];
}

function isKnownTo(server: TestServer, node: string): boolean {
  return server.consensus.fsm.state.catalog.node(node) !== undefined;
}

test('acknowledgements wait for the disk: with two blocked followers nothing is committed', async () => {
  const cluster = new TestCluster('followers hang');
  const leader = await cluster.grow(3);
  const [first, second] = othersOf(cluster, leader);
  first.disk.hang();
  second.disk.hang();
  let isDone = false;
  void leader.rpc.call('catalog.write', { body: register('db'), idempotencyKey }).then(() => {
    isDone = true;
  });
  await cluster.settle(500);
  expect(isDone).toBe(false);
  first.disk.release();
  await cluster.settle(50);
  expect(isDone).toBe(true);
  second.disk.release();
});

test('an entry is committed by two followers while the leader is still writing it', async () => {
  const cluster = new TestCluster('leader hangs');
  const leader = await cluster.grow(3);
  leader.disk.hang();
  leader.rpc.call('catalog.write', { body: register('db'), idempotencyKey }).catch(() => {});
  await cluster.settle(400);
  const [first, second] = othersOf(cluster, leader);
  expect([isKnownTo(first, 'db'), isKnownTo(second, 'db'), isKnownTo(leader, 'db')]).toEqual([
    true,
    true,
    false,
  ]);
  leader.disk.release();
  await cluster.settle(400);
  expect(isKnownTo(leader, 'db')).toBe(true);
});

test('a leader whose disk is blocked for an election timeout is replaced', async () => {
  const cluster = new TestCluster('hang');
  const leader = await cluster.grow(3);
  leader.disk.hang();
  leader.rpc.call('catalog.write', { body: register('db'), idempotencyKey }).catch(() => {});
  await cluster.settle(5_000);
  expect(leader.raft!.role).not.toBe('leader');
  const others = othersOf(cluster, leader);
  const next = await cluster.leader(others);
  await until(cluster, next.rpc.call('catalog.write', { body: register('web'), idempotencyKey }));
});

test('a leader answers no lease read after a pause', async () => {
  const cluster = new TestCluster('asleep');
  const leader = await cluster.grow(3);
  const others = othersOf(cluster, leader);
  leader.process.pause();
  await cluster.settle(4_000);
  const next = await cluster.leader(others);
  await until(cluster, next.rpc.call('catalog.write', { body: register('new'), idempotencyKey }));
  leader.process.resume();
  const query = { query: { of: 'nodes' as const }, mode: 'default' as const, maxStaleMs: null };
  const answer = await until(cluster, leader.rpc.call('catalog.query', query));
  expect(answer.rows.nodes.map((row) => row.name)).toContain('new');
});

test('many commands share few flushes', async () => {
  const cluster = new TestCluster('batch');
  const leader = await cluster.grow(3);
  await cluster.settle(2_000);
  let trips = 0;
  leader.disk.onOperation = ({ name, path }) => {
    if (name === 'write' && path.includes('/raft/')) trips++;
  };
  const writes = Array.from({ length: 200 }, (_, i) =>
    leader.rpc.call('catalog.write', { body: register(`db-${i}`), idempotencyKey }),
  );
  await until(cluster, Promise.all(writes));
  expect(trips).toBeLessThan(10);
});

test('slow entries are applied over several turns, so that other work runs in between', async () => {
  const cluster = new TestCluster('slow entries');
  const leader = await cluster.grow(1);
  const { raftNode, fsm } = leader.consensus;
  // Each entry takes 12 ms, so two fit into one turn.
  const nowMs = leader.process.nowMs.bind(leader.process);
  vi.spyOn(leader.process, 'nowMs').mockImplementation(() => nowMs() + 12 * fsm.state.keys.rows.size);
  const turns = vi.spyOn(leader.consensus.snapshotter, 'applied');
  const writes = ['a', 'b', 'c', 'd', 'e'].map((key) => {
    const operations = [operationOf('set', key)];
    return raftNode.propose({ kind: 'kv.write', operations, bytesMax: 2 ** 30 });
  });
  await until(cluster, Promise.all(writes));
  expect(turns.mock.calls.map(([entries]) => entries.length)).toEqual([2, 2, 1]);
  expect(raftNode.status().applied).toBe(fsm.state.index);
});

test('a leader that stepped down reports roughly when it last had a quorum', async () => {
  const cluster = new TestCluster('contact');
  const leader = await cluster.grow(3);
  await cluster.settle(60_000);
  expect(leader.consensus.raftNode.lastContactMs).toBe(0);
  for (const other of othersOf(cluster, leader)) other.process.pause();
  await cluster.settle(10_000);
  expect(leader.raft!.role).not.toBe('leader');
  expect(leader.consensus.raftNode.lastContactMs).toBeGreaterThan(8_000);
  expect(leader.consensus.raftNode.lastContactMs).toBeLessThanOrEqual(12_000);
});

/** The servers wait 1.5 s longer for each other with this many nodes. */
const manyNodes = 7_500;

test('the servers of a large cluster wait longer for each other, but still replace a leader that hangs', async () => {
  const cluster = new TestCluster('large');
  const leader = await cluster.grow(3);
  const followers = othersOf(cluster, leader);
  const { raftNode } = leader.consensus;
  const names = Array.from({ length: manyNodes }, (_, at) => `web-${at}`);
  await until(cluster, Promise.all(names.map((name) => raftNode.propose(register(name)))));
  await cluster.settle(1_000);
  const { term } = raftNode.softState;
  for (const paused of [[leader], followers]) {
    for (const server of paused) server.process.pause();
    await cluster.settle(1_800);
    for (const server of paused) server.process.resume();
    await cluster.settle(3_000);
    expect(raftNode.softState).toMatchObject({ role: 'leader', term });
  }
  leader.disk.hang();
  const written = raftNode.propose(register('db'));
  await cluster.settle(1_800);
  leader.disk.release();
  await until(cluster, written);
  expect(raftNode.softState).toMatchObject({ role: 'leader', term });
  leader.process.pause();
  await cluster.settle(2_200);
  // The followers still wait, but uptime reports must not count this as time with a leader.
  for (const { consensus } of followers)
    expect([consensus.raftNode.softState.leader, consensus.raftNode.leaderMoment()]).toEqual([
      leader.id,
      null,
    ]);
  await cluster.settle(1_800);
  const next = followers.find((server) => server.consensus.raftNode.isLeader)!;
  // Followers whose connections have closed elect another leader at once, so the leader must not wait longer
  // for them.
  await cluster.settle(1_000);
  followers.find((server) => server !== next)!.process.pause();
  next.isConnected = false;
  await cluster.settle(2_000);
  expect(next.consensus.raftNode.isLeader).toBe(false);
});

test('enrolled hosts make a cluster large before they have joined', async () => {
  const cluster = new TestCluster('enrolled');
  const leader = await cluster.grow(3);
  for (const { consensus } of cluster.servers)
    vi.spyOn(consensus.fsm.state.enrolledNodes, 'size', 'get').mockReturnValue(20_000);
  const { term } = leader.raft!;
  leader.process.pause();
  await cluster.settle(3_500);
  leader.process.resume();
  await cluster.settle(3_000);
  expect(leader.raft).toMatchObject({ role: 'leader', term });
});

test('a server says that it is loading only while it opens its snapshot and logs', async () => {
  const cluster = new TestCluster('loading');
  const server = await cluster.grow(1);
  await server.stop();
  const start = vi.spyOn(Server.prototype, 'start');
  const isLoading = () => (start.mock.contexts[0] as Server).isLoading;
  const seen: boolean[] = [];
  const open = Consensus.open;
  vi.spyOn(Consensus, 'open').mockImplementationOnce((...args) => {
    seen.push(isLoading());
    return open(...args);
  });
  await server.start();
  expect([...seen, isLoading()]).toEqual([true, false]);
});

test.each([false, true])(
  'a restarted server loads until it has applied its log, or is asked about remote hosts: %s',
  async (isAsked) => {
    const cluster = new TestCluster('replaying');
    const leader = await cluster.grow(3, { consensus: { appliedPerTurnMax: 1 } });
    for (let n = 0; n < 20; n++) {
      void leader.consensus.raftNode.propose(register(`n${n}`));
      await cluster.settle(100);
    }
    // An orderly stop stores a snapshot, which leaves no log to apply.
    await cluster.settle(2_000);
    for (const server of cluster.servers) server.crash();
    const start = vi.spyOn(Server.prototype, 'start');
    const restarted = () => start.mock.contexts.at(-1) as Server;
    const seen: boolean[] = [];
    const apply = Fsm.prototype.apply;
    onTestFinished(() => void vi.restoreAllMocks());
    vi.spyOn(Fsm.prototype, 'apply').mockImplementation(function (this: Fsm, entry) {
      const has = (node: string) =>
        this === restarted()?.consensus?.fsm && this.state.catalog.node(node) !== undefined;
      if (isAsked && has('n0') && !has('n1'))
        void restarted().localRpc().call('liveness.contacts', { hosts: [] });
      if (has('n17') && !has('n18')) seen.push(restarted().isLoading);
      return apply.call(this, entry);
    });
    const other = othersOf(cluster, leader)[0].start();
    await cluster.settle(100);
    await Promise.all([other, leader.start()]);
    await cluster.settle(500);
    expect(leader.raft).toMatchObject({ leader: null });
    expect([seen[0], restarted().isLoading]).toEqual([!isAsked, false]);
  },
);

test('a large batch is appended without waiting for the previous write', async () => {
  const cluster = new TestCluster('early');
  const leader = await cluster.grow(3, { consensus: { earlyBatch: 10 } });
  const write = (name: string) =>
    void leader.rpc.call('catalog.write', { body: register(name), idempotencyKey }).catch(() => {});
  leader.disk.hang();
  write('first');
  await cluster.settle(50);
  for (let i = 0; i < 25; i++) write(`db-${i}`);
  await cluster.settle(400);
  const known = Array.from({ length: 25 }, (_, i) => isKnownTo(othersOf(cluster, leader)[0], `db-${i}`));
  // The last five are too few for an early batch, so they wait for the disk.
  expect(known).toEqual(Array.from({ length: 25 }, (_, i) => i < 20));
  leader.disk.release();
  await cluster.settle(400);
  expect(isKnownTo(leader, 'db-24')).toBe(true);
});

test('a snapshot is stored after all earlier events are durable', async () => {
  const cluster = new TestCluster('snapshot order');
  const leader = await cluster.grow(1, { consensus: { snapshots: { entriesMax: 10 } } });
  const written: string[] = [];
  leader.disk.onOperation = ({ name, path }) => {
    if (name === 'write' && !path.includes('hint')) written.push(path.split('/')[2]!);
  };
  for (let i = 0; i < 12; i++) {
    await until(cluster, leader.rpc.call('catalog.write', { body: register(`db-${i}`), idempotencyKey }));
  }
  await cluster.settle(100);
  expect(leader.consensus.storage.snapshot()).toBeDefined();
  const snapshotAt = written.indexOf('snapshots');
  const { lastOffset } = leader.consensus.snapshots.newest!.header;
  expect(snapshotAt).toBeGreaterThan(0);
  expect(lastOffset).toBeLessThanOrEqual(leader.consensus.events.flushedOffset);
});

test('a server stops at a command of a newer version and loses nothing', async () => {
  const cluster = new TestCluster('newer');
  const leader = await cluster.grow(1);
  const { raftNode } = leader.consensus;
  const newer = { kind: 'quota.set' } as unknown as CatalogCommand;
  // The newer server that proposes it has a schema for it.
  vi.spyOn(commandSchemas, 'get').mockReturnValueOnce(z.any());
  await expect(until(cluster, raftNode.propose(newer))).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' });
  expect(leader.halted?.message).toMatch(/"quota.set".*Upgrade this server/);
  await expect(raftNode.propose(register('db'))).rejects.toMatchObject({ code: 'VERSION_TOO_OLD' });
  leader.crash();
  await leader.start();
  await cluster.settle(1_000);
  expect(leader.halted?.message).toMatch(/Upgrade this server/);
  expect(isKnownTo(leader, 's1')).toBe(true);
});

test('a follower that fetches a snapshot from a lost leader follows the next leader at once', async () => {
  const cluster = new TestCluster('leader vanishes during a fetch');
  const consensus = { segmentBytes: 64 * 1024, trailingEntries: 5, snapshots: { entriesMax: 20 } };
  const leader = await cluster.grow(3, { consensus });
  const [follower, next] = othersOf(cluster, leader);
  follower.crash();
  for (let i = 0; i < 50; i++) {
    await until(cluster, leader.rpc.call('catalog.write', { body: register(`db-${i}`), idempotencyKey }));
  }
  let fetches = 0;
  leader.handlers!.calls['snapshot.read'] = () => {
    fetches++;
    leader.process.pause();
    return new Promise(() => {});
  };
  await follower.start();
  cluster.updateGossip();
  await cluster.settle(5_000);
  expect(fetches).toBe(1);
  expect(next.raft).toMatchObject({ role: 'leader' });
  // Only two of three servers run, so nothing is committed without the follower.
  await until(cluster, next.rpc.call('catalog.write', { body: register('web'), idempotencyKey }));
  await cluster.settle(200);
  expect(isKnownTo(follower, 'web')).toBe(true);
});

test('a stopped server rejects every request with the reason', async () => {
  const cluster = new TestCluster('asked after the end');
  const leader = await cluster.grow(1);
  const { raftNode } = leader.consensus;
  const term = raftNode.softState.term;
  raftNode.stop();
  const target = { voters: [leader.id, 'other'], learners: [], addresses: {} };
  expect(() => raftNode.changeMembership(target)).toThrow('agent is stopping');
  expect(() => raftNode.transferLeadership('other')).toThrow('agent is stopping');
  expect(raftNode.status()).toMatchObject({ term, membership: { voters: [leader.id] } });
});

test.each([
  [100, true],
  [500, false],
])('with ticks of %i ms, a leader answers a read without its followers: %s', async (tickMs, usesLease) => {
  const cluster = new TestCluster('multiplier');
  const leader = await cluster.grow(3, { consensus: { tickMs } });
  await cluster.settle(2_000);
  for (const other of othersOf(cluster, leader)) other.process.pause();
  let isAnswered = false;
  void leader.rpc
    .call('catalog.query', { query: { of: 'nodes' }, mode: 'default', maxStaleMs: null })
    .then(() => {
      isAnswered = true;
    });
  await cluster.settle(50);
  expect(isAnswered).toBe(usesLease);
});
