/**
 * Limits the memory that the open streams and running calls of one client host retain on a server. A request counts until
 * its handler has ended, even if the host has cancelled it or has closed the connection.
 */
import { ExpectedError } from '../errors.ts';

/** Streams have their own limit, so that the watches of API clients cannot keep an agent from reporting its checks. */
export const retainedBytesMax = { calls: 128 * 2 ** 20, streams: 384 * 2 ** 20 };
type Kind = keyof typeof retainedBytesMax;

/** Estimated memory of a handler without its parameters. */
const handlerBytes = { calls: 8 * 1024, streams: 16 * 1024 };
/** Estimated memory of a decoded value and its validated copy, without the characters of a string. */
const valueBytes = 128;
/** Estimated memory of a compiled filter expression per character. `regex-cache.ts` limits its regular expressions. */
const expressionBytes = 192;
/** No longer expression is compiled; see `parseFilter`. */
const expressionLengthMax = 4_096;

export class RequestMemory {
  readonly #used = { calls: new Map<string, number>(), streams: new Map<string, number>() };

  /**
   * Counts a request, and returns the function that releases it. `encodedBytes` is the size of its frame. Throws BUSY if
   * the request would take the host beyond its limit.
   */
  reserve(host: string, kind: Kind, params: unknown, encodedBytes: number): () => void {
    const used = this.#used[kind];
    // A character can take two bytes, and a filter keeps a second copy of tags in lower case.
    const bytes = handlerBytes[kind] + 4 * encodedBytes + overheadOf(params, '', kind);
    const total = (used.get(host) ?? 0) + bytes;
    if (total > retainedBytesMax[kind]) {
      const limit = `limit ${retainedBytesMax[kind] / 2 ** 20} MiB`;
      throw new ExpectedError(
        'BUSY',
        `the ${kind} of this host use too much memory on the server (${limit})`,
      );
    }
    used.set(host, total);
    return () => {
      const left = used.get(host)! - bytes;
      if (left === 0) used.delete(host);
      else used.set(host, left);
    };
  }
}

/** Estimates the bytes that the value of the field `key` takes in addition to its encoded size. */
function overheadOf(value: unknown, key: string, kind: Kind): number {
  if (typeof value === 'string' && (key === 'filter' || key === 'expression'))
    return valueBytes + expressionBytes * Math.min(value.length, expressionLengthMax);
  if (typeof value !== 'object' || value === null) return valueBytes;
  // A byte field keeps the whole received chunk in memory. Calls end soon, and many of them share one chunk.
  if (value instanceof Uint8Array) return valueBytes + (kind === 'streams' ? value.buffer.byteLength : 0);
  let bytes = valueBytes;
  if (Array.isArray(value)) for (const item of value) bytes += overheadOf(item, '', kind);
  else for (const name in value) bytes += overheadOf(value[name as keyof object], name, kind);
  return bytes;
}
