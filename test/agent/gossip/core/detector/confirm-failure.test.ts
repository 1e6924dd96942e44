import { expect, test } from 'vitest';
import type { GossipConfig } from '../../../../../agent/gossip/core/config.ts';
import type { Evidence } from '../../../../../agent/gossip/core/membership.ts';
import { GossipCluster } from '../../../../sim/gossip/cluster.ts';

function cluster(count: number, config: Partial<GossipConfig> = {}) {
  const sim = new GossipCluster({ seed: 'failures', config });
  sim.grow(count);
  sim.runFor(5_000);
  return sim;
}

const evidenceFor = (sim: GossipCluster, name: string): Evidence[] =>
  sim.reported.flatMap(({ event }) =>
    event.kind === 'change' && event.change.member.name === name && event.change.evidence !== null
      ? [event.change.evidence]
      : [],
  );

test('a killed process is declared failed about a second after its first probe', () => {
  const sim = cluster(8);
  const victim = sim.nodes[3]!;
  victim.kill();
  sim.runFor(10_000);
  // When the first probe comes depends on the random order of the probes.
  const suspected = sim.reported.find(
    ({ event }) => event.kind === 'member' && event.member.state === 'suspect',
  );
  const failureConfirmation = sim.reported.filter(
    ({ event }) => event.kind === 'change' && event.change.kind === 'failed',
  );
  expect(failureConfirmation.length).toBe(7);
  expect(failureConfirmation[0]!.atMs - suspected!.atMs).toBeLessThan(1_300);
  const [evidence] = evidenceFor(sim, victim.name);
  expect(evidence).toMatchObject({ Reason: 'refused', Gossip: { LastProbe: { Tcp: 'refused' } } });
});

test('a closed port is the reason for a failure that no other member can confirm', () => {
  const sim = cluster(2);
  const victim = sim.nodes[1]!;
  victim.kill();
  sim.runFor(40_000);
  expect(evidenceFor(sim, victim.name)[0]).toMatchObject({ Reason: 'refused' });
});

test('a restart within a second does not fail the node', () => {
  const sim = cluster(8);
  for (const [index, victim] of [...sim.nodes.slice(1), ...sim.nodes.slice(1)].entries()) {
    sim.runFor(index * 67);
    victim.kill();
    sim.runFor(995);
    victim.start();
    victim.join(sim.nodes[0]!);
    sim.runFor(4_000);
    expect(sim.reportersOf('failed', victim.name)).toEqual([]);
  }
});

test('a host that is down is declared failed only after the suspicion timeout', () => {
  const sim = cluster(8);
  const victim = sim.nodes[3]!;
  const disconnectedMs = sim.clock.nowMs();
  sim.network.power(victim.endpoint.host, false);
  sim.runFor(30_000);
  const failure = sim.reported.find(
    ({ event, node }) => event.kind === 'change' && event.change.kind === 'failed' && node !== victim.name,
  );
  expect(failure!.atMs - disconnectedMs).toBeGreaterThan(4_000);
  expect(evidenceFor(sim, victim.name)[0]).toMatchObject({ Reason: 'timeout' });
});

test('a suspect that answers the last probe is not declared failed', () => {
  const sim = cluster(8);
  const accuser = sim.nodes[1]!;
  // No other member, nor the suspect, receives its suspect messages.
  for (const other of sim.nodes) {
    if (other !== accuser) sim.network.cut(accuser.endpoint.host, other.endpoint.host);
  }
  sim.runFor(8_000);
  const accused = sim.nodes.filter(({ name }) => accuser.stateOf(name) === 'suspect');
  expect(accused.length).toBeGreaterThan(0);
  sim.network.heal();
  sim.runFor(60_000);
  for (const { name } of accused) expect(accuser.stateOf(name)).toBe('alive');
  const wrong = sim.reported.filter(
    ({ event, memberRan, node }) =>
      event.kind === 'change' && event.change.kind === 'failed' && memberRan && node === accuser.name,
  );
  expect(wrong).toEqual([]);
});

test('without failure confirmation a suspect fails at its timeout', () => {
  const sim = cluster(8, { confirmFailures: false });
  const victim = sim.nodes[3]!;
  sim.network.power(victim.endpoint.host, false);
  sim.runFor(30_000);
  const [evidence] = evidenceFor(sim, victim.name);
  expect(evidence).toMatchObject({ Reason: 'timeout', Gossip: { LastProbe: null } });
});

test('a node that receives no packets postpones failures, but not forever', () => {
  const sim = cluster(8);
  const isolated = sim.nodes[1]!;
  for (const other of sim.nodes) {
    if (other !== isolated) sim.network.cut(other.endpoint.host, isolated.endpoint.host);
  }
  sim.runFor(40_000);
  const failureConfirmation = () =>
    sim.reported.filter(
      ({ event, node }) =>
        event.kind === 'change' && event.change.kind === 'failed' && node === isolated.name,
    );
  expect(failureConfirmation()).toEqual([]);
  expect(isolated.gossip.stats().failures_postponed).toBeGreaterThan(0);
  sim.runFor(120_000);
  expect(failureConfirmation().length).toBeGreaterThan(0);
});

test('in a cluster of two a killed process fails only after the suspicion timeout', () => {
  const sim = cluster(2);
  const [one, other] = sim.nodes;
  const killedMs = sim.clock.nowMs();
  other!.kill();
  sim.runFor(4_000);
  expect(one!.stateOf(other!.name)).toBe('suspect');
  sim.runFor(3_000);
  expect(one!.stateOf(other!.name)).toBe('failed');
  expect(sim.clock.nowMs() - killedMs).toBe(7_000);
});
