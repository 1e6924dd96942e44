import { expect, test } from 'vitest';
import { Gossip } from '../../../../agent/gossip/core/gossip.ts';
import { Keyring } from '../../../../agent/gossip/core/keyring.ts';
import type { QueryResult } from '../../../../agent/gossip/core/membership.ts';
import { GossipCluster, type SimNode } from '../../../sim/gossip/cluster.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';

function cluster(count: number, options: { keys?: readonly Uint8Array[] } = {}) {
  const sim = new GossipCluster({ seed: 'gossip', ...options });
  sim.grow(count);
  sim.runFor(3_000);
  return sim;
}

test('leaving takes two seconds, and all members see the node as left', () => {
  const sim = cluster(6);
  const [, leaving] = sim.nodes;
  leaving!.leave();
  leaving!.leave();
  sim.runFor(3_000);
  expect(leaving!.up).toBe(false);
  for (const node of sim.nodes) if (node !== leaving) expect(node.stateOf('n1')).toBe('left');
  expect(sim.reportersOf('failed', 'n1')).toEqual([]);
});

test.each([0, 400, 1_500, 5_000])(
  'the only live member gets the leave message, %i ms after all others have died',
  (afterMs) => {
    for (let seed = 0; seed < 6; seed++) {
      const sim = new GossipCluster({ seed });
      const [survivor, leaving, earlier, ...others] = sim.grow(8);
      sim.runFor(5_000);
      earlier!.leave();
      sim.runFor(4_000);
      for (const other of others) {
        sim.network.power(other.endpoint.host, false);
        other.kill();
      }
      sim.runFor(afterMs);
      leaving!.leave();
      sim.runFor(12_000);
      expect(survivor!.stateOf(leaving!.name), `seed ${seed}`).toBe('left');
      expect(sim.reportersOf('failed', leaving!.name)).not.toContain(survivor!.name);
    }
  },
);

test('a suspect still gets the leave message', () => {
  const sim = new GossipCluster({ seed: 'suspect' });
  const [survivor, leaving] = sim.grow(2);
  sim.runFor(5_000);
  survivor!.pause();
  while (leaving!.stateOf(survivor!.name) !== 'suspect') sim.runFor(10);
  leaving!.leave();
  survivor!.resume();
  sim.runFor(10_000);
  expect(survivor!.stateOf(leaving!.name)).toBe('left');
});

test('the only member leaves at once', () => {
  const sim = cluster(1);
  sim.nodes[0]!.leave();
  sim.runFor(1);
  expect(sim.nodes[0]!.up).toBe(false);
});

test('new tags reach all members', () => {
  const sim = cluster(6);
  let broadcasted = false;
  sim.nodes[0]!.gossip.setTags({ role: 'web' }, () => {
    broadcasted = true;
  });
  sim.runFor(2_000);
  expect(broadcasted).toBe(true);
  for (const node of sim.nodes) expect(node.view().get('n0')?.tags).toEqual({ role: 'web' });
  expect(sim.nodes[5]!.view().get('n0')!.address).toEqual(sim.nodes[0]!.view().get('n0')!.address);
  expect(() => sim.nodes[0]!.gossip.setTags({ big: 'x'.repeat(600) }, () => {})).toThrow(
    'the maximum is 512',
  );
});

test('a user event is delivered once to each member', () => {
  const sim = cluster(20);
  sim.network.linkQuality = { ...sim.network.linkQuality, lossShare: 0.1, duplicateShare: 0.3 };
  sim.nodes[3]!.gossip.fireEvent('deploy', Buffer.from('v1'), false);
  sim.runFor(3_000);
  const received = sim.reported.filter(({ event }) => event.kind === 'user-event').map(({ node }) => node);
  expect(received.sort()).toEqual(sim.nodes.map(({ name }) => name).sort());
});

test('a query gets acks and responses from the members that match its filters', () => {
  const sim = cluster(6);
  let result: QueryResult | null = null;
  const request = {
    name: 'load',
    payload: new Uint8Array(0),
    nodes: ['n1', 'n2'],
    tags: {},
    ack: true,
    relayFactor: 1,
    timeoutMs: 0,
  };
  sim.nodes[0]!.gossip.query(request, {
    onDone: (outcome) => {
      result = outcome;
    },
  });
  sim.runFor(500);
  for (const { event, node } of sim.reported) {
    if (event.kind === 'query' && node === 'n2') event.respond(Buffer.from('0.5'));
  }
  sim.runFor(5_000);
  expect(result).toEqual({
    acks: expect.arrayContaining(['n1', 'n2']),
    answers: [{ from: 'n2', payload: expect.anything() }],
  });
});

