import { expect, test } from 'vitest';
import type { CatalogCommand } from '../../../../proto/schema/command.ts';
import { ClusterClock } from '../../../../server/state/fsm/cluster-clock.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { TestCluster, until } from '../../cluster.ts';

const dayMs = 24 * 60 * 60 * 1000;

function register(name: string): CatalogCommand {
  const host = { id: '', address: '10.1.0.1', datacenter: 'dc1', taggedAddresses: null, meta: null };
  return {
    kind: 'catalog.register',
    node: { name, ...host, skipUpdate: false },
    service: null,
    checks: [],
  };
}

test('the time of the cluster continues from the newest applied value and never goes back', async () => {
  const clock = new VirtualClock();
  const clusterClock = new ClusterClock(clock, 1_000);
  await clock.settleFor(500);
  clusterClock.learn(1_200);
  expect(clusterClock.ms).toBe(1_500);
  clusterClock.learn(9_000);
  await clock.settleFor(100);
  expect(clusterClock.ms).toBe(9_100);
});

test('a leader with a wrong wall clock deletes no events and reaps no nodes', async () => {
  const cluster = new TestCluster('clock ahead');
  const leader = await cluster.grow(3);
  const write = (name: string) =>
    until(cluster, leader.rpc.call('catalog.write', { body: register(name), idempotencyKey: null }));
  const failed = cluster.servers.find((server) => server !== leader)!;
  await write('db-1');
  failed.crash();
  cluster.updateGossip();
  await cluster.settle(1_000);
  const { events, fsm } = leader.consensus;
  expect(leader.events.at(-3)?.Kind).toBe('node.failed');

  leader.process.wallAheadMs = 40 * dayMs;
  await cluster.settle(150_000);
  await write('db-2');
  expect(events.first).toBe(1);
  expect(fsm.state.catalog.node(failed.name)?.state).toBe('failed');

  leader.process.wallAheadMs = 0;
  await write('db-3');
  // New events have the time of the new wall clock.
  expect(fsm.state.events.wallMs).toBeLessThan(cluster.clock.wallMs() + 1);
});
