import { expect, test } from 'vitest';
import { StoredEvent } from '../../../proto/rpc/event-page.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { draftEvent } from '../../../proto/schema/event-draft.ts';
import { EventCache } from '../../../server/events/event-cache.ts';

function event(offset: number): HealthEvent {
  return {
    Schema: 1,
    Offset: offset,
    Time: '2026-11-22T03:12:00.000Z',
    ...draftEvent({ Kind: 'node.failed', Node: 'ü' }),
  };
}

function filled(from: number, to: number, bytesMax = 1_000_000): EventCache {
  const recent = new EventCache(bytesMax);
  for (let offset = from; offset <= to; offset++) recent.append(StoredEvent.from(event(offset)));
  return recent;
}

const bytesOfOne = StoredEvent.from(event(10)).json.length;

test('a stored event is parsed once', () => {
  const stored = new StoredEvent(7, StoredEvent.from(event(7)).json);
  expect(stored.event).toEqual(event(7));
  expect(stored.event).toBe(stored.event);
});

test('pages are limited by count and bytes but have at least one event', () => {
  const recent = filled(10, 99);
  const read = (offset: number, limit: number, bytesMax: number): number[] | undefined =>
    recent.read(offset, { limit, bytesMax })?.map((stored) => stored.offset);
  expect(read(9, 5, 10_000)).toBeUndefined();
  expect(read(10, 3, 10_000)).toEqual([10, 11, 12]);
  expect(read(98, 5, 10_000)).toEqual([98, 99]);
  expect(read(20, 5, 1)).toEqual([20]);
  expect(read(20, 5, bytesOfOne * 2)).toEqual([20, 21]);
});

test('a full cache drops only durable events', () => {
  const recent = filled(10, 59, bytesOfOne * 20);
  recent.shrink(20);
  expect(recent.first).toBe(20);
  recent.shrink(59);
  expect(recent.first).toBeGreaterThanOrEqual(40);
  expect(recent.first).toBeLessThan(46);
  const before = recent.first;
  recent.shrink(59);
  expect(recent.first).toBe(before);
});

test('events are found by offset, also after a gap', () => {
  const recent = filled(10, 30);
  recent.append(StoredEvent.from(event(500)));
  expect([9, 10, 30, 31, 500, 501].map((offset) => recent.get(offset)?.offset)).toEqual([
    undefined,
    10,
    30,
    undefined,
    500,
    undefined,
  ]);
});

test('a page ends at a gap', () => {
  const recent = filled(10, 30);
  recent.append(StoredEvent.from(event(500)));
  const all = { limit: 100, bytesMax: 1_000_000 };
  expect(recent.read(29, all)?.map(({ offset }) => offset)).toEqual([29, 30]);
  expect(recent.read(31, all)).toBeUndefined();
  expect(recent.read(500, all)?.map(({ offset }) => offset)).toEqual([500]);
});

test('appending an event twice is a bug', () => {
  expect(() => filled(1, 3).append(StoredEvent.from(event(3)))).toThrow('event 3 after 3');
});
