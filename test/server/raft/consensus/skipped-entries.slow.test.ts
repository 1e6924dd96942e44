/**
 * Whole servers in virtual time, whose state machine has a bug: it throws in the middle of a command that
 * names the node `poison`.
 */
import { afterEach, expect, test, vi } from 'vitest';
import { notifyConfigOf } from '../../../../proto/schema/notify/config-of.ts';
import type { Notification } from '../../../../server/notify/notification.ts';
import { inspectDisk } from '../../../../server/raft/consensus/recover-quorum.ts';
import { SkippedEntries } from '../../../../server/raft/consensus/skipped-entries.ts';
import { Change } from '../../../../server/state/fsm/change.ts';
import { type EntryFailure, outlineOf } from '../../../../server/state/fsm/entry-failure.ts';
import { viewState } from '../../../../server/state/fsm/snapshot.ts';
import { notifySettings } from '../../../sim/system/receivers.ts';
import { TestCluster, type TestServer, until } from '../../cluster.ts';

afterEach(() => void vi.restoreAllMocks());

/** It sets `electedTerm` before it emits the event at which the bug throws. */
const poison = (term = 1_000) => ({ kind: 'leader.elected', node: 'poison', nodeId: '', term }) as const;

async function start() {
  const cluster = new TestCluster('skip');
  const received: Notification[] = [];
  const receiver = { isDown: false };
  const config = notifyConfigOf({ ...notifySettings, on_quorum_loss: 'steady' });
  cluster.notify = () => ({
    config: () => config,
    ping: async () => {},
    makeReceiver: async ({ name }) => ({
      name,
      async send(notification) {
        if (receiver.isDown) return { kind: 'retry', reason: 'it is down' };
        received.push(notification);
        return { kind: 'delivered', detail: '' };
      },
    }),
  });
  const leader = await cluster.grow(3);
  await cluster.settle(15_000);
  /** Servers without the bug. */
  const immune = new Set<TestServer>();
  const { emit } = Change.prototype;
  vi.spyOn(Change.prototype, 'emit').mockImplementation(function (this: Change, fields) {
    const isImmune = [...immune].some((server) => server.isUp && server.consensus.fsm.state === this.state);
    if (fields.Node === 'poison' && !isImmune) throw new TypeError('a test bug');
    return emit.call(this, fields);
  });
  async function restart(server: TestServer) {
    if (server.isUp) server.crash(false);
    server.halted = null;
    await server.start();
    cluster.updateGossip();
  }
  /** Restarts the servers that have stopped, as systemd does. */
  async function restartLoop(rounds: number) {
    for (let round = 0; round < rounds; round++) {
      for (const server of cluster.servers) if (server.isUp && server.halted !== null) await restart(server);
      await cluster.settle(5_000);
    }
  }
  async function skip(server: TestServer, index: number) {
    if (server.isUp) server.crash(false);
    await server.withFolder((folder) => new SkippedEntries(folder).skip(index));
  }
  return {
    cluster,
    leader,
    followers: cluster.servers.filter((server) => server !== leader) as [TestServer, TestServer],
    receiver,
    immune,
    restart,
    restartLoop,
    skip,
    alarms: () => received.filter(({ kind }) => kind.startsWith('quorum')),
    warnings: () => received.flatMap(({ alerts }) => alerts.map(({ output }) => output)).join('\n'),
    /** Returns the index of the first entry. */
    async writePoison(...terms: number[]) {
      const writes = terms.map((term) => leader.consensus.raftNode.propose(poison(term)).catch(() => {}));
      await until(cluster, Promise.all(writes));
      await cluster.settle(5_000);
      return leader.consensus.raftNode.status().lastIndex - terms.length + 1;
    },
    async repair(servers: readonly TestServer[], index: number) {
      for (const server of servers) await skip(server, index);
      for (const server of servers) await restart(server);
      await restartLoop(6);
    },
  };
}

/** The servers run, have the same state, and have nothing of the skipped writes. */
function expectRepaired(servers: readonly TestServer[], ...indexes: number[]): void {
  for (const server of servers) {
    expect(server.halted, server.name).toBeNull();
    expect(server.raft?.leader).toBeTruthy();
    const { state } = server.consensus.fsm;
    expect(viewState(state)).toEqual(viewState(servers[0]!.consensus.fsm.state));
    expect(state.electedTerm).toBeLessThan(1_000);
    expect(state.events.gaps).toHaveLength(indexes.length);
    const skips = server.events.filter(({ Kind }) => Kind === 'raft.entry_skipped');
    expect([...new Set(skips.map(({ Evidence }) => (Evidence as { Index: number }).Index))]).toEqual(indexes);
  }
}

test('restarting servers send one alarm each, also to a receiver that was down, and its end after the skip', async () => {
  const { cluster, leader, receiver, writePoison, restartLoop, repair, alarms } = await start();
  receiver.isDown = true;
  const index = await writePoison(1_000);
  expect((leader.halted as EntryFailure).entry.index).toBe(index);
  receiver.isDown = false;
  await restartLoop(14);
  const lost = alarms().filter(({ text }) => text.includes(`skip-entry ${index} --data-dir /data`));
  expect(lost.map(({ note }) => note).sort()).toEqual(['s1', 's2', 's3']);
  expect(new Set(lost.map(({ key }) => key)).size).toBe(1);
  expect(alarms()).toEqual(lost);
  await repair(cluster.servers, index);
  expectRepaired(cluster.servers, index);
  expect(alarms().slice(3)).toMatchObject(
    Array(3).fill({ kind: 'quorum_back', incident: lost[0]!.incident }),
  );
});

