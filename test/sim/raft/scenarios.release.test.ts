/**
 * Scripted faults: lost leaders, crashes at each step of a write, partitions (docs/internals/raft.md, Splits
 * and crashes).
 */
import { expect, test } from 'vitest';
import { Scenario } from './scenario.ts';

/** Two election timeouts: an isolated leader steps down within this time. */
const stepDownMs = 4_000;
/** A server without a leader holds a request for this time. */
const holdMs = 7_000;

test.each([
  ['gets the missing entries', {}],
  ['gets a snapshot', { consensus: { tickMs: 100, trailingEntries: 0, snapshots: { entriesMax: 10 } } }],
])('a follower that returns after a crash %s', async (_, changes) => {
  const scenario = await Scenario.open('follower away', changes);
  const [away] = scenario.followers();
  away!.host.crash('all');
  for (let n = 1; n <= 30; n++) await scenario.writeAndWait(scenario.leader, `v${n}`);
  await scenario.converge();
  expect(away!.consensus!.fsm.state.catalog.check('ext-1', 'value')?.status).toBe('v30');
});

test('an isolated leader steps down and drops its uncommitted entries', async () => {
  const scenario = await Scenario.open('leader away');
  const { leader: old } = scenario;
  const term = old.consensus!.raftNode.softState.term;
  scenario.split([old], scenario.followers(old));
  const lost = scenario.write(old, 'lost');
  await scenario.until(() => scenario.hasEntry(old, 'lost'));
  await scenario.until(() => scenario.followers(old).some((server) => server.isLeader));
  expect(scenario.leader.consensus!.raftNode.softState.term).toBeGreaterThan(term);
  await scenario.writeAndWait(scenario.leader, 'kept');
  await scenario.until(() => !old.isLeader);
  expect(await scenario.waitFor(lost)).toEqual({ failed: 'OUTCOME_UNKNOWN' });
  await scenario.converge();
  expect(scenario.servers.map((server) => scenario.hasEntry(server, 'lost'))).toEqual(
    scenario.servers.map(() => false),
  );
  // The repeated write takes effect for the first time.
  expect(await scenario.writeAndWait(scenario.followers()[0]!, 'lost')).toMatchObject({
    offset: expect.any(Number),
  });
  expect([scenario.countOf('kept'), scenario.countOf('lost')]).toEqual([1, 1]);
});

test('the leader crashes before a write arrives: the repeated write takes effect once', async () => {
  const scenario = await Scenario.open('crash point 1');
  const { leader: old } = scenario;
  old.host.kill();
  expect(await scenario.writeAndWait(old, 'payment')).toEqual({ failed: 'CONNECTION_LOST' });
  await scenario.until(() => scenario.cluster.leader !== undefined);
  await scenario.writeAndWait(scenario.leader, 'payment');
  await scenario.converge();
  expect(scenario.countOf('payment')).toBe(1);
});

test('the leader crashes with a write on its own disk only: the repeated write takes effect once', async () => {
  const scenario = await Scenario.open('crash point 2');
  const { leader: old } = scenario;
  for (const follower of scenario.followers()) scenario.cut(old, follower);
  const first = scenario.write(old, 'payment');
  await scenario.until(() => scenario.hasEntry(old, 'payment'));
  old.host.crash('all');
  expect(await scenario.waitFor(first)).toMatchObject({
    failed: expect.stringMatching(/CONNECTION_LOST|TIMEOUT/),
  });
  await scenario.until(() => scenario.cluster.leader !== undefined);
  expect(scenario.countOf('payment')).toBe(0);
  await scenario.writeAndWait(scenario.leader, 'payment');
  await scenario.converge();
  expect(scenario.countOf('payment')).toBe(1);
});

test('the leader crashes with a write on one follower, which is elected: the write takes effect once', async () => {
  const scenario = await Scenario.open('crash point 3, saved');
  const { leader: old } = scenario;
  const [holder, ...others] = scenario.followers();
  for (const other of others) scenario.cut(old, other);
  void scenario.write(old, 'payment');
  await scenario.until(() => scenario.hasEntry(holder!, 'payment'));
  old.host.crash('all');
  scenario.heal();
  // The other followers cannot reach each other, so only the one with the write can be elected.
  scenario.split(...others.map((other) => [other]));
  await scenario.until(() => scenario.cluster.leader === holder);
  await scenario.until(() => scenario.countOf('payment') === 1);
  expect(await scenario.writeAndWait(others[0]!, 'payment')).toMatchObject({ index: expect.any(Number) });
  await scenario.converge();
  expect(scenario.countOf('payment')).toBe(1);
});

test('the leader crashes with a write on one follower, and another is elected: the write is dropped', async () => {
  const scenario = await Scenario.open('crash point 3, cut');
  const { leader: old } = scenario;
  const [holder, ...others] = scenario.followers();
  for (const other of others) scenario.cut(old, other);
  void scenario.write(old, 'payment');
  await scenario.until(() => scenario.hasEntry(holder!, 'payment'));
  old.host.crash('all');
  scenario.split([holder!], others);
  await scenario.until(() => others.some((other) => other.isLeader));
  await scenario.writeAndWait(scenario.leader, 'y');
  await scenario.converge();
  expect(scenario.servers.map((server) => scenario.hasEntry(server, 'payment'))).toEqual(
    scenario.servers.map(() => false),
  );
  await scenario.writeAndWait(scenario.leader, 'payment');
  expect([scenario.countOf('payment'), scenario.countOf('y')]).toEqual([1, 1]);
});

