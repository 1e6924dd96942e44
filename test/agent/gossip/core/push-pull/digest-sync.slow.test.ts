import { expect, test } from 'vitest';
import { GossipCluster } from '../../../../sim/gossip/cluster.ts';

function quiet(count: number) {
  const sim = new GossipCluster({ seed: 'digest' });
  sim.grow(count);
  sim.runFor(60_000);
  return sim;
}

const sum = (sim: GossipCluster, name: string) =>
  sim.nodes.reduce((total, node) => total + (node.gossip.stats()[name] ?? 0), 0);

test('without changes two members exchange only a digest', () => {
  const sim = quiet(20);
  const before = {
    digests: sum(sim, 'digests'),
    different: sum(sim, 'digests_different'),
    full: sum(sim, 'push_pulls'),
  };
  const bytes = sim.network.counters.exchangeBytes;
  sim.runFor(120_000);
  const exchanges = sum(sim, 'digests') - before.digests;
  expect(exchanges).toBeGreaterThanOrEqual(60);
  expect(sum(sim, 'digests_different')).toBe(before.different);
  expect(sum(sim, 'push_pulls')).toBe(before.full);
  expect((sim.network.counters.exchangeBytes - bytes) / exchanges).toBeLessThan(250);
});

test('only the members that differ are exchanged', () => {
  const sim = quiet(40);
  const [isolated] = sim.nodes;
  for (const other of sim.nodes) {
    if (other !== isolated) sim.network.cut(other.endpoint.host, isolated!.endpoint.host);
  }
  sim.nodes[5]!.gossip.fireEvent('deploy', Buffer.from('v7'), false);
  sim.nodes[6]!.gossip.setTags({ role: 'changed', [sim.config.rollcallTag]: '1' }, () => {});
  sim.runFor(3_000);
  sim.network.heal();
  const received = () =>
    sim.reported.some(({ event, node }) => node === isolated!.name && event.kind === 'user-event');
  expect(received()).toBe(false);
  const bytes = sim.network.counters.exchangeBytes;
  const exchanges = sim.network.counters.exchanges;
  sim.runFor(150_000);
  expect(received()).toBe(true);
  expect(isolated!.view().get('n6')?.tags.role).toBe('changed');
  const perExchange =
    (sim.network.counters.exchangeBytes - bytes) / (sim.network.counters.exchanges - exchanges);
  // All forty members would need ten times as much.
  expect(perExchange).toBeLessThan(800);
});

test('a member that does not understand the digest gets a full push/pull', () => {
  const sim = new GossipCluster({ seed: 'digest', config: { pushPullIntervalMs: 2_000 } });
  const [one, other] = sim.grow(2);
  sim.runFor(1_000);
  // From now on the other member closes every connection that is not a push/pull.
  const { gossip } = other!;
  const accept = gossip.acceptStream.bind(gossip);
  gossip.acceptStream = (from) => {
    const reader = accept(from);
    return {
      receive: (bytes) => (bytes.includes(0xe7) ? { done: true, reply: null } : reader.receive(bytes)),
      fail: (reason) => reader.fail(reason),
    };
  };
  const before = one!.gossip.stats().push_pulls ?? 0;
  sim.runFor(10_000);
  expect(one!.gossip.stats().push_pulls).toBeGreaterThan(before);
});
