import { expect, test } from 'vitest';
import type { MembershipChange, UserEvent } from '../../../../agent/gossip/core/membership.ts';
import {
  type CheckEvent,
  checkEventName,
  encodeCheckEvent,
} from '../../../../agent/gossip/events/check-event.ts';
import { LocalEvents, localEventsKept } from '../../../../agent/gossip/events/local-events.ts';
import { localEvent } from '../../../../proto/schema/local-event.ts';
import { declaredBy } from '../../../proto/failures.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { member } from '../../api/http/harness.ts';

const event: CheckEvent = {
  node: 'web-2',
  service: '',
  serviceName: '',
  check: 'http',
  from: 'passing',
  to: 'critical',
  cause: 'check',
  output: 'HTTP 503',
  observedAtWallMs: Date.UTC(2026, 0, 1),
  omitted: 2,
};

function userEvent(name: string, payload: Uint8Array | string): UserEvent {
  return { name, payload: Buffer.from(payload), ltime: 1, coalesce: false };
}

const checkEvent = (change: Partial<CheckEvent> = {}) =>
  userEvent(checkEventName, encodeCheckEvent({ ...event, ...change })!);

function change(
  kind: MembershipChange['kind'],
  evidence: MembershipChange['evidence'] = null,
): MembershipChange {
  return { kind, member: member('web-3'), evidence };
}

test('a check event has the fields of the event log without the offset', () => {
  const events = new LocalEvents(new VirtualClock());
  events.receiveUserEvent(checkEvent());
  const [record] = events.list();
  expect(localEvent.parse(record)).toEqual(record);
  expect(record).toMatchObject({
    Schema: 1,
    Time: '2026-01-01T00:00:00.000Z',
    ObservedAt: '2026-01-01T00:00:00.000Z',
    Kind: 'check.changed',
    Node: 'web-2',
    Check: 'http',
    From: 'passing',
    To: 'critical',
    Output: 'HTTP 503',
    Cause: 'check',
    Omitted: 2,
  });
  expect(record).not.toHaveProperty('Offset');
});

test('membership changes become events, and a failure has the evidence of this agent', () => {
  const events = new LocalEvents(new VirtualClock());
  for (const kind of ['joined', 'updated', 'failed', 'recovered', 'left', 'reaped'] as const) {
    events.receiveChange(change(kind, kind === 'failed' ? declaredBy('web-1') : null));
  }
  const seen = events.list().map(({ Kind, Node, From, To, Evidence }) => [Kind, Node, From, To, Evidence]);
  expect(seen).toEqual([
    ['node.joined', 'web-3', '', 'alive', null],
    ['node.failed', 'web-3', 'alive', 'failed', declaredBy('web-1')],
    ['node.recovered', 'web-3', 'failed', 'alive', null],
    ['node.left', 'web-3', '', 'left', null],
    ['node.reaped', 'web-3', '', '', null],
  ]);
});

test('events of a blocked main thread are listed', () => {
  const events = new LocalEvents(new VirtualClock());
  events.receiveUserEvent(userEvent('rollcall:agent-stalled', '{"Node":"web-2","Ms":5000}'));
  events.receiveUserEvent(userEvent('rollcall:agent-resumed', '{"Node":"web-2","Ms":12000}'));
  expect(events.list().map(({ Kind, Output }) => [Kind, Output])).toEqual([
    ['agent.stalled', 'the main thread of this agent has been blocked for 5 s'],
    ['agent.stalled', 'the main thread of this agent runs again after 12 s'],
  ]);
});

test('other user events are ignored, and invalid ones are counted', () => {
  const events = new LocalEvents(new VirtualClock());
  events.receiveUserEvent(userEvent('deploy', 'v1'));
  expect(events.counts()).toEqual({ received: 0, invalid: 0 });
  events.receiveUserEvent(userEvent(checkEventName, 'no json'));
  events.receiveUserEvent(userEvent('rollcall:agent-stalled', '{"Node":""}'));
  events.receiveUserEvent(userEvent('rollcall:of-the-future', '{"Node":"a","Ms":1}'));
  expect(events.counts()).toEqual({ received: 0, invalid: 3 });
});

test('`follow` returns new events, and to a slow reader the number of events that it missed', async () => {
  const events = new LocalEvents(new VirtualClock());
  events.receiveUserEvent(checkEvent({ check: 'before' }));
  const abort = new AbortController();
  const follower = events.follow(abort.signal);
  const first = follower.next();
  events.receiveUserEvent(checkEvent({ check: 'now' }));
  expect((await first).value).toMatchObject({ Check: 'now' });
  for (let number = 0; number < localEventsKept + 5; number++) {
    events.receiveUserEvent(checkEvent({ check: `c${number}` }));
  }
  expect(events.list()).toHaveLength(localEventsKept);
  expect((await follower.next()).value).toEqual({ missed: 5 });
  expect((await follower.next()).value).toMatchObject({ Check: 'c5' });
  const rest: unknown[] = [];
  while (rest.length < localEventsKept - 1) rest.push((await follower.next()).value);
  expect(rest.at(-1)).toMatchObject({ Check: `c${localEventsKept + 4}` });
  const waiting = follower.next();
  abort.abort();
  expect(await waiting).toEqual({ value: undefined, done: true });
});
