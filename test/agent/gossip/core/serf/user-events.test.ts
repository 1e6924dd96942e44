import { expect, test } from 'vitest';
import { gossipProfiles } from '../../../../../agent/gossip/core/config.ts';
import { Counters } from '../../../../../agent/gossip/core/counters.ts';
import type { UserEvent } from '../../../../../agent/gossip/core/membership.ts';
import { LamportClock } from '../../../../../agent/gossip/core/serf/lamport.ts';
import { mergedEventsMax, UserEvents } from '../../../../../agent/gossip/core/serf/user-events.ts';
import { decodeSerf } from '../../../../../proto/gossip/serf/serf-codec.ts';

function make() {
  const clock = new LamportClock();
  const delivered: UserEvent[] = [];
  const events = new UserEvents({
    config: gossipProfiles.lan,
    clock,
    counters: new Counters(),
    onEvent: (event) => delivered.push(event),
  });
  const receive = (name: string, ltime: number, payload = 'x') =>
    events.receive({ type: 'serf.userEvent', name, ltime, payload: Buffer.from(payload), cc: false });
  return { clock, events, delivered, receive };
}

test('an own event is delivered locally with the next Lamport time', () => {
  const { events, delivered } = make();
  const encoded = events.fire('deploy', Buffer.from('v1'), true);
  expect(delivered).toMatchObject([{ name: 'deploy', ltime: 1, coalesce: true }]);
  expect(decodeSerf(encoded).message).toMatchObject({
    type: 'serf.userEvent',
    name: 'deploy',
    ltime: 1,
    cc: true,
  });
});

test('a repeated event is delivered once', () => {
  const { delivered, receive } = make();
  expect([receive('a', 3), receive('a', 3), receive('b', 3), receive('a', 3, 'y')]).toEqual([
    true,
    false,
    true,
    true,
  ]);
  expect(delivered).toHaveLength(3);
});

test('events that are too old to detect duplicates are ignored', () => {
  const { receive } = make();
  expect(receive('now', 1_000)).toBe(true);
  expect(receive('just inside', 1_001 - 512)).toBe(true);
  expect(receive('too old', 1_001 - 513)).toBe(false);
});

test('a member that has just joined does not deliver old events', () => {
  const { events, receive } = make();
  events.ignoreBefore(10);
  expect([receive('old', 9), receive('new', 10)]).toEqual([false, true]);
});

test('recent events are sent and merged in a push/pull', () => {
  const one = make();
  one.receive('a', 3);
  one.receive('b', 3);
  one.receive('c', 5);
  const other = make();
  other.events.receiveRecent([null, ...one.events.recent()]);
  expect(other.delivered.map(({ name }) => name)).toEqual(['a', 'b', 'c']);
  expect(other.events.hash).toBe(one.events.hash);
  expect(other.events.hash).not.toBe(make().events.hash);
});

test('an event that is too large is rejected with its size', () => {
  const { events, delivered } = make();
  expect(() => events.fire('big', new Uint8Array(600), false)).toThrow('may have 512 bytes');
  expect(delivered).toEqual([]);
});

test('large events do not fill the memory, and dropped ones are not delivered again', () => {
  const { events, receive } = make();
  const large = 'x'.repeat(9_000);
  for (let i = 0; i < 600; i++) receive(`event ${i}`, 500, large);
  for (let i = 0; i < 600; i++) receive(`event ${i}`, 501, large);
  const kept = events.recent().flatMap((slot) => slot.events);
  expect(kept.length * 9_000).toBeLessThan(4.5 * 1_024 * 1_024);
  expect(receive('event 0', 500, large)).toBe(false);
  expect(receive('monster', 502, 'x'.repeat(10_000))).toBe(false);
});

test('one push/pull delivers a limited number of events, and the next delivers the others', () => {
  const { events, delivered } = make();
  const many = Array.from({ length: mergedEventsMax + 1 }, (_, at) => ({ name: `e${at}`, payload: null }));
  events.receiveRecent([{ ltime: 1, events: many }]);
  expect(delivered).toHaveLength(mergedEventsMax);
  events.receiveRecent([{ ltime: 1, events: many }]);
  expect(delivered).toHaveLength(many.length);
});
