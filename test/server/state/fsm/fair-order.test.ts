import { expect, test } from 'vitest';
import { excessKeys } from '../../../../server/state/fsm/fair-order.ts';

test('a full table drops the oldest entries of the host that has the most', () => {
  const table = new Map(['a1', 'b1', 'b2', 'b3', 'c1'].map((key) => [key, { node: key[0]! }]));
  expect(excessKeys(table, 5)).toEqual([]);
  expect(excessKeys(table, 3)).toEqual(['b2', 'b1']);
  expect(excessKeys(table, 2)).toContain('a1');
});
