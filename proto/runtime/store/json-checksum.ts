/**
 * Stores a checksum inside a JSON object. Parsing alone would not detect corruption, because a file usually
 * remains valid JSON when a byte changes.
 */
import { crc32 } from 'node:zlib';
import { isRecord } from '../../encoding/type-guards.ts';

export const wrongChecksumText = 'its checksum is missing or wrong';

export function withChecksum(content: object): object {
  return { ...content, checksum: crc32(JSON.stringify(content)) };
}

/** Approximate length of each part that `partsWithChecksum` yields. */
const partLength = 262_144;

/**
 * Yields the JSON text of `withChecksum({ value })` in parts, so that a long array is never in memory as one
 * string. `value` must be defined, and must not change until the last part was read.
 */
export function* partsWithChecksum(value: unknown): Generator<Buffer> {
  let text = '{"value":';
  let checksum = 0;
  for (const piece of piecesOf(value)) {
    text += piece;
    if (text.length < partLength) continue;
    const part = Buffer.from(text);
    checksum = crc32(part, checksum);
    text = '';
    yield part;
  }
  yield Buffer.from(`${text},"checksum":${crc32(`${text}}`, checksum)}}\n`);
}

/**
 * Yields the same text as `JSON.stringify` for plain data, in pieces. Each element of an array is one piece.
 */
function* piecesOf(value: unknown): Generator<string> {
  if (Array.isArray(value)) {
    yield '[';
    for (const [at, element] of value.entries())
      yield `${at === 0 ? '' : ','}${JSON.stringify(element ?? null)}`;
    yield ']';
  } else if (isRecord(value)) {
    yield '{';
    const entries = Object.entries(value).filter(([, inner]) => inner !== undefined);
    for (const [at, [key, inner]] of entries.entries()) {
      yield `${at === 0 ? '' : ','}${JSON.stringify(key)}:`;
      yield* piecesOf(inner);
    }
    yield '}';
  } else {
    yield JSON.stringify(value);
  }
}

/**
 * Verifies the checksum of an object made by `withChecksum`, and returns the object without it. Returns
 * undefined if the checksum is missing or wrong.
 */
export function verifiedContent(parsed: unknown): Readonly<Record<string, unknown>> | undefined {
  if (!isRecord(parsed)) return undefined;
  const { checksum, ...content } = parsed;
  return checksum === crc32(JSON.stringify(content)) ? content : undefined;
}
