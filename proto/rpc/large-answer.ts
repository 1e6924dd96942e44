/** The receiving side of values that `result-sender.ts` sends in pieces. */
import { decode } from '../codec.ts';
import { ExpectedError, isExpected } from '../errors.ts';
import type { Clock } from '../host.ts';
import { PieceJoiner } from '../slices/pieces.ts';
import { runStep } from '../slices/scheduler.ts';
import type { ReceiveWindow } from './flow-control.ts';

/** Time from the start of a large answer to its end. */
export const transferMsMax = 120_000;

/** The body of a `piece` frame. It is decoded when it is read, in a slice. */
export class EncodedPiece {
  readonly bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }
}

/** Reads the rest of the value that begins with `first`. Undefined if the window ends before that. Rejects with TOO_LARGE above `bytesMax`. */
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
    if (received > bytesMax)
      throw new ExpectedError('TOO_LARGE', `an answer is larger than the limit of ${bytesMax} bytes`);
    const value = await runStep(clock, () => joiner.add(decode(bytes)));
    if (value !== undefined) return value;
  }
  return undefined;
}

/** An answer whose pieces are still arriving. If a handler returns it, they are passed on without decoding. */
export class LargeAnswer {
  readonly #clock: Clock;
  readonly #window: ReceiveWindow;
  /** Tells the sender to stop, unless it has finished. */
  readonly close: () => void;

  constructor(clock: Clock, window: ReceiveWindow, onClose: () => void) {
    this.#clock = clock;
    this.#window = window;
    const timer = clock.after(transferMsMax, () => {
      window.end(
        new ExpectedError('TIMEOUT', `rpc error: a large answer took more than ${transferMsMax} ms`),
      );
      onClose();
    });
    this.close = () => {
      timer.cancel();
      window.end(new ExpectedError('STOPPING', 'the call was cancelled'));
      onClose();
    };
  }

  /** The next encoded piece; undefined after the last. */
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

const interrupted = 'relay interrupted';

/** Whether a server lost the leader while it passed on an answer. The same server can answer again. */
export function isInterruptedRelay(error: unknown): boolean {
  return isExpected(error) && error.data === interrupted;
}

function bytesOf(piece: unknown): Uint8Array {
  if (piece instanceof EncodedPiece) return piece.bytes;
  throw new ExpectedError('PROTOCOL', 'expected a piece of a large value');
}
