import { expect, test } from 'vitest';
import {
  confirmationsRequired,
  extraPushPullDelayMs,
  pushPullIntervalMs,
  queryTimeoutMs,
  reconnectChance,
  scaleTimeout,
  suspicionMinMs,
  suspicionTimeoutMs,
  transmitLimit,
} from '../../../../agent/gossip/core/formulas.ts';

test.each([
  [1, 4],
  [9, 4],
  [10, 8],
  [99, 8],
  [100, 12],
  [5_000, 16],
])('with %i members each broadcast is sent %i times', (members, times) => {
  expect(transmitLimit(4, members)).toBe(times);
});

test.each([
  [2, 0],
  [3, 0],
  [4, 2],
  [1_000, 2],
])('with %i members %i confirmations reduce the timeout to its minimum', (members, others) => {
  expect(confirmationsRequired(4, members)).toBe(others);
});

// The example in docs/internals/gossip-protocol.md, Failure detection.
test('with ten members the suspicion timeout is 24 s, with one confirmation 11.38 s, with two 4 s', () => {
  const minMs = suspicionMinMs(4, 10, 1_000);
  expect(minMs).toBe(4_000);
  expect([0, 1, 2].map((count) => suspicionTimeoutMs(minMs, 6 * minMs, count, 2))).toEqual([
    24_000, 11_381, 4_000,
  ]);
  expect(suspicionTimeoutMs(minMs, 6 * minMs, 0, 0)).toBe(4_000);
});

test('the minimum suspicion timeout grows with the truncated logarithm of the members', () => {
  expect(suspicionMinMs(4, 1, 1_000)).toBe(4_000);
  expect(suspicionMinMs(4, 50, 1_000)).toBe(6_792);
  expect(suspicionMinMs(6, 1_000, 5_000)).toBe(90_000);
});

test.each([
  [32, 30_000],
  [33, 60_000],
  [64, 60_000],
  [65, 90_000],
  [128, 90_000],
  [5_000, 270_000],
])('with %i members the push/pull interval is %i ms', (members, intervalMs) => {
  expect(pushPullIntervalMs(30_000, members)).toBe(intervalMs);
});

test('the delay of an extra push/pull grows with the member list only beyond 500 members', () => {
  const delaysMs = [2, 500, 5_000].map((members) => extraPushPullDelayMs(30_000, members));
  expect(delaysMs).toEqual([3_000, 3_000, 30_000]);
});

test('the default query timeout is 3.2 s in a small cluster', () => {
  expect(queryTimeoutMs(200, 16, 9)).toBe(3_200);
  expect(queryTimeoutMs(200, 16, 10)).toBe(6_400);
});

test('timeouts grow up to eightfold with the health score', () => {
  expect([0, 3, 7].map((score) => scaleTimeout(1_000, score))).toEqual([1_000, 4_000, 8_000]);
});

test('the reconnect probability is the share of failed members', () => {
  expect(reconnectChance(1, 100)).toBe(0.01);
  expect(reconnectChance(5, 0)).toBe(1);
  expect(reconnectChance(80, 20)).toBe(1);
});
