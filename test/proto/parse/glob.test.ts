import { expect, test } from 'vitest';
import { matchesGlob } from '../../../proto/parse/glob.ts';

test.each([
  ['web-*', 'web-1', true],
  ['web-*', 'WEB-', true],
  ['web-*', 'web', false],
  ['*', '', true],
  ['w?b', 'web', true],
  ['w?b', 'wb', false],
  ['*a*b', 'xaab', true],
  ['*a*b', 'xaba', false],
  ['a.c', 'abc', false],
  ['', '', true],
  ['', 'a', false],
  ['a**', 'a', true],
])('%s and %s: %s', (pattern, text, expected) => {
  expect(matchesGlob(pattern, text)).toBe(expected);
});

test('a pattern of many wildcards does not take exponential time', () => {
  expect(matchesGlob(`${'*a'.repeat(200)}b`, 'a'.repeat(500))).toBe(false);
});
