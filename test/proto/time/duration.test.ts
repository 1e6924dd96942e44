import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  durationFromNanoseconds,
  durationText,
  formatDuration,
  parseDuration,
} from '../../../proto/time/duration.ts';

test.each([
  ['10s', 10_000],
  ['1.5s', 1_500],
  ['.5s', 500],
  ['1h2m3s', 3_723_000],
  ['100us', 0.1],
  ['1µs', 0.001],
  ['250ms', 250],
  ['-5s', -5_000],
  ['+5s', 5_000],
  ['0', 0],
  ['90m', 5_400_000],
])('%s is %d ms', (text, ms) => {
  expect(parseDuration(text)).toEqual({ ok: true, ms });
});

test.each([
  ['10', 'time: missing unit in duration "10"'],
  ['10 s', 'time: unknown unit " s" in duration "10 s"'],
  ['1w', 'time: unknown unit "w" in duration "1w"'],
  ['10 parsecs', 'time: unknown unit " parsecs" in duration "10 parsecs"'],
  ['', 'time: invalid duration ""'],
  ['abc', 'time: invalid duration "abc"'],
  ['s', 'time: invalid duration "s"'],
  ['-', 'time: invalid duration "-"'],
  ['1s2', 'time: missing unit in duration "1s2"'],
  ['9999999999h', 'time: invalid duration "9999999999h"'],
])('%j is refused with the message of Go', (text, message) => {
  expect(parseDuration(text)).toEqual({ ok: false, message });
});

test.each([
  [0, '0s'],
  [1, '1ms'],
  [1_500, '1.5s'],
  [90_000, '1m30s'],
  [3_600_000, '1h0m0s'],
  [0.5, '500µs'],
  [0.0005, '500ns'],
  [-5_000, '-5s'],
])('%d ms is printed as %s', (ms, text) => {
  expect(formatDuration(ms)).toBe(text);
});

test.each([
  [-1, '0 s', '0 s'],
  [250, '0 s', '250 ms'],
  [89_000, '1 min', '1 min 29 s'],
  [117_000, '2 min', '1 min 57 s'],
  [3_590_000, '1 h', '59 min 50 s'],
  [191_000, '3 min', '3 min 11 s'],
  [86_400_000, '24 h', '24 h'],
  [100.5 * 3_600_000, '4 days 4 h', '4 days 4 h 30 min'],
  [34.5 * 86_400_000, '34 days', '34 days 12 h'],
])('people read %d ms as %s, or exactly as %s', (ms, rounded, exact) => {
  expect([durationText(ms), durationText(ms, 'exact')]).toEqual([rounded, exact]);
});

test('a JSON number is in nanoseconds', () => {
  expect(durationFromNanoseconds(15_000_000_000)).toBe(15_000);
});

test('a formatted duration is parsed to the same duration', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: -1e9, max: 1e9 }), (ms) => {
      expect(parseDuration(formatDuration(ms))).toEqual({ ok: true, ms: expect.closeTo(ms, 3) });
    }),
  );
});
