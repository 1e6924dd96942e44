/**
 * The TCP interface that gossip uses: each connection carries one request and at most one response. The
 * implementation of this interface is responsible for sockets, timeouts and limits.
 */
import type { Endpoint } from '../../../proto/runtime/host.ts';

/**
 * Why a stream ended early. `refused`: the host is up and no process listens on the port; `unreachable`:
 * there is no route; `closed`: the other side closed the connection.
 */
export type StreamFailure = 'refused' | 'unreachable' | 'timeout' | 'closed' | 'error';

/**
 * What a reader returns for each chunk: either it needs more bytes, or it is done. `reply` is sent before the
 * stream is closed, and only the accepting side may set it.
 */
export type StreamStep =
  { readonly done: false } | { readonly done: true; readonly reply: Uint8Array | null };

export const streamMore: StreamStep = { done: false };
export const streamDone: StreamStep = { done: true, reply: null };

/**
 * Reads one direction of a stream, in chunks of any size. Reading ends either when `receive` returns a done
 * step, or with one call of `fail`.
 */
export interface StreamReader {
  /** Called when the connection is established. Only used for outgoing connections. */
  open?(): void;
  receive(bytes: Uint8Array): StreamStep;
  fail(reason: StreamFailure): void;
}

export interface Streams {
  /**
   * Connects, sends `request` and passes the response to the reader, all within `timeoutMs`. The reader is
   * never called synchronously. If `reader` is null, the stream is closed after the request.
   */
  exchange(to: Endpoint, request: Uint8Array, timeoutMs: number, reader: StreamReader | null): void;
}
