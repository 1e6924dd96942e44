import { expect, test } from 'vitest';
import { TestCluster, type TestServer, until } from '../../../cluster.ts';

const noServer = { id: '', address: '' };

async function three(seed: string): Promise<[TestCluster, TestServer, TestServer, TestServer]> {
  const cluster = new TestCluster(seed);
  const leader = await cluster.grow(3);
  const [first, second] = cluster.servers.filter((server) => server !== leader) as [TestServer, TestServer];
  return [cluster, leader, first, second];
}

test('every server lists the same servers', async () => {
  const [cluster, leader, first, second] = await three('list');
  await cluster.settle(1_000);
  const { servers } = await until(cluster, first.rpc.call('server.list', { stale: false }));
  expect(servers.map((server) => server.node).sort()).toEqual(['s1', 's2', 's3']);
  expect(servers.filter((server) => server.leader).map((server) => server.id)).toEqual([leader.id]);
  expect(servers.every((server) => server.voter && server.address.endsWith(':8300'))).toBe(true);
  leader.crash();
  second.crash();
  await cluster.settle(3_000);
  const failing = until(cluster, first.rpc.call('server.list', { stale: false }));
  await expect(failing).rejects.toMatchObject({ code: 'NO_LEADER' });
  const stale = await until(cluster, first.rpc.call('server.list', { stale: true }));
  expect(stale.servers).toHaveLength(3);
  expect(stale.servers.some((server) => server.leader)).toBe(false);
  // Nothing can be recorded without a leader, so the states of the servers must come from gossip.
  cluster.updateGossip();
  const known = await until(cluster, first.rpc.call('server.list', { stale: true }));
  expect(Object.fromEntries(known.servers.map(({ id, problem }) => [id, problem]))).toEqual({
    [leader.id]: 'failed',
    [first.id]: undefined,
    [second.id]: 'failed',
  });
});

test('a server can be removed by address, unless the quorum would be lost', async () => {
  const [cluster, leader, first, second] = await three('remove');
  second.crash();
  cluster.updateGossip();
  await cluster.settle(2_000);
  const health = await until(cluster, first.rpc.call('server.health', {}));
  expect(health.failureTolerance).toBe(0);
  expect(health.servers.find((server) => server.id === second.id)).toMatchObject({
    healthy: false,
    state: 'failed',
  });
  const risky = until(cluster, first.rpc.call('server.remove', { ...noServer, id: first.id }));
  await expect(risky).rejects.toMatchObject({ code: 'QUORUM' });
  const unknown = until(cluster, first.rpc.call('server.remove', { ...noServer, address: '10.9.9.9:8300' }));
  await expect(unknown).rejects.toMatchObject({
    message: 'address "10.9.9.9:8300" was not found in the Raft configuration',
  });
  await until(cluster, first.rpc.call('server.remove', { ...noServer, address: `${second.name}:8300` }));
  expect(leader.raft!.membership.voters).toEqual([leader.id, first.id].sort());
});

test('an operator can promote a learner that has caught up', async () => {
  const [cluster, leader, first] = await three('promote');
  const late = cluster.add();
  await late.start();
  cluster.updateGossip();
  await cluster.settle(3_000);
  expect(leader.raft!.membership.learners).toEqual([late.id]);
  await until(cluster, first.rpc.call('server.promote', { ...noServer, id: late.id }));
  expect(leader.raft!.membership.voters).toContain(late.id);
  const silent = cluster.add();
  await silent.start();
  cluster.updateGossip();
  await cluster.settle(3_000);
  silent.crash();
  await cluster.settle(2_000);
  const promoting = until(cluster, first.rpc.call('server.promote', { ...noServer, id: silent.id }));
  await expect(promoting).rejects.toMatchObject({ code: 'BUSY' });
});

test('a removed server stays removed until it is promoted', async () => {
  const [cluster, leader, first, second] = await three('banned');
  await cluster.settle(2_000);
  await until(cluster, first.rpc.call('server.remove', { ...noServer, id: second.id }));
  const again = until(cluster, first.rpc.call('server.remove', { ...noServer, id: second.id }));
  await expect(again).rejects.toMatchObject({ code: 'NOT_FOUND' });
  await cluster.settle(30_000);
  const removed = { voters: [leader.id, first.id].sort(), learners: [] };
  expect(leader.raft!.membership).toMatchObject(removed);
  leader.crash();
  await leader.start();
  cluster.updateGossip();
  const next = await cluster.leader();
  await cluster.settle(10_000);
  expect(next.raft!.membership).toMatchObject(removed);
  const admitted = until(cluster, first.rpc.call('server.promote', { ...noServer, id: second.id }));
  await expect(admitted).rejects.toMatchObject({
    code: 'BUSY',
    message: expect.stringContaining('is allowed to rejoin'),
  });
  await cluster.settle(30_000);
  expect((await cluster.leader()).raft!.membership.voters).toContain(second.id);
});

test('a rejected removal does not ban the server', async () => {
  const [cluster, leader, first, second] = await three('refused');
  await cluster.settle(2_000);
  second.crash();
  cluster.updateGossip();
  await cluster.settle(2_000);
  const risky = until(cluster, first.rpc.call('server.remove', { ...noServer, id: first.id }));
  await expect(risky).rejects.toMatchObject({ code: 'QUORUM' });
  expect(leader.consensus.fsm.state.bannedServers.size).toBe(0);
});

test('the autopilot configuration is the same on all servers and applies to new ones', async () => {
  const [cluster, leader, first, second] = await three('configure');
  const { createIndex, modifyIndex, ...defaults } = await until(
    cluster,
    first.rpc.call('autopilot.config', {}),
  );
  expect([createIndex, modifyIndex]).toEqual([0, 0]);
  const config = { ...defaults, serverStabilizationTimeMs: 60_000 };
  await until(cluster, first.rpc.call('autopilot.configure', { config, ifIndex: 0 }));
  const late = until(cluster, first.rpc.call('autopilot.configure', { config: defaults, ifIndex: 0 }));
  await expect(late).rejects.toMatchObject({ code: 'INDEX_CHANGED' });
  expect(await until(cluster, second.rpc.call('autopilot.config', {}))).toMatchObject(config);

  const learner = cluster.add();
  await learner.start();
  cluster.updateGossip();
  await cluster.settle(30_000);
  expect(leader.raft!.membership.learners).toEqual([learner.id]);
  await cluster.settle(40_000);
  expect(leader.raft!.membership.voters).toContain(learner.id);
});

test('the health of a server says since when it is healthy or not', async () => {
  const [cluster, , first, second] = await three('stable since');
  await cluster.settle(5_000);
  const crashedMs = cluster.clock.wallMs();
  second.crash();
  await cluster.settle(5_000);
  const { servers } = await until(cluster, first.rpc.call('server.health', {}));
  const since = (id: string) => servers.find((server) => server.id === id)!.stableSinceWallMs;
  expect(since(first.id)).toBeLessThan(crashedMs);
  expect(since(second.id)).toBeGreaterThan(crashedMs);
});
