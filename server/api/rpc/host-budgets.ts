/**
 * Limits the open requests of each client host where they arrive: the number of its connections, and the
 * memory that its streams and calls retain. A request counts until its handler has ended, even if the host
 * has cancelled it or has closed the connection.
 */
import { ExpectedError } from '../../../proto/errors.ts';
import type { RpcConnection } from '../../../proto/rpc/connection.ts';

/** An agent normally has one connection, and a few more while it changes its server or a command runs. */
const connectionsMax = 16;
/**
 * Streams have their own limit, so that the watches of API clients cannot keep an agent from reporting its
 * checks.
 */
const retainedBytesMax = { calls: 128 * 2 ** 20, streams: 384 * 2 ** 20 };
type Kind = keyof typeof retainedBytesMax;

/**
 * What a request counts without its parameters. A host can therefore have fewer than 8,192 calls, which is
 * half of what a follower can forward to the leader (`callsWaitingMax`).
 */
const handlerBytes = 16 * 1024;
/** Estimated memory of a decoded value and its validated copy, without the characters of a string. */
const valueBytes = 128;
/**
 * Estimated memory of a compiled filter expression per character. `regex-cache.ts` limits its regular
 * expressions.
 */
const expressionBytes = 192;
/** No longer expression is compiled; see `parseFilter`. */
const expressionLengthMax = 4_096;

export class HostBudgets {
  readonly #connections = new Map<string, Set<RpcConnection>>();
  readonly #used = { calls: new Map<string, number>(), streams: new Map<string, number>() };

  /**
   * Counts a connection. If the host has too many, the oldest is closed, because it may be left over from
   * before a restart of the host.
   */
  add(host: string, connection: RpcConnection): void {
    const open = this.#connections.getOrInsertComputed(host, () => new Set()).add(connection);
    void connection.closed.then(() => {
      if (open.delete(connection) && open.size === 0) this.#connections.delete(host);
    });
    if (open.size <= connectionsMax) return;
    const [oldest] = open;
    open.delete(oldest!);
    oldest!.drop('this host has too many connections');
  }

  /**
   * Counts a request, and returns the function that releases it. `encodedBytes` is the size of its frame.
   * Throws BUSY if the request would take the host beyond its limit.
   */
  reserve(host: string, kind: Kind, params: unknown, encodedBytes: number): () => void {
    const used = this.#used[kind];
    // A character can take two bytes, and a filter keeps a second copy of tags in lower case.
    const bytes = handlerBytes + 4 * encodedBytes + overheadOf(params, '', kind);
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
