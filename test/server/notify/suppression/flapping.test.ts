import { expect, test } from 'vitest';
import { type Flap, percentOf, updateFlap } from '../../../../server/notify/suppression/flapping.ts';

const startMs = Date.parse('2026-12-21T03:00:00Z');
const minuteMs = 60_000;

/** Changes at these times, in minutes after the start. */
function after(minutes: readonly number[]): Flap | null {
  return minutes.reduce<Flap | null>((flap, at) => updateFlap(flap, startMs + at * minuteMs, true), null);
}

test('changes have the weights of Nagios', () => {
  expect(percentOf(0)).toBe(0);
  expect(percentOf(2 ** 20 - 1)).toBeCloseTo(100);
  expect(percentOf(1)).toBeCloseTo(6.25);
  expect(percentOf(2 ** 19)).toBeCloseTo(3.75);
});

test('the fourth change within a short time is flapping, however fast they come', () => {
  expect(after([0, 1, 2])?.flapping).toBe(false);
  expect(after([0, 1, 2, 3])?.flapping).toBe(true);
  expect(after([0, 0.1, 0.2, 0.3])?.flapping).toBe(true);
});

test('changes that are far apart are not flapping', () => {
  expect(after([0, 8, 16, 24, 32, 40])?.flapping).toBe(false);
});

test('it stays flapping between the two thresholds, and is steady at the lower one', () => {
  const flap = after([0, 1, 2, 3])!;
  const steadyMs = startMs + 21 * minuteMs;
  expect(updateFlap(flap, steadyMs - 1, false)?.flapping).toBe(true);
  expect(updateFlap(flap, steadyMs, false)?.flapping).toBe(false);
  // Looking at it more often changes nothing.
  let often: Flap | null = flap;
  for (let atMs = flap.atClusterMs; atMs < steadyMs; atMs += 7_000) often = updateFlap(often, atMs, false);
  expect([often?.flapping, updateFlap(often, steadyMs, false)?.flapping]).toEqual([true, false]);
});

test('nothing is remembered after twenty quiet minutes', () => {
  expect(updateFlap(after([0]), startMs + 20 * minuteMs, false)).toBeNull();
  expect(updateFlap(after([0, 1, 2, 3]), startMs + 1e10, false)).toBeNull();
});

test('a clock that is set back does not keep a check flapping', () => {
  const flap = updateFlap(after([0, 1, 2, 3]), startMs - 1e9, false)!;
  expect(flap.flapping).toBe(true);
  expect(updateFlap(flap, startMs - 1e9 + 20 * minuteMs, false)).toBeNull();
});
