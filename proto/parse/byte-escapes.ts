/** In the `send` of a check, `\xHH` stands for one byte, so that a text in JSON or YAML can hold a binary request. */

/** Returns the bytes of such a text. All other characters are encoded as UTF-8. */
export function bytesOfEscaped(text: string): Buffer {
  // The digits of each escape are at the odd positions.
  const parts = text.split(/\\x([\da-fA-F]{2})/);
  return Buffer.concat(parts.map((part, at) => Buffer.from(part, at % 2 === 0 ? 'utf8' : 'hex')));
}

/** Writes bytes as such a text, with an escape for all but printable ASCII. */
export function escapedBytes(bytes: Uint8Array): string {
  return Buffer.from(bytes)
    .toString('latin1')
    .replace(/[^ -~]|["\\]/g, (character) => `\\x${Buffer.from(character, 'latin1').toString('hex')}`);
}
