import { expect, test } from 'vitest';
import type { UserEvent } from '../../../../../agent/gossip/core/membership.ts';
import { Intents } from '../../../../../agent/gossip/core/serf/intents.ts';
import { LamportClock } from '../../../../../agent/gossip/core/serf/lamport.ts';
import {
  encodeState,
  everything,
  mergeState,
  type StateParts,
} from '../../../../../agent/gossip/core/serf/push-pull-state.ts';
import { QueryResponder } from '../../../../../agent/gossip/core/serf/query-responder.ts';
import { UserEvents } from '../../../../../agent/gossip/core/serf/user-events.ts';
import { decodeSerf } from '../../../../../proto/gossip/serf/serf-codec.ts';
import { setup } from '../harness.ts';

function make(names: readonly string[] = ['web', 'db']) {
  const sim = setup();
  const { addMember, core } = sim;
  for (const name of names) addMember(name);
  const clocks = { members: new LamportClock(), events: new LamportClock(), queries: new LamportClock() };
  const delivered: UserEvent[] = [];
  const ignore = () => {};
  const state: StateParts = {
    clocks,
    serfMembers: core.serfMembers,
    intents: new Intents({
      ...core,
      clock: clocks.members,
      serfMembers: core.serfMembers,
      callbacks: {
        onLeaving: ignore,
        onLeaveCancelled: ignore,
        onLeft: ignore,
        onPruned: ignore,
        onFalseLeave: ignore,
      },
    }),
    events: new UserEvents({
      config: core.config,
      clock: clocks.events,
      counters: core.counters,
      onEvent: (event) => delivered.push(event),
    }),
    responder: new QueryResponder({ ...core, clock: clocks.queries, onQuery: ignore }),
  };
  const status = (name: string) => core.serfMembers.status(core.records.numberOf(name)!);
  return { ...sim, state, delivered, status };
}

test('the state has the Lamport times, the left members and the recent events', () => {
  const { addMember, core, state } = make();
  const gone = addMember('gone');
  core.serfMembers.setLtime(gone.number, 7);
  core.serfMembers.setStatus(gone.number, 'left');
  state.events.fire('deploy', Buffer.from('v1'), false);
  state.clocks.members.witness(9);
  const { message } = decodeSerf(encodeState(state, everything));
  expect(message).toMatchObject({
    ltime: 10,
    eventLtime: 2,
    queryLtime: 1,
    leftMembers: ['gone'],
    events: [{ ltime: 1, events: [{ name: 'deploy' }] }],
  });
  expect(message?.type === 'serf.pushPull' && message.statusLtimes.get('gone')).toBe(7);
});

test('a partial state has only the selected members', () => {
  const { state } = make();
  state.events.fire('deploy', new Uint8Array(0), false);
  const encoded = encodeState(state, { includes: ({ name }) => name === 'db', events: false });
  const { message } = decodeSerf(encoded);
  expect(message?.type === 'serf.pushPull' && [...message.statusLtimes.keys()]).toEqual(['db']);
  expect(message).toMatchObject({ events: [] });
});

// docs/internals/gossip-protocol.md, Lamport clocks and Intents.
test('merging updates clocks and statuses and delivers missed events', () => {
  const one = make();
  const web = one.core.records.numberOf('web')!;
  one.core.serfMembers.setLtime(web, 5);
  one.core.serfMembers.setStatus(web, 'left');
  one.core.serfMembers.setLtime(one.core.records.numberOf('db')!, 6);
  one.state.clocks.members.witness(20);
  one.state.events.fire('deploy', new Uint8Array(0), false);
  const other = make();
  other.core.members.setState(web, 'suspect', 1, 0);
  other.core.serfMembers.setStatus(other.core.records.numberOf('db')!, 'leaving');
  expect(mergeState(other.state, encodeState(one.state, everything), false)).toBe(true);
  expect(other.status('web')).toBe('leaving');
  expect(other.status('db')).toBe('alive');
  expect(other.state.clocks.members.next).toBe(21);
  expect(other.delivered).toMatchObject([{ name: 'deploy', ltime: 1 }]);
});

test('a member that rejoined stays alive although others still have it as left', () => {
  const one = make();
  const web = one.core.records.numberOf('web')!;
  one.core.serfMembers.setLtime(web, 5);
  one.core.serfMembers.setStatus(web, 'left');
  const other = make();
  mergeState(other.state, encodeState(one.state, everything), false);
  expect(other.status('web')).toBe('alive');
});

test('two members agree on the Lamport time of a left member', () => {
  const [one, other] = [make(), make()];
  const web = one.core.records.numberOf('web')!;
  for (const [side, ltime] of [
    [one, 5],
    [other, 8],
  ] as const) {
    side.core.members.setState(web, 'left', 1, 0);
    side.core.serfMembers.setStatus(web, 'left');
    side.core.serfMembers.setLtime(web, ltime);
  }
  for (let i = 0; i < 3; i++) {
    mergeState(one.state, encodeState(other.state, everything), false);
    mergeState(other.state, encodeState(one.state, everything), false);
  }
  expect([one.core.serfMembers.ltime(web), other.core.serfMembers.ltime(web)]).toEqual([8, 8]);
});

test('a new member takes over the clocks but not the old events', () => {
  const one = make();
  one.state.events.fire('deploy', new Uint8Array(0), false);
  const other = make();
  mergeState(other.state, encodeState(one.state, everything), true);
  expect(other.delivered).toEqual([]);
  expect(other.state.clocks.events.next).toBe(2);
});

test('an invalid state is rejected', () => {
  const { state } = make();
  expect(mergeState(state, Uint8Array.of(3, 0x80), false)).toBe(false);
  expect(mergeState(state, Uint8Array.of(2, 0xc1), false)).toBe(false);
});
