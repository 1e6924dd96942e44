import { expect, test } from 'vitest';
import { GossipCluster } from '../../../../sim/gossip/cluster.ts';

test('failed and left members are removed after their timeouts', () => {
  const sim = new GossipCluster({
    seed: 'upkeep',
    config: { reconnectTimeoutMs: 120_000, tombstoneTimeoutMs: 60_000, reconnectIntervalMs: 3_600_000 },
  });
  sim.grow(4);
  sim.runFor(2_000);
  sim.nodes[2]!.kill();
  sim.nodes[3]!.leave();
  sim.runFor(50_000);
  expect(sim.nodes[0]!.stateOf('n2')).toBe('failed');
  expect(sim.nodes[0]!.stateOf('n3')).toBe('left');
  sim.runFor(30_000);
  expect(sim.nodes[0]!.stateOf('n3')).toBeUndefined();
  sim.runFor(60_000);
  expect(sim.nodes[0]!.stateOf('n2')).toBeUndefined();
  expect(sim.reportersOf('reaped', 'n2').sort()).toEqual(['n0', 'n1']);
});

test('two partitions merge again after all members have failed each other', () => {
  const sim = new GossipCluster({ seed: 'upkeep' });
  const nodes = sim.grow(8);
  sim.runFor(2_000);
  const hosts = nodes.map(({ endpoint }) => endpoint.host);
  sim.network.partition([hosts.slice(0, 3), hosts.slice(3)]);
  sim.runFor(300_000);
  expect(nodes[0]!.stateOf('n7')).toBe('failed');
  sim.network.heal();
  sim.runFor(60_000);
  for (const node of nodes) expect(node.gossip.stats().members_alive).toBe(8);
});

test('a member that does not leave after a leave intent becomes alive again', () => {
  const sim = new GossipCluster({ seed: 'upkeep', config: { pushPullIntervalMs: 0 } });
  const [one, member] = sim.grow(3);
  sim.runFor(2_000);
  // The member does not receive the intent, so it cannot refute it.
  sim.network.cut(one!.endpoint.host, member!.endpoint.host);
  sim.network.cut(sim.nodes[2]!.endpoint.host, member!.endpoint.host);
  one!.gossip.forceLeave('n1', false);
  sim.runFor(400);
  expect(one!.stateOf('n1')).toBe('leaving');
  sim.network.heal();
  sim.runFor(60_000);
  expect(one!.stateOf('n1')).toBe('alive');
});
