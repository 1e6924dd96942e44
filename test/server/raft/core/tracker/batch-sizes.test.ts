import { expect, test } from 'vitest';
import { BatchSizes } from '../../../../../server/raft/core/tracker/batch-sizes.ts';

test('a batch counts until its last entry is removed', () => {
  const sizes = new BatchSizes();
  sizes.add(3, 300);
  sizes.add(5, 200);
  sizes.removeTo(2);
  expect(sizes.bytes).toBe(500);
  sizes.removeTo(4);
  expect(sizes.bytes).toBe(200);
  sizes.removeTo(5);
  sizes.removeTo(5);
  expect(sizes.bytes).toBe(0);
});

test('count and bytes are right after many calls', () => {
  const sizes = new BatchSizes();
  for (let index = 1; index <= 1000; index++) {
    sizes.add(index, 10);
    if (index % 7 === 0) sizes.removeTo(index - 3);
  }
  expect(sizes).toMatchObject({ count: 9, bytes: 90 });
  sizes.clear();
  expect(sizes).toMatchObject({ count: 0, bytes: 0 });
  sizes.add(1, 5);
  expect(sizes).toMatchObject({ count: 1, bytes: 5 });
});
