import { expect, test } from 'vitest';
import { growArray, growCapacity } from '../../../../../agent/gossip/core/members/growable-array.ts';

test('an array grows a little more than needed', () => {
  expect([0, 15, 16, 1_600].map(growCapacity)).toEqual([16, 16, 18, 1_701]);
});

test('a grown array keeps its content', () => {
  expect(growArray(Uint32Array.of(1, 2), new Uint32Array(4))).toEqual(Uint32Array.of(1, 2, 0, 0));
});
