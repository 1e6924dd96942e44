/**
 * The periods without a leader, which the uptime history and the late reports of agents depend on, match the
 * true outages.
 */
import { describe, expect, test } from 'vitest';
import { TestCluster, type TestServer, until } from './cluster.ts';

/** Advances the time in steps that are shorter than the transit of a message. */
async function settleUntil(cluster: TestCluster, isDone: () => boolean): Promise<void> {
  for (let step = 0; !isDone(); step++) {
    if (step === 200_000) throw new Error('the condition was not met within 50 s');
    await cluster.settle(0.25);
  }
}

/**
 * Starts the servers, and returns their leader in the moment of its election, before it has replicated
 * anything.
 */
async function startUntilElected(cluster: TestCluster, servers: readonly TestServer[]): Promise<TestServer> {
  for (const server of servers) await server.start();
  cluster.updateGossip();
  const findLeader = () => servers.find(({ raft }) => raft?.role === 'leader');
  await settleUntil(cluster, () => findLeader() !== undefined);
  return findLeader()!;
}

/** Returns for each of the times whether the leader's state has it in a period without a leader. */
async function areLeaderless(cluster: TestCluster, ...wallTimesMs: number[]): Promise<boolean[]> {
  cluster.updateGossip();
  await cluster.settle(10_000);
  const { leaderless } = (await cluster.leader()).consensus.fsm.state;
  return wallTimesMs.map((wallMs) => leaderless.some(([from, to]) => from <= wallMs && wallMs <= to));
}

/**
 * Returns a cluster whose three servers have been down for 10 minutes, and two times near the ends of that
 * outage.
 */
async function afterOutage(seed: number) {
  const cluster = new TestCluster(`k${seed}`);
  await cluster.grow(3);
  await cluster.settle(3_000);
  const stoppedWallMs = cluster.clock.wallMs();
  for (const server of cluster.servers) server.crash(false);
  await cluster.settle(600_000);
  return { cluster, outage: [stoppedWallMs + 1_000, stoppedWallMs + 600_000] };
}

describe.each([0, 1, 6, 7])('when the first leader dies before it logs its election (seed %i)', (seed) => {
  test('the next leader records the whole outage', async () => {
    const { cluster, outage } = await afterOutage(seed);
    const first = await startUntilElected(cluster, cluster.servers);
    const { lastIndex } = first.raft!;
    const others = cluster.servers.filter((server) => server !== first);
    await settleUntil(cluster, () => others.some(({ raft }) => raft!.lastIndex > lastIndex));
    first.crash(false);
    expect(await areLeaderless(cluster, ...outage)).toEqual([true, true]);
  });

  test('its follower records the whole outage, even after a restart', async () => {
    const { cluster, outage } = await afterOutage(seed);
    const [third, ...two] = cluster.servers;
    const first = await startUntilElected(cluster, two);
    const follower = two.find((server) => server !== first)!;
    await settleUntil(cluster, () => follower.raft!.leader !== null);
    first.crash(false);
    await cluster.settle(5_000);
    await follower.stop();
    await follower.start();
    await third!.start();
    expect(await areLeaderless(cluster, ...outage)).toEqual([true, true]);
  });

  test('a server that has caught up with a snapshot does not count its own down time', async () => {
    const cluster = new TestCluster(`k${seed}`);
    const leader = await cluster.grow(3, { consensus: { segmentBytes: 4096, trailingEntries: 0 } });
    await cluster.settle(3_000);
    const [late, other] = cluster.servers.filter((server) => server !== leader) as [TestServer, TestServer];
    late.crash(false);
    cluster.updateGossip();
    await cluster.settle(600_000);
    const { raftNode, snapshotter, snapshots } = leader.consensus;
    for (let n = 0; n < 200; n++)
      await until(cluster, raftNode.propose({ kind: 'server.ban', id: `other-${n}`, banned: false }));
    await cluster.settle(500);
    void snapshotter.take();
    await cluster.settle(1_000);
    const { index } = snapshots.newest!.header.meta;
    const stoppedWallMs = cluster.clock.wallMs();
    for (const server of [other, leader]) server.crash(false);
    await cluster.settle(20_000);
    await startUntilElected(cluster, [leader, late]);
    await settleUntil(cluster, () => late.raft!.lastIndex > index);
    leader.crash(false);
    await other.start();
    expect(await areLeaderless(cluster, stoppedWallMs - 300_000, stoppedWallMs + 10_000)).toEqual([
      false,
      true,
    ]);
  });
});

