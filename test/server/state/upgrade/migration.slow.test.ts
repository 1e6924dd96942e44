/** Clusters that finalize an upgrade, or begin with the data of a release before the previous one. */

import { expect, test } from 'vitest';
import { anonymousId } from '../../../../proto/acl/access.ts';
import { rolePolicy } from '../../../../proto/acl/roles.ts';
import { hashSecret } from '../../../../proto/acl/secret.ts';
import { encode } from '../../../../proto/encoding/codec.ts';
import { TokenAccess } from '../../../../server/api/acl/token-access.ts';
import { putToken } from '../../../../server/state/fsm/acl/state.ts';
import type { CommandBody } from '../../../../server/state/fsm/command.ts';
import { recordsIn } from '../../../../server/state/fsm/restore-snapshot.ts';
import { viewState } from '../../../../server/state/fsm/snapshot.ts';
import type { State } from '../../../../server/state/fsm/state.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { TestCluster, type TestServer, until } from '../../cluster.ts';
import { FsmHarness } from '../../fsm-harness.ts';

const id = '00000000-0000-0000-0000-0000000000aa';
const { Name, Description, Rules } = rolePolicy('operator', ['oncall', 'operator', 'node']);
const putOldPolicy: CommandBody = {
  kind: 'acl.policy.put',
  create: true,
  policy: {
    id,
    name: Name,
    description: Description,
    rules: Rules,
    parsedRules: [{ resource: 'node', name: '', isPrefix: true, access: 'write' }],
    datacenters: [],
  },
};
const registerInSite: CommandBody = {
  kind: 'catalog.register',
  node: {
    name: 'nas',
    id: '',
    address: '10.0.0.9',
    datacenter: 'dc1',
    taggedAddresses: {},
    meta: { site: 'porto' },
    skipUpdate: false,
  },
  service: null,
  checks: [],
};
const nodeAccess = ({ acl }: State) => acl.policies.get(id)!.parsedRules[0]!.access;

async function install(cluster: TestCluster, commandLevel: number, servers = cluster.servers) {
  for (const server of servers) if (server.isUp) await server.stop();
  for (const server of servers) {
    Object.assign(server.config, { commandLevel });
    await server.start();
  }
  cluster.updateGossip();
  await cluster.settle(8_000);
}

/** Three stopped servers at this level. This version cannot lead there, so their logs are empty. */
async function stoppedAt(level: number, seed: string) {
  const cluster = new TestCluster(seed);
  const { identity } = (await cluster.grow(3)).consensus;
  for (const server of cluster.servers) {
    server.crash(false);
    await server.withFolder(async (folder) => {
      for (const name of await server.disk.list(folder.part('raft')))
        await server.disk.remove(`${folder.part('raft')}/${name}`);
      for (const name of await server.disk.list(folder.part('events')))
        await server.disk.remove(`${folder.part('events')}/${name}`);
      await folder.update({
        clusterIdentity: { ...identity, level },
        finalized: { level, version: '1.5.0' },
      });
    });
  }
  return cluster;
}

test.each([
  [5, 7, 'write'],
  [5, 8, 'read'],
  [7, 7, 'write'],
  [7, 8, 'read'],
  [8, 8, 'write'],
])('a snapshot of level %i is restored at level %i with the policy of 1.5 as node:%s', (from, to, access) => {
  const [old, cluster] = [new FsmHarness(from), new FsmHarness(to)];
  old.commit(putOldPolicy);
  old.fsm.state.acl.index = 2;
  const records = encode(recordsIn(1, encode(viewState(old.fsm.state).records), to));
  cluster.commit({ kind: 'restore.begin', id: 'r' });
  cluster.commit({ kind: 'restore.piece', id: 'r', number: 1, records });
  cluster.commit({ kind: 'restore.finish', id: 'r', pieces: 1 });
  expect([cluster.fsm.state.level, nodeAccess(cluster.fsm.state)]).toEqual([to, access]);
});

test('the policy of 1.5 grants no node:write, neither before nor after the finalization', () => {
  const harness = new FsmHarness(7);
  harness.commit(putOldPolicy);
  const { state } = harness.fsm;
  const [accessorId, secretHash] = [id.replace('aa', 'bb'), hashSecret('ann')];
  putToken(state.acl, { ...state.acl.tokens.get(anonymousId)!, accessorId, secretHash, policyIds: [id] });
  const ports = {
    clock: new VirtualClock(),
    datacenter: 'dc1',
    defaultPolicy: 'deny',
    state: () => state,
  } as const;
  const rights = () =>
    (['node:read', 'node:write'] as const).map((right) =>
      new TokenAccess(ports).accessOf('ann').allows(right, 'web-1'),
    );
  expect(rights()).toEqual([true, false]);
  harness.commit({ kind: 'level.raise', level: 8 });
  expect(rights()).toEqual([true, false]);
});

test('an orderly stop takes a snapshot of everything, and a crash none', async () => {
  const cluster = new TestCluster('stop');
  const server = await cluster.grow(1);
  server.crash();
  await server.start();
  await cluster.leader();
  expect(server.consensus.snapshots.newest).toBeNull();
  const { fsm } = server.consensus;
  await server.stop();
  await server.start();
  expect(server.consensus.snapshots.newest!.header.meta.index).toBe(fsm.state.index);
});

test('a server that loses power at any moment of a finalization ends with the state of the others', async () => {
  for (let afterMs = 0; afterMs <= 48; afterMs += 6) {
    const cluster = new TestCluster(`finalize ${afterMs}`);
    await cluster.grow(3, { commandLevel: 8 });
    await until(cluster, (await cluster.leader()).consensus.raftNode.propose(registerInSite));
    await install(cluster, 9);
    const leader = await cluster.leader();
    expect(leader.consensus.fsm.state.listedSites.size).toBe(0);
    const victim = cluster.servers.find((server) => server !== leader)!;
    const raised = leader.consensus.raftNode.propose({ kind: 'level.raise', level: 9 });
    await cluster.settle(afterMs);
    victim.crash();
    const { index } = await until(
      cluster,
      raised.then(() => leader.consensus.fsm.state),
    );
    await victim.start();
    cluster.updateGossip();
    await cluster.settle(5_000);
    for (const { consensus } of cluster.servers) {
      expect([...consensus.fsm.state.listedSites]).toEqual([['nas', 'porto']]);
      expect(viewState(consensus.fsm.state).records).toEqual(viewState(leader.consensus.fsm.state).records);
      expect(consensus.snapshots.newest!.header.meta.index).toBeGreaterThanOrEqual(index);
    }
  }
});

test('servers that were all stopped migrate old data to level 8, even if one stays down', async () => {
  const cluster = await stoppedAt(5, 'all stopped');
  await install(cluster, 9, cluster.servers.slice(0, 2));
  await cluster.settle(15_000);
  const { state } = (await cluster.leader()).consensus.fsm;
  expect(state.level).toBe(8);
  expect(state.electedTerm).toBeGreaterThan(0);
});

test('a leader with old data stops if a server still runs an earlier version, and names the steps', async () => {
  const cluster = await stoppedAt(6, 'old follower');
  const [upgraded, old] = cluster.servers as [TestServer, TestServer];
  // The old server is too slow to win the election.
  Object.assign(old.config, { commandLevel: 7, consensus: { tickMs: 10_000 } });
  await old.start();
  await upgraded.start();
  cluster.updateGossip();
  await cluster.settle(30_000);
  expect(upgraded.halted?.message).toMatch(
    /one release at a time up to 2\.0, .*finalize-upgrade.* Or stop all/,
  );
  expect(old.consensus.fsm.state.level).toBe(6);
});
