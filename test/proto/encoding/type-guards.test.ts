import { expect, test } from 'vitest';
import { isIntegerIn, isOneOf, isRecord, isStringOfLength } from '../../../proto/encoding/type-guards.ts';

test.each([
  [{}, true],
  [{ a: 1 }, true],
  [null, false],
  [[], false],
  ['text', false],
  [undefined, false],
])('isRecord: %j', (value, expected) => {
  expect(isRecord(value)).toBe(expected);
});

test.each([
  ['', 0, true],
  ['', 1, false],
  ['abc', 1, true],
  ['abcd', 1, false],
  [3, 0, false],
  [undefined, 0, false],
])('string length: %j, at least %d and at most 3', (value, min, expected) => {
  expect(isStringOfLength(value, min, 3)).toBe(expected);
});

test.each([
  [0, true],
  [10, true],
  [11, false],
  [-1, false],
  [1.5, false],
  ['1', false],
  [Number.NaN, false],
  [Number.POSITIVE_INFINITY, false],
])('integer from 0 to 10: %j', (value, expected) => {
  expect(isIntegerIn(value, 0, 10)).toBe(expected);
});

test('an unsafe integer is refused', () => {
  expect(isIntegerIn(Number.MAX_SAFE_INTEGER, 0)).toBe(true);
  expect(isIntegerIn(2 ** 53, 0)).toBe(false);
});

test('isOneOf accepts only the given words', () => {
  expect(isOneOf('b', ['a', 'b'])).toBe(true);
  expect(isOneOf('c', ['a', 'b'])).toBe(false);
  expect(isOneOf(undefined, ['a', 'b'])).toBe(false);
});