test('force-leave changes a failed member to left on all members; prune removes it', () => {
  const sim = cluster(6);
  sim.nodes[4]!.kill();
  sim.nodes[5]!.kill();
  sim.runFor(10_000);
  const [operator] = sim.nodes;
  expect(operator!.gossip.forceLeave('n4', false)).toBe(true);
  expect(operator!.gossip.forceLeave('n5', true)).toBe(true);
  expect(operator!.gossip.forceLeave('unknown', false)).toBe(false);
  sim.runFor(2_000);
  for (const node of sim.nodes.slice(0, 4)) {
    expect(node.stateOf('n4')).toBe('left');
    expect(node.stateOf('n5')).toBeUndefined();
  }
  expect(sim.reportersOf('left', 'n4')).toHaveLength(4);
  expect(sim.reportersOf('reaped', 'n5')).toHaveLength(4);
});

/** The member list that results from the events of a core alone, as `GossipClient` keeps it. */
function reportedStates(sim: GossipCluster, node: SimNode): Record<string, string> {
  const states = new Map<string, string>();
  for (const { event, node: by } of sim.reported) {
    if (by !== node.name) continue;
    if (event.kind === 'member') states.set(event.member.name, event.member.state);
    if (event.kind !== 'change') continue;
    const { kind, member } = event.change;
    if (kind === 'reaped') states.delete(member.name);
    else states.set(member.name, member.state);
  }
  return Object.fromEntries(states);
}

function coreStates(node: SimNode): Record<string, string> {
  return Object.fromEntries([...node.view()].map(([name, { state }]) => [name, state]));
}

test('a member that restarted reports a node as alive that left and returned', () => {
  for (const awayMs of [1_000, 14_000, 60_000]) {
    const sim = new GossipCluster({ seed: 'returning host' });
    const [restarted, other, host] = sim.grow(4);
    sim.runFor(10_000);
    host!.leave();
    sim.runFor(4_000);
    restarted!.leave();
    sim.runFor(3_000);
    restarted!.start();
    restarted!.join(other!);
    sim.runFor(awayMs);
    host!.start();
    host!.join(other!);
    sim.runFor(2_000);
    expect(reportedStates(sim, restarted!)).toMatchObject({ [host!.name]: 'alive' });
    host!.kill();
    sim.runFor(15_000);
    expect(sim.reportersOf('failed', host!.name), `away for ${awayMs} ms`).toContain(restarted!.name);
  }
});

test('every change of a member status is reported', () => {
  for (let seed = 0; seed < 5; seed++) {
    const sim = new GossipCluster({ seed });
    sim.grow(5);
    sim.runFor(5_000);
    for (let step = 0; step < 12; step++) {
      const random = sim.random;
      const node = sim.nodes[Math.floor(random.unit() * sim.nodes.length)]!;
      const [observer] = sim.nodes.filter((each) => each.up && each !== node);
      if (!node.up) {
        node.start();
        if (observer !== undefined) node.join(observer);
      } else if (random.unit() < 0.4) observer?.gossip.forceLeave(node.name, random.unit() < 0.3);
      else if (observer === undefined) continue;
      else if (random.unit() < 0.5) node.kill();
      else node.leave();
      sim.runFor(random.unit() * 20_000);
      for (const each of sim.nodes.filter(({ up }) => up)) {
        const broadcasted = reportedStates(sim, each);
        expect(broadcasted, `seed ${seed}, ${each.name}`).toMatchObject(coreStates(each));
      }
    }
  }
});

test('force-leave shows an alive member as leaving until it refutes', () => {
  for (const count of [2, 4]) {
    const sim = cluster(count);
    const [operator, member] = sim.nodes;
    operator!.gossip.forceLeave(member!.name, false);
    expect(reportedStates(sim, operator!)[member!.name], `${count} members`).toBe('leaving');
    // With two members nothing is sent, and the member stays leaving, as in Consul 1.8.7.
    sim.runFor(count === 2 ? 25_000 : 0);
    if (count === 2) expect(reportedStates(sim, operator!)[member!.name]).toBe('leaving');
    sim.runFor(count === 2 ? 50_000 : 2_000);
    for (const node of sim.nodes) expect(reportedStates(sim, node)[member!.name]).toBe('alive');
  }
});

