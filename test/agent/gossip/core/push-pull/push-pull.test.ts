import { expect, test } from 'vitest';
import { GossipCluster, type SimNode } from '../../../../sim/gossip/cluster.ts';

/** Joins and returns the errors. */
function join(sim: GossipCluster, node: SimNode, ...others: SimNode[]): readonly (string | null)[] {
  let outcome: readonly (string | null)[] = [];
  node.gossip.join(
    others.map(({ endpoint }) => endpoint),
    (failures) => {
      outcome = failures;
    },
  );
  sim.runFor(20_000);
  return outcome;
}

test('a joining member and all others learn of each other', () => {
  const sim = new GossipCluster({ seed: 'join' });
  sim.grow(6);
  sim.runFor(2_000);
  const joining = sim.addNode('joiner');
  joining.start();
  expect(join(sim, joining, sim.nodes[2]!)).toEqual([null]);
  expect(joining.view().size).toBe(7);
  for (const node of sim.nodes) expect(node.stateOf('joiner')).toBe('alive');
});

test('a join reports the error of each address', () => {
  const sim = new GossipCluster({ seed: 'join' });
  const [one, dead, unreachable] = sim.grow(3);
  dead!.kill();
  sim.network.power(unreachable!.endpoint.host, false);
  const joining = sim.addNode('joiner');
  joining.start();
  expect(join(sim, joining, dead!, unreachable!, joining, one!)).toEqual([
    'connection refused',
    'timeout',
    'this is the address of this agent itself',
    null,
  ]);
});

test('old events are skipped after a join but not after a partition', () => {
  const sim = new GossipCluster({ seed: 'join', config: { pushPullIntervalMs: 5_000 } });
  const [one, isolated] = sim.grow(3);
  sim.runFor(2_000);
  for (const other of sim.nodes) sim.network.cut(other.endpoint.host, isolated!.endpoint.host);
  one!.gossip.fireEvent('deploy', new Uint8Array(0), false);
  sim.runFor(3_000);
  sim.network.heal();
  const late = sim.addNode('late');
  late.start();
  join(sim, late, one!);
  const received = sim.reported.filter(({ event }) => event.kind === 'user-event').map(({ node }) => node);
  expect(received.sort()).toEqual(['n0', 'n1', 'n2']);
});

test('a restarted member comes back with a higher incarnation', () => {
  const sim = new GossipCluster({ seed: 'join' });
  const [one, victim] = sim.grow(4);
  sim.runFor(2_000);
  victim!.kill();
  victim!.tags = { role: 'changed' };
  victim!.start();
  join(sim, victim!, one!);
  expect(one!.view().get('n1')).toMatchObject({ state: 'alive', incarnation: 2, tags: { role: 'changed' } });
});

test('an encrypted stream to an agent without keys gets an error', () => {
  const sim = new GossipCluster({ seed: 'join' });
  const [one] = sim.grow(2);
  sim.runFor(2_000);
  const other = new GossipCluster({ seed: 'sealed', keys: [new Uint8Array(16).fill(1)] });
  const sealed = other.addNode('sealed', '10.9.9.9');
  sealed.start();
  // An encrypted stream to an agent without keys.
  const reader = one!.gossip.acceptStream({ host: '10.9.9.9', port: 40_000 });
  const step = reader.receive(Uint8Array.of(10, 0, 0, 0, 30, ...new Uint8Array(30)));
  expect(step.done && step.reply?.[0]).toBe(13);
  expect(one!.gossip.stats()['rejected_no-keys']).toBe(1);
});

test('a member that misses a join just after its own learns of it within 6 s', () => {
  const sim = new GossipCluster({ seed: 'join' });
  // Without UDP no broadcast arrives, so members learn of each other only by push/pull.
  sim.network.firewall.add({ traffic: ['gossip-udp'] });
  const [, early] = sim.grow(2);
  sim.runFor(100);
  const late = sim.grow(1).at(-1)!;
  sim.runFor(100);
  expect(early!.stateOf(late.name)).toBeUndefined();
  sim.runFor(6_000);
  expect(early!.stateOf(late.name)).toBe('alive');
});

test('push/pulls are repeated while they bring missed members, and then return to their interval', () => {
  const sim = new GossipCluster({ seed: 'join', config: { pushPullIntervalMs: 10_000 } });
  sim.network.firewall.add({ traffic: ['gossip-udp'] });
  const nodes = sim.grow(30);
  sim.runFor(9_000);
  expect(nodes.filter((node) => node.view().size < nodes.length)).toHaveLength(0);
  sim.runFor(2_500);
  const digests = () => nodes.reduce((sum, node) => sum + node.gossip.stats().digests!, 0);
  const before = digests();
  sim.runFor(10_000);
  expect(digests() - before).toBe(nodes.length);
});
