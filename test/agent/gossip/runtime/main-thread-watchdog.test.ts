import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import {
  heartbeatIntervalMs,
  monitorMainThread,
  resumedEvent,
  stalledEvent,
  startHeartbeat,
} from '../../../../agent/gossip/runtime/main-thread-watchdog.ts';
import type { FromThread } from '../../../../agent/gossip/runtime/thread-messages.ts';

beforeEach(() => vi.useFakeTimers());
afterEach(() => vi.useRealTimers());

function make() {
  const heartbeats = new Int32Array(new SharedArrayBuffer(4));
  const events: string[] = [];
  const posted: FromThread[] = [];
  const stopWatching = monitorMainThread({
    heartbeats,
    gossip: { fireEvent: (name, payload) => events.push(`${name} ${Buffer.from(payload).toString()}`) },
    channel: { post: (message) => posted.push(message) },
    name: 'web',
  });
  return { heartbeats, events, posted, stopWatching };
}

test('a running main thread is not reported', () => {
  const { heartbeats, events, posted, stopWatching } = make();
  const stop = startHeartbeat(heartbeats);
  vi.advanceTimersByTime(60 * heartbeatIntervalMs);
  expect(heartbeats[0]).toBeGreaterThan(50);
  expect([events, posted]).toEqual([[], []]);
  stop();
  stopWatching();
});

test('a blocked main thread is reported to the cluster once, and to the agent when it runs again', () => {
  const { heartbeats, events, posted, stopWatching } = make();
  vi.advanceTimersByTime(4 * heartbeatIntervalMs);
  expect(events).toEqual([]);
  vi.advanceTimersByTime(4 * heartbeatIntervalMs);
  expect(events).toEqual([`${stalledEvent} {"Node":"web","Ms":5000}`]);
  heartbeats[0]! += 1;
  vi.advanceTimersByTime(heartbeatIntervalMs);
  expect(events[1]).toBe(`${resumedEvent} {"Node":"web","Ms":8000}`);
  expect(posted).toEqual([{ message: { kind: 'main-stall', stallMs: 8_000 } }]);
  stopWatching();
});

test('a short pause is not reported', () => {
  const { heartbeats, events, posted, stopWatching } = make();
  vi.advanceTimersByTime(3 * heartbeatIntervalMs);
  heartbeats[0]! += 1;
  vi.advanceTimersByTime(heartbeatIntervalMs);
  expect([events, posted]).toEqual([[], []]);
  stopWatching();
});
