import { expect, test } from 'vitest';
import { TestCluster, type TestServer, until } from '../cluster.ts';

/** Starts another server and adds it to gossip. */
async function addServer(cluster: TestCluster, expected = 3): Promise<TestServer> {
  const server = cluster.add({ expect: expected });
  await server.start();
  cluster.updateGossip();
  return server;
}

function leave(cluster: TestCluster, who: TestServer, at: TestServer = who) {
  return until(cluster, at.rpc.call('server.leave', { nodeId: who.id }));
}

/** Writes some entries, crashes the server and corrupts a sector in the middle of its Raft log. */
async function damage(cluster: TestCluster, server: TestServer): Promise<void> {
  const host = { id: '', address: '10.1.0.1', datacenter: 'dc1', taggedAddresses: null, meta: null };
  for (let i = 0; i < 20; i++) {
    const node = { name: `db-${i}`, ...host, skipUpdate: false };
    const body = { kind: 'catalog.register' as const, v: 1 as const, node, service: null, checks: [] };
    await until(cluster, server.rpc.call('catalog.write', { body, idempotencyKey: null }));
  }
  server.crash();
  const path = server.disk.paths().find((each) => each.includes('/raft/') && each.endsWith('.log'))!;
  server.disk.overwrite(path, 2_000, new Uint8Array(64).fill(0xa5));
}

test('a new server becomes a learner, and a voter after 10 healthy seconds', async () => {
  const cluster = new TestCluster('late');
  const leader = await cluster.grow(3);
  const late = await addServer(cluster);
  await cluster.settle(4_000);
  expect(late.server.clusterId).toBe(leader.server.clusterId);
  expect(leader.raft!.membership.learners).toEqual([late.id]);
  expect(late.consensus.fsm.state.index).toBe(leader.consensus.fsm.state.index);
  await cluster.settle(12_000);
  expect(leader.raft!.membership).toMatchObject({ learners: [], outgoing: null });
  expect(leader.raft!.membership.voters).toContain(late.id);
  const kinds = late.events.filter((event) => event.Kind.startsWith('server.'));
  expect(kinds.map((event) => event.Kind)).toEqual(['server.added']);
});

test('a learner that goes silent just before its promotion stays a learner', async () => {
  const cluster = new TestCluster('silent');
  const leader = await cluster.grow(3);
  const late = await addServer(cluster);
  await cluster.settle(5_000);
  const { servers } = await until(cluster, leader.rpc.call('server.health', {}));
  const { stableSinceWallMs } = servers.find(({ id }) => id === late.id)!;
  await cluster.settle(stableSinceWallMs + 9_900 - cluster.clock.wallMs());
  late.crash();
  await cluster.settle(5_000);
  expect(leader.raft!.membership.learners).toEqual([late.id]);
});

test('an operator cannot promote a learner that has just gone silent', async () => {
  const cluster = new TestCluster('silent');
  const leader = await cluster.grow(3);
  const late = await addServer(cluster);
  await cluster.settle(5_000);
  late.crash();
  const promoted = until(cluster, leader.rpc.call('server.promote', { id: late.id, address: '' }));
  await expect(promoted).rejects.toMatchObject({ code: 'BUSY' });
});

test('a server with a copied data directory does not vote while the original runs', async () => {
  const cluster = new TestCluster('copy');
  const leader = await cluster.grow(3);
  const original = cluster.servers.find((server) => server !== leader)!;
  const copy = await addServer(cluster);
  const tellAll = () => {
    cluster.updateGossip();
    const member = copy.member();
    for (const each of cluster.servers)
      if (each.isUp) each.gossip.setMember(copy.name, { ...member, copyOf: original.id });
  };
  tellAll();
  await cluster.settle(30_000);
  expect(leader.raft!.membership).toMatchObject({ learners: [copy.id] });
  original.crash();
  tellAll();
  await cluster.settle(75_000);
  expect(leader.raft!.membership.voters).toContain(copy.id);
  expect(leader.raft!.membership.voters).not.toContain(original.id);
});

test('a new server replaces a voter that has been dead for a minute', async () => {
  const cluster = new TestCluster('replace');
  const leader = await cluster.grow(3);
  const dead = cluster.servers.find((server) => server !== leader)!;
  dead.crash();
  cluster.updateGossip();
  await cluster.settle(61_000);
  expect(leader.raft!.membership.voters).toContain(dead.id);
  const late = await addServer(cluster);
  await cluster.settle(20_000);
  const { voters } = leader.raft!.membership;
  expect(voters).toHaveLength(3);
  expect(voters).toContain(late.id);
  expect(voters).not.toContain(dead.id);
});

