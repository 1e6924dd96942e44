/**
 * TCP as the gossip core uses it: each connection carries one request and at most one response. The owner of the core provides
 * the sockets, timeouts and limits.
 */
import type { Endpoint } from '../../proto/host.ts';

/**
 * Why a stream ended early. `refused`: the host is up and no process listens on the port; `unreachable`: there is no route;
 * `closed`: the other side closed the connection.
 */
export type StreamFailure = 'refused' | 'unreachable' | 'timeout' | 'closed' | 'error';

/** `reply` is sent before the stream is closed. Only the accepting side may have one. */
export type StreamStep =
  | { readonly done: false }
  | { readonly done: true; readonly reply: Uint8Array | null };

export const streamMore: StreamStep = { done: false };
export const streamDone: StreamStep = { done: true, reply: null };

/** Receives one side of a stream in chunks of any size. It ends with one done step or with one `fail`. */
export interface StreamReader {
  /** Client only: the connection is established. */
  open?(): void;
  receive(bytes: Uint8Array): StreamStep;
  fail(reason: StreamFailure): void;
}

export interface Streams {
  /**
   * Connects, sends `request` and passes the response to the reader, all within `timeoutMs`. The reader is never called within
   * this call. Without a reader the stream is closed after the request.
   */
  exchange(to: Endpoint, request: Uint8Array, timeoutMs: number, reader: StreamReader | null): void;
}