test('a server that has stopped at an entry answers as one that has no state', async () => {
  const { cluster, leader, writePoison } = await start();
  const status = () => until(cluster, leader.rpc.call('status', {}));
  expect((await status()).applied).toBeGreaterThan(0);
  await writePoison(1_000);
  expect(await status()).toMatchObject({ role: 'none', applied: 0 });
});

test('only the entry at which the server has stopped can be skipped', async () => {
  const { leader, followers, writePoison, skip } = await start();
  await expect(skip(followers[0], 3)).rejects.toThrow('has not stopped at an entry');
  const index = await writePoison(1_000);
  await expect(skip(leader, index + 1)).rejects.toThrow(`stopped at entry ${index}, not ${index + 1}`);
  await skip(leader, index);
  await skip(leader, index);
});

test('a server that was down and a new server skip the entry without the command', async () => {
  const { cluster, leader, followers, writePoison, restartLoop, restart, repair } = await start();
  followers[1].crash();
  const index = await writePoison(1_000);
  await restartLoop(3);
  // The second server stays down, so the first needs the vote of the server that has never seen the entry.
  followers[0].crash();
  await repair([leader], index);
  await restart(followers[1]);
  await restart(cluster.add());
  await restartLoop(8);
  expectRepaired([leader, followers[1], cluster.servers[3]!], index);
});

test('a second entry that throws needs a second skip, and a repeated write is refused', async () => {
  const { cluster, writePoison, restart, restartLoop, skip, repair, alarms, leader } = await start();
  const index = await writePoison(1_000, 1_001);
  await restartLoop(4);
  await repair(cluster.servers, index);
  expect(alarms().at(-1)?.text).toContain(`skip-entry ${index + 1} `);
  // Two servers can stop at the second entry before the third server learns that the entry is committed.
  const stopped = cluster.servers.filter((server) => server.halted !== null);
  const waiting = cluster.servers.filter((server) => server.halted === null);
  for (const server of waiting) {
    await expect(skip(server, index + 1)).rejects.toThrow(
      'this server has not stopped at an entry. Start it',
    );
    await restart(server);
  }
  await repair(stopped, index + 1);
  const { raftNode } = (await cluster.leader()).consensus;
  await expect(raftNode.propose(poison(1_000))).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  expectRepaired(cluster.servers, index, index + 1);
  // The recovery from a lost quorum replays the log too.
  leader.crash(false);
  const { lastIndex } = await leader.withFolder((folder) => inspectDisk(folder, leader.disk));
  expect(lastIndex).toBeGreaterThan(index + 1);
});

test('a server that has applied the entry is kept out of the cluster and reported, also after a restart', async () => {
  const { cluster, leader, followers, immune, writePoison, restartLoop, restart, repair, warnings } =
    await start();
  immune.add(leader);
  const index = await writePoison(1_000);
  await restartLoop(2);
  await repair(followers, index);
  await cluster.settle(100_000);
  expectRepaired(followers, index);
  expect(leader.raft?.leader).toBeNull();
  expect(warnings()).toContain(`it has applied Raft log entry ${index}, which the leader has skipped`);
  // The bug makes it stop at the entry now, and the events of that entry are on its disk.
  immune.clear();
  await restart(leader);
  await cluster.settle(5_000);
  await expect(repair([leader], index)).rejects.toThrow('has applied it before');
});

test('a server that is killed before it has written its events still knows that it has applied the entry', async () => {
  const { cluster, leader, immune, restart, skip } = await start();
  for (const server of cluster.servers) immune.add(server);
  const { raftNode, events } = leader.consensus;
  let term = 1_000;
  const write = (node: string) => raftNode.propose({ ...poison(term++), node });
  // The first event is written at once, and the others wait for the next batch.
  const writeAndKill = async () => {
    await write('first');
    const { index, offset } = await write('poison');
    await write('last');
    expect(events.flushedOffset).toBeLessThan(offset);
    leader.crash(false);
    return index;
  };
  const index = await until(cluster, writeAndKill());
  immune.delete(leader);
  await restart(leader);
  await cluster.settle(5_000);
  await expect(skip(leader, index)).rejects.toThrow('has applied it before');
});

test('a server that alone skips an entry which the others have applied is kept out and reported', async () => {
  const { cluster, leader, followers, immune, writePoison, repair, warnings, alarms } = await start();
  immune.add(leader).add(followers[0]);
  await writePoison(1_000);
  const { index } = (followers[1].halted as EntryFailure).entry;
  await repair([followers[1]], index);
  await cluster.settle(100_000);
  expect(leader.raft?.role).toBe('leader');
  expect(leader.consensus.fsm.state.events.gaps).toEqual([]);
  expect(followers[1].raft?.leader).toBeNull();
  expect(warnings()).toContain(`it has skipped Raft log entry ${index}, and the leader has not`);
  expect(alarms().map(({ kind }) => kind)).toEqual(['quorum_lost']);
});

test('a corrected version applies the entry, after which it cannot be skipped', async () => {
  const { cluster, leader, writePoison, restartLoop, skip, alarms } = await start();
  const index = await writePoison(1_000);
  vi.restoreAllMocks();
  await restartLoop(6);
  expect((await cluster.leader()).consensus.fsm.state.electedTerm).toBe(1_000);
  expect(alarms().at(-1)?.kind).toBe('quorum_back');
  await expect(skip(leader, index)).rejects.toThrow('has not stopped at an entry');
});

test('the outline of a command has its fields and none of their values', () => {
  const body = { kind: 'x', pin: 1234, value: new Uint8Array(2), checks: [{ meta: { kind: 'secret' } }] };
  expect(outlineOf(body)).toBe(
    '{kind: x, pin: number, value: bytes(2), checks: [{meta: {kind: string(6)}}]}',
  );
});
