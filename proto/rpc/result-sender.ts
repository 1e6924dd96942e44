/**
 * Sends the answers and stream items of one connection. How a value is sent depends on its size:
 *
 *     small    immediately, like Raft's messages (journal acknowledgements, events, most reads)
 *     medium   in a time slice, once the write buffer has room
 *     large    split into `piece` frames, each sent like a medium value, and only as fast as the receiver reads them
 */
import { encode } from '../encoding/codec.ts';
import { ExpectedError } from '../errors.ts';
import type { Clock } from '../runtime/host.ts';
import {
  type Container,
  isContainer,
  smallBytesMax,
  splitValue,
  wholeBytesMax,
} from '../runtime/slices/pieces.ts';
import { runSliced, runStep } from '../runtime/slices/scheduler.ts';
import { estimateBytes } from '../runtime/slices/size.ts';
import { AnswerLimits } from './answer-limits.ts';
import type { SendWindow } from './flow-control.ts';
import { encodeFrame, type FrameKind } from './frames.ts';
import { LargeAnswer } from './large-answer.ts';
import type { WriteBuffer } from './write-buffer.ts';

/**
 * How long to wait for the receiver of a large answer to accept more data (grant credit) before the answer
 * fails.
 */
export const stalledMsMax = 10_000;

export class ResultSender {
  readonly #clock: Clock;
  readonly #writeBuffer: WriteBuffer;
  #limits: AnswerLimits | undefined;

  constructor(clock: Clock, writeBuffer: WriteBuffer) {
    this.#clock = clock;
    this.#writeBuffer = writeBuffer;
  }

  /**
   * Sends an answer or a stream item. Returns undefined if the value was sent immediately, and otherwise a
   * promise. Sending stops when `window` is closed. For an answer, the promise can reject with TOO_MANY_READS
   * or TIMEOUT. `host` is the client host that reads the answer in the end, if there is one.
   */
  send(
    kind: 'answer' | 'item',
    id: number,
    value: unknown,
    window: SendWindow,
    host = '',
  ): Promise<void> | undefined {
    if (value instanceof LargeAnswer) return this.#relay(id, value, window);
    if (window.isClosed) return undefined;
    if (estimateBytes(value, smallBytesMax) > smallBytesMax)
      return this.#sendInSlices(kind, id, value, window, host);
    this.#write(kind, id, encode(value), window);
    return undefined;
  }

  async #sendInSlices(
    kind: 'answer' | 'item',
    id: number,
    value: unknown,
    window: SendWindow,
    host: string,
  ): Promise<void> {
    const bytes = await runStep(this.#clock, () => estimateBytes(value, wholeBytesMax), 'answers');
    if (bytes <= wholeBytesMax || !isContainer(value))
      return this.#writeInSlice(kind, id, () => encode(value), window);
    if (kind === 'answer') return this.#sendLargeAnswer(id, value, window, host);
    for (const piece of (await runSliced(this.#clock, splitValue(value), 'answers')).pieces) {
      if (!(await window.open())) return;
      await this.#writeInSlice('piece', id, () => encode(piece), window);
    }
  }

  #sendLargeAnswer(id: number, value: Container, window: SendWindow, host: string): Promise<void> {
    this.#limits ??= new AnswerLimits(this.#clock);
    return this.#limits.run(host, async (transfer) => {
      // Send the `large` frame first, which tells the caller that its answer is coming. The steps below may
      // have to wait. Without this frame, the call could time out, and a follower that forwarded the call
      // would conclude that it has lost the leader.
      this.#write('large', id, undefined, window);
      const { pieces, bytes } = await runSliced(this.#clock, splitValue(value), 'answers');
      await transfer(bytes, async () => {
        for (const piece of pieces) {
          if (!(await this.#hasCredit(window))) return;
          await this.#writeInSlice('piece', id, () => encode(piece), window);
        }
      });
      this.#write('end', id, undefined, window);
    });
  }

  /**
   * Forwards a large answer from another connection. The next frame is read only when the final receiver
   * accepts more data, so the original sender slows down to the speed of the final receiver.
   */
  async #relay(id: number, answer: LargeAnswer, window: SendWindow): Promise<void> {
    try {
      this.#write('large', id, undefined, window);
      while (await this.#hasCredit(window)) {
        const piece = await answer.next();
        if (piece === undefined) break;
        await this.#writeInSlice('piece', id, () => piece, window);
      }
      this.#write('end', id, undefined, window);
    } finally {
      answer.close();
    }
  }

  #hasCredit(window: SendWindow): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const timer = this.#clock.after(stalledMsMax, () => {
        reject(new ExpectedError('TIMEOUT', 'rpc error: the caller does not read its answer'));
      });
      void window.open().then((isOpen) => {
        timer.cancel();
        resolve(isOpen);
      });
    });
  }

  async #writeInSlice(
    kind: FrameKind,
    id: number,
    makeBody: () => Uint8Array,
    window: SendWindow,
  ): Promise<void> {
    const tryWrite = () => {
      if (window.isClosed) return true;
      if (this.#writeBuffer.isFull) return false;
      this.#write(kind, id, makeBody(), window);
      // Flush now, so that the time for the system call and the encryption is counted in this time slice.
      this.#writeBuffer.flush();
      return true;
    };
    while (!(await runStep(this.#clock, tryWrite, 'answers'))) await this.#writeBuffer.drained();
  }

  #write(kind: FrameKind, id: number, body: Uint8Array | undefined, window: SendWindow): void {
    if (window.isClosed) return;
    window.spend(body?.length ?? 0);
    this.#writeBuffer.send(encodeFrame(kind, id, body));
  }
}
