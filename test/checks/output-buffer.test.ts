import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  firstBytes,
  OutputBuffer,
  textOf,
  truncateOutput,
  truncateTtlOutput,
} from '../../checks/output-buffer.ts';

function keep(bytesMax: number, ...chunks: string[]): string {
  const buffer = new OutputBuffer(bytesMax);
  for (const chunk of chunks) buffer.push(Buffer.from(chunk));
  return textOf(buffer.bytes());
}

test('a short output is unchanged', () => {
  expect(keep(10, 'hello')).toBe('hello');
  expect(keep(10, 'he', 'llo', '', 'world')).toBe('helloworld');
  expect(keep(10)).toBe('');
});

test('a long output keeps its start and its end, and marks the cut', () => {
  expect(keep(8, 'abcdefghijklmnop')).toBe('abcd\n... cut 8 of 16 bytes ...\nmnop');
  expect(keep(8, 'ab', 'cdef', 'ghijk', 'lmn', 'op')).toBe('abcd\n... cut 8 of 16 bytes ...\nmnop');
});

test('an output of 100 MB uses no more memory than the limit', () => {
  const buffer = new OutputBuffer(4096);
  const chunk = Buffer.alloc(65_536, 'x');
  for (let i = 0; i < 1_600; i++) buffer.push(chunk);
  expect(buffer.totalBytes).toBe(104_857_600);
  expect(buffer.bytes().length).toBeLessThan(4096 + 50);
});

test('a cut does not split characters', () => {
  for (let shift = 0; shift < 4; shift++) {
    const text = keep(16, `${'x'.repeat(shift)}${'€'.repeat(20)}`);
    expect(text).not.toContain('\ufffd');
    expect(text).toMatch(/^x*€+\n\.\.\. cut \d+ of \d+ bytes \.\.\.\n€+$/);
  }
});

test('invalid UTF-8 becomes replacement characters, and zeros stay', () => {
  const buffer = new OutputBuffer(64);
  buffer.push(Uint8Array.from([0x61, 0xff, 0x00, 0x62]));
  expect(textOf(buffer.bytes())).toBe('a\ufffd\0b');
});

test('the result does not depend on the size of the chunks', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.uint8Array({ maxLength: 40 }), { maxLength: 12 }),
      fc.integer({ min: 2, max: 64 }),
      (chunks, bytesMax) => {
        const whole = Buffer.concat(chunks);
        const atOnce = new OutputBuffer(bytesMax);
        atOnce.push(whole);
        const inPieces = new OutputBuffer(bytesMax);
        for (const chunk of chunks) inPieces.push(chunk);
        expect(Buffer.from(inPieces.bytes())).toEqual(Buffer.from(atOnce.bytes()));
        if (whole.length <= bytesMax) expect(Buffer.from(atOnce.bytes())).toEqual(whole);
      },
    ),
  );
});

test('a text is truncated in the same way', () => {
  expect(truncateOutput('short', 10)).toBe('short');
  expect(truncateOutput('abcdefghijklmnop', 8)).toBe('abcd\n... cut 8 of 16 bytes ...\nmnop');
});

test("the output of a TTL update is truncated with Consul's text", () => {
  expect(truncateTtlOutput('y'.repeat(10_000), 4096)).toBe(
    `${'y'.repeat(4096)} ... (captured 4096 of 10000 bytes)`,
  );
  expect(truncateTtlOutput('fine', 4096)).toBe('fine');
});

test('firstBytes does not split characters', () => {
  expect(textOf(firstBytes(Buffer.from('a€b'), 3))).toBe('a');
  expect(textOf(firstBytes(Buffer.from('a€b'), 4))).toBe('a€');
});
