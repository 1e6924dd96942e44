/**
 * Converts between strings and bytes that should be UTF-8 but may not be, without loss. An invalid byte is
 * decoded as the lone surrogate U+DC00 + byte, which valid UTF-8 never contains, and is encoded as the same
 * byte again. As a result, different names stay different, and messages are passed on unchanged. Python's
 * `surrogateescape` does the same.
 */

const escapeBase = 0xdc00;
const loneEscapes = /[\udc80-\udcff]/u;
const asciiLoopMax = 64;

export function decodeText(bytes: Uint8Array, start = 0, end = bytes.length): string {
  // Most names and tags are short ASCII, for which a loop is faster than Buffer.
  if (end - start <= asciiLoopMax) {
    let text = '';
    let position = start;
    for (; position < end; position++) {
      const byte = bytes[position]!;
      if (byte >= 0x80) break;
      text += String.fromCharCode(byte);
    }
    if (position === end) return text;
  }
  const text = Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start).toString('utf8');
  return text.includes('\ufffd') ? decodeInvalid(bytes, start, end) : text;
}

export function encodeText(text: string): Uint8Array {
  return loneEscapes.test(text) ? encodeInvalid(text) : plainBytes(Buffer.from(text, 'utf8'));
}

function decodeInvalid(bytes: Uint8Array, start: number, end: number): string {
  const characters: string[] = [];
  let position = start;
  while (position < end) {
    const lead = bytes[position]!;
    const length = sequenceLength(bytes, position, end);
    if (length === 0) {
      characters.push(String.fromCharCode(escapeBase + lead));
      position += 1;
      continue;
    }
    let point = length === 1 ? lead : lead & (0xff >> (length + 1));
    for (let i = 1; i < length; i++) point = (point << 6) | (bytes[position + i]! & 0x3f);
    characters.push(String.fromCodePoint(point));
    position += length;
  }
  return characters.join('');
}

function encodeInvalid(text: string): Uint8Array {
  const parts: Buffer[] = [];
  for (const character of text) {
    const unit = character.charCodeAt(0);
    const escaped = character.length === 1 && unit >= escapeBase + 0x80 && unit <= escapeBase + 0xff;
    parts.push(escaped ? Buffer.of(unit - escapeBase) : Buffer.from(character, 'utf8'));
  }
  return plainBytes(Buffer.concat(parts));
}

/**
 * Returns the length in bytes of the UTF-8 sequence at `position`, or 0 if it is not well-formed (Unicode 15,
 * table 3-7).
 */
function sequenceLength(bytes: Uint8Array, position: number, end: number): number {
  const lead = bytes[position]!;
  if (lead < 0x80) return 1;
  if (lead < 0xc2 || lead > 0xf4) return 0;
  const length = lead >= 0xf0 ? 4 : lead >= 0xe0 ? 3 : 2;
  if (position + length > end) return 0;
  for (let i = 1; i < length; i++) if ((bytes[position + i]! & 0xc0) !== 0x80) return 0;
  const second = bytes[position + 1]!;
  if (lead === 0xe0 && second < 0xa0) return 0;
  if (lead === 0xed && second > 0x9f) return 0;
  if (lead === 0xf0 && second < 0x90) return 0;
  if (lead === 0xf4 && second > 0x8f) return 0;
  return length;
}

/** Returns a plain Uint8Array view of a Buffer, without copying. */
export function plainBytes(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
}
