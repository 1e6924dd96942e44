/** Encodes and decodes tags, the meta field of alive messages. */
import { ExpectedError } from '../../errors.ts';
import { decodeOrError } from '../decode-error.ts';
import { encodeWithType, mapCodec, readOrZero, text } from '../go-struct.ts';
import { decodeText } from '../lossless-text.ts';
import { MsgpackReader } from '../msgpack.ts';

/** memberlist's maximum size of a member's meta field, in bytes. */
export const metaBytesMax = 512;

const tagsMark = 0xff;
const tagMap = mapCodec(text);

/** Throws BAD_REQUEST when the encoded tags are longer than `metaBytesMax`. */
export function encodeTags(tags: ReadonlyMap<string, string>): Uint8Array {
  const meta = encodeWithType(tagsMark, tagMap, tags);
  if (meta.length <= metaBytesMax) return meta;
  const [longest] = [...tags].sort(([, a], [, b]) => b.length - a.length);
  throw new ExpectedError(
    'BAD_REQUEST',
    `the tags have ${meta.length} bytes when encoded; the maximum is ${metaBytesMax}. The longest tag is ${longest?.[0]}`,
  );
}

/**
 * Decodes the tags in a meta field. Very old Serf versions send only the value of the tag `role`. Invalid
 * data results in an empty map.
 */
export function decodeTags(meta: Uint8Array): ReadonlyMap<string, string> {
  if (meta[0] !== tagsMark) return new Map([['role', decodeText(meta)]]);
  const decoded = decodeOrError(() => readOrZero(new MsgpackReader(meta, 1), tagMap));
  return decoded.message ?? new Map();
}
