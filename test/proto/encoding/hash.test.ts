import { expect, test } from 'vitest';
import { fnvMix, hashBytes, hashText } from '../../../proto/encoding/hash.ts';

test('bytes and text have the FNV-1a hash', () => {
  // Published test vectors of the 32-bit variant.
  expect(hashText('')).toBe(0x811c9dc5);
  expect(hashText('a')).toBe(0xe40c292c);
  expect(hashBytes(Buffer.from('foobar'))).toBe(0xbf9cf968);
});

test('one changed bit changes about half of the hash', () => {
  const bits = (value: number) => (value >>> 0).toString(2).replaceAll('0', '').length;
  let changed = 0;
  for (let i = 0; i < 1_000; i++) changed += bits(fnvMix(1, i) ^ fnvMix(1, i ^ 1));
  expect(changed / 1_000).toBeGreaterThan(12);
  expect(changed / 1_000).toBeLessThan(20);
});
