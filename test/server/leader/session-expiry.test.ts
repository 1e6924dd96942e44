import { expect, test } from 'vitest';
import { TestCluster, until } from '../cluster.ts';
import { identityOf } from '../fsm-harness.ts';
import { operationOf, sessionOf } from '../state/fsm/kv/fixtures.ts';

/** A session with a TTL of 10 s, made through a follower. */
async function started() {
  const cluster = new TestCluster('session expiry');
  const leader = await cluster.grow(3, { storeBytesMax: 100_000 });
  const follower = cluster.servers.find((server) => server !== leader)!;
  await cluster.settle(2_000);
  const draft = sessionOf(identityOf(follower.name).node, { ttl: '10s', ttlMs: 10_000, nodeChecks: [] });
  const { id } = await until(cluster, follower.rpc.call('session.create', draft));
  const existsAfter = async (seconds: number) => {
    await cluster.settle(seconds * 1_000);
    return follower.consensus.fsm.state.sessions.has(id);
  };
  const renew = async () =>
    (await until(cluster, follower.rpc.call('session.renew', { id }))).session !== null;
  return { cluster, leader, follower, existsAfter, renew };
}

test('a session ends twice its TTL after its last renewal, which writes nothing', async () => {
  const { leader, existsAfter, renew } = await started();
  expect(await existsAfter(19)).toBe(true);
  const { index } = leader.consensus.fsm.state;
  expect([await renew(), await existsAfter(19.9), leader.consensus.fsm.state.index]).toEqual([
    true,
    true,
    index,
  ]);
  expect([await existsAfter(0.5), await renew()]).toEqual([false, false]);
});

test('a new leader gives a session its full time again', async () => {
  const { cluster, leader, existsAfter } = await started();
  await existsAfter(15);
  leader.crash();
  await cluster.leader();
  expect([await existsAfter(19.5), await existsAfter(1.5)]).toEqual([true, false]);
});

test('a lock delay of 1 ms does not last until the next run of the leader', async () => {
  const { cluster, leader } = await started();
  const draft = sessionOf(identityOf(leader.name).node, { lockDelayNs: 1e6, nodeChecks: [] });
  const acquired: boolean[] = [];
  for (let round = 0; round < 4; round++) {
    const { id } = await until(cluster, leader.rpc.call('session.create', draft));
    const operations = [operationOf('lock', 'k', { session: id })];
    acquired.push((await until(cluster, leader.rpc.call('kv.write', { operations }))).errors.length === 0);
    await until(cluster, leader.rpc.call('session.destroy', { id }));
  }
  expect(acquired).toEqual([true, true, true, true]);
});

test('the servers warn when the store has four fifths of its limit, until it is well below that', async () => {
  const { cluster, follower } = await started();
  const warningsAt = async (bytes: number) => {
    const operations = [operationOf('set', 'k', { value: 'x'.repeat(bytes) })];
    await until(cluster, follower.rpc.call('kv.write', { operations }));
    await cluster.settle(10_000);
    return [...follower.consensus.fsm.state.serverWarnings.values()].map(({ output }) => output);
  };
  const warning = [expect.stringContaining('of keys and values')];
  expect([
    await warningsAt(79_000),
    await warningsAt(81_000),
    await warningsAt(75_000),
    await warningsAt(60_000),
  ]).toEqual([[], warning, warning, []]);
});