test('a restarted voter stays a voter', async () => {
  const cluster = new TestCluster('restart');
  const leader = await cluster.grow(3);
  const other = cluster.servers.find((server) => server !== leader)!;
  await addServer(cluster);
  other.crash();
  cluster.updateGossip();
  await cluster.settle(20_000);
  await other.start();
  cluster.updateGossip();
  await cluster.settle(5_000);
  expect(leader.raft!.membership.voters).toHaveLength(4);
  expect(other.raft!.leader).toBe(leader.id);
});

test('a voter that restarts with another node name stays the same voter', async () => {
  const cluster = new TestCluster('renamed');
  const leader = await cluster.grow(3);
  const renamed = cluster.servers.find((server) => server !== leader)!;
  for (const { gossip } of cluster.servers) {
    gossip.setMember(renamed.name, { state: 'failed' });
    gossip.setMember('another name', renamed.member());
  }
  await cluster.settle(61_000);
  const { servers } = await until(cluster, leader.rpc.call('server.health', {}));
  expect(servers.map(({ state }) => state)).toEqual(['alive', 'alive', 'alive']);
  const late = cluster.add();
  await late.start();
  for (const { gossip } of cluster.servers) gossip.setMember(late.name, late.member());
  for (const other of cluster.servers) late.gossip.setMember(other.name, other.member());
  await cluster.settle(20_000);
  const { voters } = leader.raft!.membership;
  expect([...voters].sort()).toEqual(cluster.servers.map(({ id }) => id).sort());
});

test('a server can be removed, also while it is the leader', async () => {
  const cluster = new TestCluster('leave');
  const leader = await cluster.grow(3);
  const others = cluster.servers.filter((server) => server !== leader);
  await until(cluster, leader.server.leave());
  const next = await cluster.leader(others);
  expect(next.raft!.membership.voters).toEqual(others.map((server) => server.id).sort());
  await cluster.settle(2_000);
  expect(next.events.at(-1)).toMatchObject({ Kind: 'leader.elected' });
  expect(next.events.map((event) => event.Kind)).toContain('server.removed');
});

test('a learner that has been gone for a minute is removed', async () => {
  const cluster = new TestCluster('learner');
  const leader = await cluster.grow(3);
  const late = await addServer(cluster);
  await cluster.settle(3_000);
  late.crash();
  cluster.updateGossip();
  await cluster.settle(30_000);
  expect(leader.raft!.membership.learners).toEqual([late.id]);
  await cluster.settle(40_000);
  expect(leader.raft!.membership.learners).toEqual([]);
});

test('a change completes although the next one begins directly after it', async () => {
  const cluster = new TestCluster('one after the other');
  const leader = await cluster.grow(3);
  const { raftNode } = leader.consensus;
  const { voters, learners } = raftNode.status().membership;
  const removed = cluster.servers.find((server) => server !== leader)!;
  const left = leave(cluster, removed, leader);
  const isThrough = () => {
    const { membership } = raftNode.status();
    return membership.outgoing === null && !membership.voters.includes(removed.id);
  };
  for (let ms = 0; !isThrough() && ms < 5_000; ms++) await cluster.settle(1);
  expect(raftNode.changeMembership({ voters, learners, addresses: {} })).toMatchObject({
    index: expect.any(Number),
  });
  await left;
  expect(raftNode.status().membership.voters).toContain(removed.id);
});

test('removing a server is rejected when the quorum would be lost', async () => {
  const cluster = new TestCluster('quorum');
  const leader = await cluster.grow(3);
  const [first, second] = cluster.servers.filter((server) => server !== leader) as [TestServer, TestServer];
  first.crash();
  cluster.updateGossip();
  await cluster.settle(2_000);
  await expect(leave(cluster, second)).rejects.toMatchObject({
    code: 'QUORUM',
    message:
      'the cluster would lose its quorum: 1 of the 2 remaining voters would be healthy, and 2 are needed',
  });
  await expect(leave(cluster, leader)).rejects.toMatchObject({ code: 'QUORUM' });
  await leave(cluster, first, leader);
  expect(leader.raft!.membership.voters).toEqual([leader.id, second.id].sort());
});

test('the last voter and an unknown server cannot be removed', async () => {
  const cluster = new TestCluster('last');
  const alone = await cluster.grow(1);
  await expect(leave(cluster, alone)).rejects.toMatchObject({ code: 'QUORUM' });
  const unknown = until(cluster, alone.rpc.call('server.leave', { nodeId: 'nobody' }));
  await expect(unknown).rejects.toMatchObject({ code: 'NOT_FOUND' });
});

