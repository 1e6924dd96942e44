import { expect, test } from 'vitest';
import {
  addOffsets,
  countEvents,
  gapAt,
  nextOffsetAfterGap,
} from '../../../../server/state/fsm/offset-gaps.ts';

const gaps = [
  { from: 11, to: 20, reason: 'a' },
  { from: 31, to: 31, reason: 'b' },
];

test('the next offset after a gap, also when two gaps follow each other', () => {
  expect([10, 11, 20, 21, 31, 32].map((offset) => gapAt(gaps, offset)?.reason)).toEqual([
    undefined,
    'a',
    'a',
    undefined,
    'b',
    undefined,
  ]);
  expect([10, 11, 20, 31].map((offset) => nextOffsetAfterGap(gaps, offset))).toEqual([10, 21, 21, 32]);
  const adjacent = [...gaps, { from: 32, to: 40, reason: 'c' }];
  expect(nextOffsetAfterGap(adjacent, 31)).toBe(41);
});

test.each([
  [1, 40, 29],
  [15, 15, 0],
  [11, 21, 1],
  [5, 4, 0],
])('offsets %d to %d contain %d events', (first, last, count) => {
  expect(countEvents(gaps, first, last)).toBe(count);
});

test.each([
  [1, 9, 10],
  [1, 10, 21],
  [1, 20, 32],
  [12, 1, 22],
])('from offset %d on, %d events later comes offset %d', (first, count, offset) => {
  expect(addOffsets(gaps, first, count)).toBe(offset);
});