test.each([1, 2])(
  'when the clock is corrected after %i starts a day ahead, the first stop has its true length',
  async (starts) => {
    const cluster = new TestCluster('a day ahead');
    const server = await cluster.grow(1);
    await cluster.settle(15_000);
    const stoppedWallMs = cluster.clock.wallMs();
    for (let start = 0; start < starts; start++) {
      server.crash(false);
      await cluster.settle(10_000);
      server.wallOffsetMs = 86_400_000;
      await startUntilElected(cluster, [server]);
      await cluster.settle(300_000);
    }
    server.wallOffsetMs = 0;
    const times = [-3_600_000, 5_000, 100_000].map((ms) => stoppedWallMs + ms);
    expect(await areLeaderless(cluster, ...times)).toEqual([false, true, false]);
  },
);

test('a correction of the clock is matched with the wrong start, and not with a longer outage after it', async () => {
  const cluster = new TestCluster('an hour ahead');
  const server = await cluster.grow(1);
  await cluster.settle(15_000);
  const stoppedWallMs = cluster.clock.wallMs();
  for (const downMs of [10_000, 90 * 60_000]) {
    server.crash(false);
    await cluster.settle(downMs);
    server.wallOffsetMs = 3_600_000;
    await startUntilElected(cluster, [server]);
    await cluster.settle(60_000);
  }
  server.wallOffsetMs = 0;
  const times = [5_000, 40_000, 30 * 60_000, 90 * 60_000].map((ms) => stoppedWallMs + ms);
  expect(await areLeaderless(cluster, ...times)).toEqual([true, false, true, true]);
});

test('a correction of the clock is matched with the wrong start, and not with a longer outage before it', async () => {
  const cluster = new TestCluster('an hour ahead');
  const server = await cluster.grow(1);
  await cluster.settle(15_000);
  const stoppedWallMs = cluster.clock.wallMs();
  for (const [downMs, wallOffsetMs] of [
    [8 * 3_600_000, 0],
    [10_000, 3_600_000],
  ] as const) {
    server.crash(false);
    await cluster.settle(downMs);
    server.wallOffsetMs = wallOffsetMs;
    await startUntilElected(cluster, [server]);
    await cluster.settle(60_000);
  }
  server.wallOffsetMs = 0;
  const times = [-60_000, 8 * 3_600_000 - 60_000].map((ms) => stoppedWallMs + ms);
  expect(await areLeaderless(cluster, ...times)).toEqual([false, true]);
});

/** Makes the next leader try to transfer its leadership to the stopped server, right after its election. */
function transferAfterElection(cluster: TestCluster, stopped: TestServer): void {
  for (const { consensus } of cluster.servers.filter((server) => server !== stopped)) {
    let hasTried = false;
    consensus.raftNode.onSoftState(({ role }) => {
      if (role !== 'leader' || hasTried) return;
      hasTried = true;
      queueMicrotask(() => consensus.raftNode.transferLeadership(stopped.id));
    });
  }
}

test('a leader that has just restarted skips indexes even if it first tries in vain to transfer its leadership', async () => {
  const cluster = new TestCluster('x');
  await cluster.grow(3);
  await cluster.settle(15_000);
  const indexOffset = async () => (await cluster.leader()).consensus.fsm.state.indexOffset;
  const before = await indexOffset();
  const [stopped, ...others] = cluster.servers;
  for (const server of cluster.servers) server.crash(false);
  for (const server of others) await server.start();
  transferAfterElection(cluster, stopped!);
  cluster.updateGossip();
  await cluster.settle(10_000);
  expect(await indexOffset()).toBeGreaterThan(before);
});

test('a new leader logs its election even if it first tries in vain to transfer its leadership', async () => {
  const cluster = new TestCluster('x');
  const old = await cluster.grow(3);
  await cluster.settle(15_000);
  transferAfterElection(cluster, old);
  old.crash(false);
  cluster.updateGossip();
  await cluster.settle(10_000);
  const leader = await cluster.leader();
  expect(leader.events.findLast(({ Kind }) => Kind === 'leader.elected')?.Evidence).toMatchObject({
    Term: leader.raft!.term,
  });
});

test.each([1, 2, 4])(
  'a step of the clocks during an election with a failed transfer does not count as time without a leader (seed %i)',
  async (seed) => {
    const cluster = new TestCluster(`x${seed}`);
    const old = await cluster.grow(3);
    await cluster.settle(15_000);
    transferAfterElection(cluster, old);
    old.crash(false);
    cluster.updateGossip();
    for (const server of cluster.servers) server.wallOffsetMs = 3_600_000;
    await cluster.settle(20_000);
    const { leaderless, clock } = (await cluster.leader()).consensus.fsm.state;
    expect(clock.steps).toBe(1);
    expect(Math.max(0, ...leaderless.map(([from, to]) => to - from))).toBeLessThan(20_000);
  },
);
