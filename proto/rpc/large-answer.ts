/**
 * Reassembles large RPC answers and stream items, which `result-sender.ts` splits into several `piece`
 * frames.
 */

import { decode } from '../encoding/codec.ts';
import { ExpectedError, isExpected } from '../errors.ts';
import type { Clock } from '../runtime/host.ts';
import { PieceJoiner } from '../runtime/slices/pieces.ts';
import { runStep } from '../runtime/slices/scheduler.ts';
import type { ReceiveWindow } from './flow-control.ts';
import { CallTimeout } from './pending-calls.ts';

/** Maximum time that the transfer of one large answer may take. */
export const transferMsMax = 120_000;

/**
 * The body of a `piece` frame, which carries one part of a large value. The body is decoded only when it is
 * read, so that the decoding can run in a time slice.
 */
export class EncodedPiece {
  readonly bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }
}

/**
 * Reassembles a value from the piece `first` and the following pieces in `window`. Returns undefined if the
 * stream ends before the value is complete. Rejects with TOO_LARGE if the pieces exceed `bytesMax`.
 */
export async function joinPieces(
  clock: Clock,
  first: unknown,
  window: ReceiveWindow,
  bytesMax: number,
): Promise<unknown> {
  const joiner = new PieceJoiner();
  let received = 0;
  for (let piece = first; piece !== undefined; piece = (await window.take())?.value) {
    const bytes = bytesOf(piece);
    received += bytes.length;
    if (received > bytesMax) throw answerTooLarge(bytesMax);
    const value = await runStep(clock, () => joiner.add(decode(bytes)));
    if (value !== undefined) return value;
  }
  return undefined;
}

/**
 * A large RPC answer that is split into several frames, which are still arriving. If an RPC handler returns
 * this object, the frames are forwarded to the handler's caller without being decoded.
 */
export class LargeAnswer {
  readonly #clock: Clock;
  readonly #window: ReceiveWindow;
  /** Tells the sender to stop, unless it has finished. */
  readonly close: () => void;

  constructor(clock: Clock, window: ReceiveWindow, onClose: () => void, timeoutMs = transferMsMax) {
    this.#clock = clock;
    this.#window = window;
    const timer = clock.after(timeoutMs, () => {
      window.end(new CallTimeout(`rpc error: a large answer took more than ${timeoutMs} ms`, true));
      onClose();
    });
    this.close = () => {
      timer.cancel();
      window.end(new ExpectedError('STOPPING', 'the call was cancelled'));
      onClose();
    };
  }

  /** Returns the next part of the answer, still encoded, or undefined after the last part. */
  async next(): Promise<Uint8Array | undefined> {
    try {
      const piece = await this.#window.take();
      return piece && bytesOf(piece.value);
    } catch (error) {
      if (!isExpected(error, 'CONNECTION_LOST')) throw error;
      throw new ExpectedError(error.code, error.message, { data: interrupted });
    }
  }

  async decode(bytesMax: number, signal?: AbortSignal): Promise<unknown> {
    signal?.addEventListener('abort', this.close);
    try {
      const first = await this.#window.take();
      const value = await joinPieces(this.#clock, first?.value, this.#window, bytesMax);
      if (value === undefined) throw new ExpectedError('PROTOCOL', 'a large answer is incomplete');
      return value;
    } finally {
      signal?.removeEventListener('abort', this.close);
      this.close();
    }
  }
}

export function answerTooLarge(bytesMax: number): ExpectedError {
  return new ExpectedError('TOO_LARGE', `an answer is larger than the limit of ${bytesMax} bytes`);
}

const interrupted = 'relay interrupted';

/**
 * Whether the error means that a server lost its connection to the leader while it was forwarding the
 * leader's answer. The call can be retried on the same server.
 */
export function isInterruptedRelay(error: unknown): boolean {
  return isExpected(error) && error.data === interrupted;
}

function bytesOf(piece: unknown): Uint8Array {
  if (piece instanceof EncodedPiece) return piece.bytes;
  throw new ExpectedError('PROTOCOL', 'expected a piece of a large value');
}
