import { expect, test } from 'vitest';
import { freeBytesMin } from '../../../../proto/runtime/store/free-space.ts';

test.each([
  [0, 0],
  [2, 16],
  [64, 32],
  [256, 64],
  [10_000, 1_000],
  [500_000, 2_048],
  [20_000_000, 2_048],
])('a disk of %i MiB is nearly full below %i MiB', (total, free) => {
  expect(freeBytesMin({ totalBytes: total * 2 ** 20, freeBytes: 0 })).toBe(free * 2 ** 20);
});