test('the leader crashes with a write on a majority: the next leader commits it, and a repetition gets the first answer', async () => {
  const scenario = await Scenario.open('crash point 4');
  const { leader: old } = scenario;
  const followers = scenario.followers();
  // The leader receives no acknowledgements.
  for (const follower of followers) scenario.cut(follower, old);
  const first = scenario.write(old, 'payment');
  await scenario.until(() => followers.every((follower) => scenario.hasEntry(follower, 'payment')));
  expect(scenario.countOf('payment')).toBe(0);
  old.host.crash('all');
  await scenario.until(() => scenario.countOf('payment') === 1);
  const again = await scenario.writeAndWait(scenario.leader, 'payment');
  expect(again).toMatchObject({ offset: scenario.offsetOf('payment') });
  const running = scenario.followers().find(({ host }) => host.up)!;
  expect(await scenario.writeAndWait(running, 'payment')).toEqual(again);
  expect(await scenario.waitFor(first)).toMatchObject({ failed: expect.any(String) });
  await scenario.converge();
  expect(scenario.countOf('payment')).toBe(1);
});

test.each([3, 2])(
  'two data centres are partitioned, with the leader among %i of 5 servers',
  async (withLeader) => {
    const scenario = await Scenario.open(`data centres ${withLeader}`);
    const { leader: old } = scenario;
    const term = old.consensus!.raftNode.softState.term;
    const leaderSide = [old, ...scenario.followers().slice(0, withLeader - 1)];
    const otherSide = scenario.servers.filter((server) => !leaderSide.includes(server));
    const [large, small] = withLeader === 3 ? [leaderSide, otherSide] : [otherSide, leaderSide];
    scenario.split(leaderSide, otherSide);
    const tail = withLeader === 2 ? scenario.write(old, 'stray') : null;
    await scenario.until(
      () => large.some((server) => server.isLeader) && !small.some((server) => server.isLeader),
    );
    const leader = scenario.leader;
    expect(large).toContain(leader);
    expect(leader === old).toBe(withLeader === 3);
    expect(await scenario.writeAndWait(leader, 'large')).toMatchObject({ index: expect.any(Number) });
    // The smaller side rejects writes and consistent reads within a bounded time, and answers stale reads.
    const fromMs = scenario.cluster.clock.nowMs();
    expect(await scenario.writeAndWait(small[0]!, 'small')).toEqual({
      failed: withLeader === 3 ? 'OUTCOME_UNKNOWN' : expect.any(String),
    });
    expect(await scenario.writeAndWait(small[0]!, 'small')).toEqual({ failed: 'NO_LEADER' });
    expect(await scenario.read(small[0]!, 'consistent')).toBe('NO_LEADER');
    expect(scenario.cluster.clock.nowMs() - fromMs).toBeLessThan(3 * holdMs + 1_000);
    expect(await scenario.read(small[0]!, 'stale')).toBe(null);
    expect(await scenario.read(leader, 'consistent')).toBe('large');
    if (tail !== null) expect(await scenario.waitFor(tail)).toMatchObject({ failed: 'OUTCOME_UNKNOWN' });
    await scenario.converge();
    expect(scenario.leader).toBe(leader);
    if (withLeader === 3) expect(leader.consensus!.raftNode.softState.term).toBe(term);
    expect(scenario.servers.some((server) => scenario.hasEntry(server, 'stray'))).toBe(false);
    expect([scenario.countOf('large'), scenario.countOf('stray')]).toEqual([1, 0]);
    // TCP may deliver the forwarded write after the partition, and only the old leader can then commit it.
    expect(scenario.countOf('small')).toBeLessThanOrEqual(withLeader === 3 ? 1 : 0);
  },
);

test('without a majority no server is elected; after the partition one is', async () => {
  const scenario = await Scenario.open('no majority');
  const { leader: old } = scenario;
  const [a, b, c, d] = scenario.followers();
  old.host.crash('all');
  scenario.split([a!, b!], [c!, d!]);
  await scenario.advance(10_000);
  expect(scenario.cluster.leader).toBeUndefined();
  scenario.heal();
  expect(await scenario.until(() => scenario.cluster.leader !== undefined)).toBeLessThan(stepDownMs);
  await scenario.converge();
});

test('an isolated leader rejects consistent reads', async () => {
  const scenario = await Scenario.open('isolated leader');
  const { leader: old } = scenario;
  await scenario.writeAndWait(old, 'before');
  scenario.split([old], scenario.followers(old));
  await scenario.until(() => scenario.followers(old).some((server) => server.isLeader));
  const next = scenario.followers(old).find((server) => server.isLeader)!;
  await scenario.writeAndWait(next, 'after');
  expect(await scenario.read(old, 'consistent')).toBe('NO_LEADER');
  expect(await scenario.read(next, 'consistent')).toBe('after');
  await scenario.converge();
});
