import { expect, test } from 'vitest';
import { GossipCluster } from '../../../../sim/gossip/cluster.ts';

function cluster() {
  const sim = new GossipCluster({ seed: 'names' });
  sim.grow(5);
  sim.runFor(2_000);
  return sim;
}

/** Another agent, on its own host, with the name of an existing member. */
function nameCheck(sim: GossipCluster, name: string, id: string) {
  const holder = sim.find(name)!;
  const claimant = sim.addNode(name, '10.99.0.1');
  claimant.id = id;
  claimant.start();
  let failures: readonly (string | null)[] = [];
  claimant.gossip.join([sim.nodes[0]!.endpoint], (outcome) => {
    failures = outcome;
  });
  return { holder, claimant, outcome: () => failures };
}

test('an agent with the name of a live member stops, and the other members do not notice', () => {
  const sim = cluster();
  const { claimant, holder, outcome } = nameCheck(sim, 'n3', 'another-id');
  sim.runFor(3_000);
  expect(outcome()).toEqual([`the node name "n3" is used by a live member at ${holder.endpoint.host}:8301`]);
  const taken = sim.reported.filter(({ event }) => event.kind === 'name-taken');
  expect(taken).toHaveLength(1);
  claimant.gossip.stop();
  claimant.kill();
  sim.runFor(20_000);
  expect(sim.nodes[0]!.view().get('n3')?.address.host).toBe(holder.endpoint.host);
  expect(sim.reportersOf('failed', 'n3')).toEqual([]);
  const conflicts = sim.reported.filter(({ event }) => event.kind === 'name-conflict');
  expect(conflicts).toMatchObject([{ node: 'n3', event: { other: { address: '10.99.0.1:8301' } } }]);
});

test('an agent can restart with another address within a second of kill -9', () => {
  const sim = cluster();
  const holder = sim.find('n3')!;
  holder.kill();
  sim.runFor(500);
  const { outcome } = nameCheck(sim, 'n3', 'id-of-n3');
  sim.runFor(1_000);
  expect(outcome()).toEqual([null]);
  for (const node of sim.nodes.slice(0, 3)) {
    expect(node.view().get('n3')).toMatchObject({ state: 'alive', address: { host: '10.99.0.1' } });
  }
});

test('another agent can take over the name of a failed one', () => {
  const sim = cluster();
  sim.find('n3')!.kill();
  sim.runFor(300);
  const { outcome } = nameCheck(sim, 'n3', 'another-id');
  sim.runFor(15_000);
  expect(outcome()).toEqual([null]);
  for (const node of sim.nodes.slice(0, 3)) {
    expect(node.view().get('n3')).toMatchObject({ state: 'alive', address: { host: '10.99.0.1' } });
  }
});

test('the name of a left member is free', () => {
  const sim = cluster();
  sim.find('n3')!.leave();
  sim.runFor(5_000);
  const { outcome } = nameCheck(sim, 'n3', 'another-id');
  sim.runFor(3_000);
  expect(outcome()).toEqual([null]);
  expect(sim.nodes[1]!.view().get('n3')?.address.host).toBe('10.99.0.1');
});
