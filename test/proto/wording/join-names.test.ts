import { expect, test } from 'vitest';
import { joinNames } from '../../../proto/wording/join-names.ts';

test('joinNames shows five names and counts the rest', () => {
  expect(joinNames([])).toBe('');
  expect(joinNames(['a', 'b', 'c', 'd', 'e'])).toBe('a, b, c, d, e');
  expect(joinNames(['a', 'b', 'c', 'd', 'e', 'f', 'g'])).toBe('a, b, c, d, e and 2 more');
});
