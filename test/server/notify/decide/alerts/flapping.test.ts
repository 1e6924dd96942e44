import { expect, test } from 'vitest';
import { hasExpired, withChange } from '../../../../../server/notify/decide/alerts/flapping.ts';
import type { Flap } from '../../../../../server/notify/records/problem-records.ts';

const minuteMs = 60_000;

/** Failures and recoveries in turn, at these minutes. */
function after(minutes: readonly number[]): Flap {
  return minutes.reduce<Flap | undefined>((flap, at) => withChange(flap, at * minuteMs), undefined)!;
}

test.each([
  [[0, 1, 2, 3], false],
  [[0, 0.1, 0.2, 0.3, 0.4], true],
  [[0, 3, 7, 10, 15], true],
  [[0, 3, 7, 10, 16], false],
  [[0, 4, 10, 15, 27], false],
  [[0, 1, 2, 3, 4, 5, 19], false],
])('changes at the minutes %j are flapping: %s', (minutes, flapping) => {
  expect(after(minutes).flapping).toBe(flapping);
});

test('nothing is remembered after twenty quiet minutes', () => {
  expect([19, 20].map((minutes) => hasExpired(after([0]), minutes * minuteMs))).toEqual([false, true]);
});
