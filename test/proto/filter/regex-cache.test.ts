import { expect, test } from 'vitest';
import { RegexCache } from '../../../proto/filter/regex-cache.ts';

test('the memory that a pattern gains while matching counts, and a removed pattern still works', () => {
  const cache = new RegexCache(13_000);
  const oldest = cache.get('web');
  cache.get('[a-z]{30}\\d');
  expect(cache.get('web')).toBe(oldest);
  expect(cache.test('[a-z]{30}\\d', 'a'.repeat(40))).toBe(false);
  expect(cache.get('web')).not.toBe(oldest);
  expect(cache.test('web', 'web-1')).toBe(true);
});