test('a key rotation does not fail any member', () => {
  const [old, next] = [new Uint8Array(16).fill(1), new Uint8Array(32).fill(2)];
  const sim = cluster(6, { keys: [old] });
  const step = (operation: 'install' | 'use' | 'remove' | 'list', key: Uint8Array) => {
    let report: unknown;
    sim.nodes[0]!.gossip.keys(operation, key, (outcome) => {
      report = outcome;
    });
    sim.runFor(5_000);
    return report;
  };
  const done = { members: 6, succeeded: 6, failures: {}, silent: [] };
  expect(step('install', next)).toMatchObject(done);
  expect(step('use', next)).toMatchObject(done);
  expect(step('remove', old)).toMatchObject(done);
  expect(step('list', new Uint8Array(0))).toMatchObject({
    primaryKeys: { [Buffer.from(next).toString('base64')]: 6 },
  });
  expect(Object.keys((step('remove', next) as { failures: object }).failures)).toHaveLength(6);
  for (const node of sim.nodes) expect(node.gossip.stats().members_alive).toBe(6);
});

test('clusters with different labels do not merge', () => {
  const sim = new GossipCluster({ seed: 'labels' });
  const [plain] = sim.grow(1);
  const packets: Uint8Array[] = [];
  const labelled = new Gossip({
    name: 'other',
    advertise: { host: '10.8.8.8', port: 8301 },
    tags: {},
    config: sim.config,
    label: 'blue',
    keyring: new Keyring([]),
    clock: sim.clock,
    random: new SeededRandom('label'),
    send: (_, packet) => packets.push(packet),
    streams: { exchange: (_to, request) => packets.push(request) },
    onEvent: () => {},
  });
  labelled.start();
  labelled.join([plain!.endpoint], () => {});
  const reader = plain!.gossip.acceptStream({ host: '10.8.8.8', port: 1 });
  expect(reader.receive(packets[0]!)).toEqual({ done: true, reply: null });
  expect(plain!.gossip.stats()['rejected_bad-label']).toBe(1);
  labelled.stop();
});

test('after a restart old events are not delivered again', () => {
  const sim = new GossipCluster({ seed: 'restored', config: { pushPullIntervalMs: 2_000 } });
  const [one, other] = sim.grow(2);
  sim.runFor(1_000);
  one!.gossip.fireEvent('first', new Uint8Array(0), false);
  sim.runFor(1_000);
  const clocks = other!.gossip.clocks();
  expect(clocks).toMatchObject({ event: 1 });
  other!.kill();
  other!.start({ lastClocks: clocks });
  other!.join(one!);
  sim.runFor(10_000);
  const received = sim.reported.filter(({ event, node }) => node === 'n1' && event.kind === 'user-event');
  expect(received).toHaveLength(1);
  expect(other!.gossip.clocks().event).toBeGreaterThanOrEqual(1);
});

test('a stopped core sends and reports nothing', () => {
  const sim = cluster(3);
  const { gossip } = sim.nodes[0]!;
  gossip.stop();
  const before = sim.reported.filter(({ node }) => node === 'n0').length;
  sim.nodes[1]!.kill();
  sim.runFor(20_000);
  expect(sim.reported.filter(({ node }) => node === 'n0')).toHaveLength(before);
});

test('agents that were stopped for ten seconds suspect no member afterwards', () => {
  const sim = cluster(20);
  const sleepers = sim.nodes.slice(3, 8);
  for (const node of sleepers) node.pause();
  sim.runFor(10_000);
  for (const node of sleepers) node.resume();
  const resumedMs = sim.clock.nowMs();
  sim.runFor(60_000);
  const failures = sim.reported.flatMap(({ atMs, event }) =>
    event.kind === 'change' && event.change.kind === 'failed' ? [{ atMs, ...event.change }] : [],
  );
  // Failures of the stopped agents were real and may be reported; members that kept running are never
  // reported as failed.
  const awake = failures.filter(({ member }) => sleepers.every(({ name }) => name !== member.name));
  const laterFailures = failures.filter(({ atMs, evidence }) => atMs >= resumedMs && evidence !== null);
  expect([awake, laterFailures]).toEqual([[], []]);
  const stalls = sim.reported.filter(({ event }) => event.kind === 'stall').map(({ node }) => node);
  expect([...new Set(stalls)].sort()).toEqual(sleepers.map(({ name }) => name).sort());
  for (const node of sim.nodes) expect(node.gossip.stats().members_alive).toBe(20);
});
