import { expect, test } from 'vitest';
import { withoutMiddle } from '../../../proto/text/shorten.ts';

test('a text that is too long keeps its beginning and its end', () => {
  expect(withoutMiddle('x'.repeat(40), 40)).toBe('x'.repeat(40));
  expect(withoutMiddle(`failed: ${'x'.repeat(40)} no space`, 35)).toBe('failed: x … (truncated) …  no space');
});

test.each([30, 31, 32, 33])('a limit of %i splits no character, in code units and in bytes', (max) => {
  const text = '😀'.repeat(50);
  const [units, bytes] = [
    withoutMiddle(text, max),
    withoutMiddle(text, max, (part) => Buffer.byteLength(part)),
  ];
  for (const short of [units, bytes]) expect(short).toMatch(/^😀+ … \(truncated\) … 😀+$/u);
  expect(Math.max(units.length, Buffer.byteLength(bytes))).toBeLessThanOrEqual(max);
});
