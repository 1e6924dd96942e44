import { expect, test } from 'vitest';
import type { LeaderContext } from '../../../server/leader/context.ts';
import { monitorOutages } from '../../../server/leader/outage-monitor.ts';
import type { CommandBody } from '../../../server/state/fsm/command.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { TestCluster, type TestServer, until } from '../cluster.ts';
import { FsmHarness } from '../fsm-harness.ts';

function register(node: string, status: string): CommandBody {
  const check = { node, id: 'ping', name: 'ping', notes: '', status, output: '', type: '', definition: {} };
  const row = {
    name: node,
    id: '',
    address: '10.0.0.9',
    datacenter: 'dc1',
    taggedAddresses: null,
    meta: null,
  };
  return {
    kind: 'catalog.register',
    node: { ...row, skipUpdate: false },
    service: null,
    checks: [{ ...check, serviceId: '', serviceName: '', serviceTags: [] }],
  };
}

test('an outage is found and ended also by the next leader, and agents can ask for it', async () => {
  const cluster = new TestCluster('mass outage');
  const leader = await cluster.grow(3);
  await cluster.settle(3_000);
  const set = async (at: TestServer, status: string, count: number) => {
    for (let i = 0; i < count; i++)
      await until(cluster, at.consensus.raftNode.propose(register(`n${i}`, status)));
  };
  const kinds = () => cluster.servers[0]!.consensus.fsm.state.outages;
  const list = (at: TestServer) => until(cluster, at.rpc.call('outage.list', {}));
  await set(leader, 'passing', 10);
  await cluster.settle(61_000);
  expect((await list(leader)).scopes).toEqual([]);
  await set(leader, 'critical', 10);
  await cluster.settle(2_000);
  expect([...kinds().keys()]).toEqual(['datacenter dc1']);

  leader.crash();
  const others = cluster.servers.filter((server) => server !== leader);
  const next = await cluster.leader(others);
  expect((await list(others[0]!)).scopes).toEqual(['datacenter dc1']);
  await set(next, 'passing', 10);
  await cluster.settle(12_000);
  expect((await list(others[1]!)).scopes).toEqual([]);
  const events = next.events.filter(({ Kind }) => Kind.startsWith('outage.'));
  expect(events.map(({ Kind, Ref }) => [Kind, Ref])).toEqual([
    ['outage.started', 0],
    ['outage.ended', events[0]!.Offset],
  ]);
});

test('a step of the clock by two days does not end an outage', async () => {
  const cluster = new TestCluster('stepped outage');
  const leader = await cluster.grow(1);
  await cluster.settle(3_000);
  const { raftNode, fsm } = leader.consensus;
  for (let n = 0; n < 10; n++) await until(cluster, raftNode.propose(register(`n${n}`, 'critical')));
  await cluster.settle(2_000);
  for (const stepMs of [48 * 3_600_000, -96 * 3_600_000]) {
    leader.wallOffsetMs += stepMs;
    await cluster.settle(15_000);
    const ageMs = raftNode.wallClock.ms - fsm.state.outages.get('datacenter dc1')!.startWallMs;
    expect(ageMs).toSatisfy((ms: number) => ms > 0 && ms < 60_000);
  }
});

test('failures count toward an outage even if their events left the memory before they were read', async () => {
  const cluster = new FsmHarness();
  const clock = new VirtualClock();
  const set = (status: string, from: number, to: number) => {
    for (let n = from; n < to; n++) {
      cluster.wallMs = clock.wallMs() - 1_000;
      cluster.commit(register(`n${n}`, status));
    }
  };
  let isInMemory = true;
  const leader = {
    clock,
    events: {
      get last() {
        return cluster.log.length;
      },
      readRecent: (after: number) =>
        isInMemory ? cluster.log.slice(after).map((event) => ({ event, offset: event.Offset })) : undefined,
    },
    notify: { config: () => null },
    state: () => cluster.fsm.state,
    onChange: cluster.onChange,
    propose: async (body: CommandBody) => cluster.commit(body),
  };
  set('passing', 0, 40);
  const stop = new AbortController();
  void monitorOutages(leader as unknown as LeaderContext, stop.signal);
  set('critical', 0, 5);
  await clock.settleFor(1_500);
  expect(cluster.fsm.state.outages.size).toBe(0);
  set('critical', 5, 20);
  isInMemory = false;
  await clock.settleFor(1_000);
  isInMemory = true;
  set('critical', 20, 21);
  await clock.settleFor(1_000);
  stop.abort();
  expect([...cluster.fsm.state.outages.keys()]).toEqual(['datacenter dc1']);
});
