import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { decodeText, encodeText } from '../../../proto/gossip/lossless-text.ts';

test('valid UTF-8 is decoded normally, with a byte order mark and replacement characters too', () => {
  for (const text of ['', 'web-3', 'zürich', '東京', '\ufeffbom', '\ufffd', '🐟', `${'x'.repeat(100)}ü`]) {
    expect(decodeText(Buffer.from(text))).toBe(text);
    expect(Buffer.from(encodeText(text)).toString()).toBe(text);
  }
});

test('names with different invalid bytes stay different and are encoded unchanged', () => {
  const one = Uint8Array.of(0x63, 0x61, 0x66, 0xe9);
  const other = Uint8Array.of(0x63, 0x61, 0x66, 0xe8);
  expect(decodeText(one)).not.toBe(decodeText(other));
  expect(encodeText(decodeText(one))).toEqual(one);
});

test('any bytes are the same after decoding and encoding', async () => {
  const bytes = fc.oneof(
    fc.uint8Array({ maxLength: 100 }),
    // Mostly valid UTF-8 with one invalid byte.
    fc.tuple(fc.string({ unit: 'binary' }), fc.nat(40), fc.nat(255)).map(([text, at, byte]) => {
      const invalid = new Uint8Array(Buffer.from(text));
      if (at < invalid.length) invalid[at] = byte;
      return invalid;
    }),
  );
  await fc.assert(
    fc.property(bytes, (original) => {
      expect(encodeText(decodeText(original))).toEqual(original);
    }),
  );
});

test('invalid bytes are found where Node.js finds them', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 12 }), (bytes) => {
      const lossy = Buffer.from(bytes).toString('utf8');
      const valid = !lossy.includes('\ufffd');
      expect(decodeText(bytes) === lossy).toBe(valid);
    }),
    {
      examples: [
        [Uint8Array.of(0xed, 0xa0, 0x80)],
        [Uint8Array.of(0xc0, 0x80)],
        [Uint8Array.of(0xf4, 0x90, 0x80, 0x80)],
      ],
    },
  );
});

test('a part of a larger buffer can be decoded', () => {
  expect(decodeText(Buffer.from('..web..'), 2, 5)).toBe('web');
});
