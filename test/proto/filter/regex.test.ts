import { expect, test } from 'vitest';
import { compileRegex } from '../../../proto/filter/regex.ts';

test('regular expressions have the syntax of RE2', () => {
  const cases: Array<[string, string, boolean]> = [
    ['(?i)WEB', 'my-web-1', true],
    ['(?i:A)b', 'AB', false],
    ['a.b', 'a\nb', false],
    ['(?s)a.b', 'a\nb', true],
    ['(?m)^b$', 'a\nb\nc', true],
    ['^b$', 'a\nb\nc', false],
    ['\\Aweb\\z', 'web', true],
    ['\\Qa.b\\E+', 'a.bbb', true],
    ['(?P<name>a)(?<other>b)', 'ab', true],
    ['[[:alpha:]]+[[:^digit:]]', 'ab-', true],
    ['\\x{1F600}', '😀', true],
    ['a{,2}', 'a{,2}', true],
    ['', 'x', true],
  ];
  for (const [pattern, text, expected] of cases) {
    expect([pattern, text, compileRegex(pattern).test(text)]).toEqual([pattern, text, expected]);
  }
});

test('an invalid pattern is refused with the message of Go', () => {
  const cases: Array<[string, string]> = [
    ['a(b', 'error parsing regexp: missing closing ): `a(b`'],
    ['(?=a)', 'error parsing regexp: invalid or unsupported Perl syntax: `(?=`'],
    ['(a)\\1', 'error parsing regexp: invalid escape sequence: `\\1`'],
    ['a**', 'error parsing regexp: invalid nested repetition operator: `**`'],
  ];
  for (const [pattern, message] of cases) {
    expect(() => compileRegex(pattern)).toThrow(expect.objectContaining({ code: 'BAD_REQUEST', message }));
  }
});

test('a pattern that is too large is refused without compiling it', () => {
  const patterns = ['(a?){1000}b', 'a{1000}'.repeat(140), '((a?b?c?){30}){30}', 'a'.repeat(600)];
  for (const pattern of patterns) expect(() => compileRegex(pattern)).toThrow(/too large: more than 500/);
  expect(() => compileRegex('a'.repeat(1_001))).toThrow(/1000 characters/);
  const address = '^([0-9]{1,3}\\.){3}[0-9]{1,3}(:[0-9]{1,5})?$';
  expect(compileRegex(address).test('10.0.0.1:8500')).toBe(true);
  const uuid = '[0-9a-f]{8}-([0-9a-f]{4}-){3}[0-9a-f]{12}';
  expect(compileRegex(uuid).test('id d844104c-66ad-4c78-b383-39de19630abe.')).toBe(true);
});

test('the product of pattern size and text length is limited', () => {
  const regex = compileRegex('(a?){100}b');
  expect(regex.test('a'.repeat(4_096))).toBe(false);
  expect(() => regex.test('a'.repeat(10_000))).toThrow(/too large for a text of this length/);
});

test('Unicode classes and wide ranges that ignore case count for the size', () => {
  for (const part of ['\\pL'.repeat(20), '[а-\\x{ffff}]', '[一-龥]']) {
    expect(compileRegex(`(?i)${part}`).test('一'.repeat(20))).toBe(true);
    expect(() => compileRegex(`(?i)${part.repeat(13)}`)).toThrow(/too large/);
  }
});