test('a server keeps its identity when its address changes', async () => {
  const cluster = new TestCluster('address');
  const leader = await cluster.grow(3);
  const moved = cluster.servers.find((server) => server !== leader)!;
  const rpc = { host: moved.name, port: 9300 };
  for (const server of cluster.servers) server.gossip.setMember(moved.name, { server: { rpc, expect: 3 } });
  await cluster.settle(3_000);
  expect(leader.raft!.membership.addresses[moved.id]).toBe(`${moved.name}:9300`);
  expect(leader.raft!.membership.voters).toHaveLength(3);
  expect(leader.consensus.fsm.state.catalog.service(moved.name, 'consul')?.port).toBe(9300);
});

test('an operator can choose the new leader', async () => {
  const cluster = new TestCluster('transfer');
  const leader = await cluster.grow(3);
  const target = cluster.servers.find((server) => server !== leader)!;
  await until(cluster, target.rpc.call('leader.transfer', { to: target.id }));
  await cluster.settle(500);
  expect(target.raft!.role).toBe('leader');
  const unknown = until(cluster, target.rpc.call('leader.transfer', { to: 'nobody' }));
  await expect(unknown).rejects.toMatchObject({ code: 'NOT_FOUND' });
});

test('a server with a corrupt log is removed, copies the log and votes again', async () => {
  const cluster = new TestCluster('damage');
  const leader = await cluster.grow(3);
  const damaged = cluster.servers.find((server) => server !== leader)!;
  await damage(cluster, damaged);
  await damaged.start();
  cluster.updateGossip();
  expect(damaged.consensus.isDamaged).toBe(true);
  await cluster.settle(5_000);
  expect(leader.raft!.membership.voters).not.toContain(damaged.id);
  expect(damaged.consensus.isDamaged).toBe(false);
  await cluster.settle(15_000);
  expect(leader.raft!.membership.voters).toContain(damaged.id);
  expect(damaged.consensus.fsm.state.index).toBe(leader.consensus.fsm.state.index);
  expect(damaged.halted).toBeNull();
});

test('a server with a corrupt log is kept when the quorum is at risk', async () => {
  const cluster = new TestCluster('damage and loss');
  const leader = await cluster.grow(3);
  const [damaged, dead] = cluster.servers.filter((server) => server !== leader) as [TestServer, TestServer];
  await damage(cluster, damaged);
  dead.crash();
  await damaged.start();
  cluster.updateGossip();
  await cluster.settle(20_000);
  expect(damaged.consensus.isDamaged).toBe(true);
  expect(damaged.raft!.leader).toBeNull();
  await dead.start();
  cluster.updateGossip();
  await cluster.settle(20_000);
  expect(damaged.consensus.isDamaged).toBe(false);
  expect((await cluster.leader()).raft!.membership.voters).toContain(damaged.id);
});

test('a server that was removed does not return with the next change', async () => {
  const cluster = new TestCluster('stale');
  const leader = await cluster.grow(3);
  const leaving = cluster.servers.find((server) => server !== leader)!;
  const late = cluster.add({ expect: 3 });
  await late.start();
  const { calls } = late.handlers!;
  const answer = calls['bootstrap.status'];
  let asked = false;
  calls['bootstrap.status'] = async (params, peer) => {
    asked = true;
    await new Promise<void>((resolve) => cluster.clock.after(1_500, resolve));
    return answer(params, peer);
  };
  cluster.updateGossip();
  while (!asked) await cluster.settle(10);
  await until(cluster, leaving.server.leave());
  leaving.crash();
  cluster.updateGossip();
  await cluster.settle(5_000);
  const { voters, learners } = leader.raft!.membership;
  expect(learners).toEqual([late.id]);
  expect(voters).not.toContain(leaving.id);
});

test('a member that announces the node id of a running server does not replace its address', async () => {
  const cluster = new TestCluster('posing');
  const leader = await cluster.grow(3);
  await cluster.settle(2_000);
  const { id, name } = cluster.servers.find((server) => server !== leader)!;
  leader.gossip.setMember('stolen', { id, server: { rpc: { host: 'stolen', port: 8300 }, expect: 3 } });
  await cluster.settle(5_000);
  expect([leader.dialedHosts.get(id), leader.raft!.membership.addresses[id]]).toEqual([name, `${name}:8300`]);
});
