/** A checksum inside a JSON object: most changed bytes leave a file valid JSON. */
import { crc32 } from 'node:zlib';
import { isRecord } from '../type-guards.ts';

export const wrongChecksumText = 'its checksum is missing or wrong';

export function withChecksum(content: object): object {
  return { ...content, checksum: crc32(JSON.stringify(content)) };
}

/** The content that was passed to `withChecksum`; undefined if `parsed` is anything else. */
export function verifiedContent(parsed: unknown): Readonly<Record<string, unknown>> | undefined {
  if (!isRecord(parsed)) return undefined;
  const { checksum, ...content } = parsed;
  return checksum === crc32(JSON.stringify(content)) ? content : undefined;
}
