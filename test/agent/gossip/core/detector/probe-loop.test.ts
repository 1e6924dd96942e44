import { expect, test } from 'vitest';
import { FailureConfirmation } from '../../../../../agent/gossip/core/detector/confirm-failure.ts';
import { DirectPings } from '../../../../../agent/gossip/core/detector/direct-pings.ts';
import { MemberUpdates } from '../../../../../agent/gossip/core/detector/member-updates.ts';
import { ProbeLoop } from '../../../../../agent/gossip/core/detector/probe-loop.ts';
import { LocalNodeUpdates } from '../../../../../agent/gossip/core/detector/refute.ts';
import type { ReapedNode } from '../../../../../agent/gossip/core/members/member-table.ts';
import type { Ping } from '../../../../../proto/gossip/messages.ts';
import { type HarnessOptions, setup, suspectOf } from '../harness.ts';

function make(options: HarnessOptions = {}) {
  const sim = setup(options);
  const { core } = sim;
  const ignore = () => {};
  const localUpdates = new LocalNodeUpdates({ ...core, onUpdated: ignore, onConflict: ignore });
  const memberUpdates = new MemberUpdates({
    ...core,
    localUpdates,
    callbacks: {
      onFull: ignore,
      onAlive: ignore,
      onUpdated: ignore,
      onSuspicion: ignore,
      onSuspicionTimeout: ignore,
      onDead: ignore,
    },
  });
  const directPings = new DirectPings(core);
  const failureConfirmation = new FailureConfirmation({ ...core, memberUpdates, directPings });
  const answered: string[] = [];
  const reaped: ReapedNode[] = [];
  const probeLoop = new ProbeLoop({
    ...core,
    memberUpdates,
    failureConfirmation,
    onDirectAck: ({ name }) => answered.push(name),
    onNoDirectAnswer: () => {},
    onReaped: (nodes) => reaped.push(...nodes),
  });
  const pings = () => sim.sent.filter(({ messages }) => messages[0]?.type === 'ping');
  /** Acks every ping. */
  const runAnswering = (durationMs: number) => {
    for (let i = 0; i < durationMs; i += 10) {
      const before = pings().length;
      sim.clock.runFor(10);
      for (const { messages } of pings().slice(before))
        core.ackHandlers.receiveAck((messages[0] as Ping).seqNo, null);
    }
  };
  return { ...sim, probeLoop, memberUpdates, failureConfirmation, answered, reaped, pings, runAnswering };
}

test('every member is probed once per round, in a new order each round', () => {
  const { addMember, probeLoop, pings, runAnswering } = make();
  const names = ['a', 'b', 'c', 'd', 'e', 'f'];
  for (const name of names) addMember(name);
  probeLoop.start();
  runAnswering(18_500);
  const requests = pings().map(({ to }) => to);
  expect(requests.length).toBeGreaterThanOrEqual(18);
  const rounds = [requests.slice(0, 6), requests.slice(6, 12), requests.slice(12, 18)];
  // The first round may be incomplete; after it every round has each member once.
  for (const round of rounds.slice(1)) expect([...round].sort()).toEqual(names);
  expect(rounds[1]).not.toEqual(rounds[2]);
  probeLoop.stop();
});

test('dead and left members are not probed', () => {
  const { addMember, core, probeLoop, pings, runAnswering } = make();
  core.members.setState(addMember('dead').number, 'dead', 1, 0);
  core.members.setState(addMember('left').number, 'left', 1, 0);
  probeLoop.start();
  runAnswering(5_000);
  expect(pings()).toEqual([]);
  probeLoop.stop();
});

test('a failed probe makes the member suspect; ticks during a probe are skipped', () => {
  const { answered, clock, addMember, core, probeLoop, pings, runAnswering } = make();
  const { number } = addMember('web');
  probeLoop.start();
  runAnswering(1_500);
  expect(new Set(answered)).toEqual(new Set(['web']));
  core.awareness.onRefuted();
  core.awareness.onRefuted();
  const before = pings().length;
  clock.runFor(3_900);
  // One probe of three seconds, and no other one.
  expect(pings().length - before).toBeLessThanOrEqual(2);
  expect(core.members.state(number)).toBe('suspect');
  expect(core.counters.get('probes_failed')).toBe(1);
  probeLoop.stop();
});

test('dead and left members are reaped after half a minute, and the probe round continues', () => {
  const { reaped, addMember, core, probeLoop, pings, runAnswering } = make();
  for (const name of ['a', 'b', 'c', 'd', 'e', 'f']) addMember(name);
  core.members.setState(addMember('dead').number, 'dead', 3, 0);
  core.members.setState(addMember('left').number, 'left', 4, 0);
  core.members.setState(addMember('suspect').number, 'suspect', 5, 0);
  probeLoop.start();
  runAnswering(29_000);
  expect(reaped).toEqual([]);
  runAnswering(2_000);
  expect(reaped.map(({ record, incarnation }) => `${record.name} ${incarnation}`).sort()).toEqual([
    'dead 3',
    'left 4',
  ]);
  const count = pings().length;
  runAnswering(14_000);
  const requests = new Set(
    pings()
      .slice(count)
      .map(({ to }) => to),
  );
  expect(requests.size).toBe(7);
  probeLoop.stop();
});

test.each([
  ['is declared if another member answers over TCP', true, 'dead'],
  ['is postponed if no member answers', false, 'suspect'],
])('after 10 s without any packet, a failure %s', (_, isAnswering, state) => {
  const { addMember, clock, core, failureConfirmation, memberUpdates, requests } = make();
  const { number } = addMember('gone');
  addMember('other');
  memberUpdates.suspectNode(suspectOf('gone', 'me'), null);
  clock.runFor(10_000);
  failureConfirmation.onSuspicionTimeout(memberUpdates.suspicion(number)!);
  clock.runFor(200);
  for (const { to, message, respond } of requests) {
    if (isAnswering && to === 'other')
      respond({ type: 'ackResp', seqNo: (message as Ping).seqNo, payload: null });
  }
  clock.runFor(3_000);
  expect(core.members.state(number)).toBe(state);
});
