/**
 * Sends the answers and stream items of one connection, by size:
 *
 *     small    at once, like Raft's messages: acknowledgements of journals, events, most reads
 *     medium   in a slice, when the write buffer has room
 *     large    in pieces, each like a medium value and only while the receiver grants credit
 */
import { encode } from '../codec.ts';
import { ExpectedError } from '../errors.ts';
import type { Clock } from '../host.ts';
import { Admission } from '../slices/admission.ts';
import { type Container, isContainer, smallBytesMax, splitValue, wholeBytesMax } from '../slices/pieces.ts';
import { runSliced, runStep } from '../slices/scheduler.ts';
import { estimateBytes } from '../slices/size.ts';
import type { SendWindow } from './flow-control.ts';
import { encodeFrame, type FrameKind } from './frames.ts';
import { LargeAnswer } from './large-answer.ts';
import type { WriteBuffer } from './write-buffer.ts';

/**
 * A connection transfers eight large answers at a time. This limits the bytes in front of a heartbeat. The receiver keeps whole answers in
 * memory, so the largest count three times: two of them leave room for two smaller ones.
 */
const transfersMax = 8;
const weightMax = 3;
const bytesPerWeight = 8 * 1024 * 1024;
/** Large answers that wait or are being sent. Each keeps references to its rows. */
export const answersPerConnectionMax = 256;
const answersPerThreadMax = 1_024;
/** An answer fails when its receiver grants no credit for this time. */
export const stalledMsMax = 10_000;

let answersOfThread = 0;

export class ResultSender {
  readonly #clock: Clock;
  readonly #writeBuffer: WriteBuffer;
  #admission: Admission | undefined;
  #answers = 0;

  constructor(clock: Clock, writeBuffer: WriteBuffer) {
    this.#clock = clock;
    this.#writeBuffer = writeBuffer;
  }

  /** Returns undefined if the value was sent at once. Stops when `window` is closed. An answer can reject with TOO_MANY_READS or TIMEOUT. */
  send(kind: 'answer' | 'item', id: number, value: unknown, window: SendWindow): Promise<void> | undefined {
    if (value instanceof LargeAnswer) return this.#relay(id, value, window);
    if (window.isClosed) return undefined;
    if (estimateBytes(value, smallBytesMax) > smallBytesMax)
      return this.#sendInSlices(kind, id, value, window);
    this.#write(kind, id, encode(value), window);
    return undefined;
  }

  async #sendInSlices(
    kind: 'answer' | 'item',
    id: number,
    value: unknown,
    window: SendWindow,
  ): Promise<void> {
    const bytes = await runStep(this.#clock, () => estimateBytes(value, wholeBytesMax));
    if (bytes <= wholeBytesMax || !isContainer(value))
      return this.#writeInSlice(kind, id, () => encode(value), window);
    if (kind === 'answer') return this.#sendLargeAnswer(id, value, window);
    for (const piece of (await runSliced(this.#clock, splitValue(value))).pieces) {
      if (!(await window.open())) return;
      await this.#writeInSlice('piece', id, () => encode(piece), window);
    }
  }

  async #sendLargeAnswer(id: number, value: Container, window: SendWindow): Promise<void> {
    if (this.#answers >= answersPerConnectionMax || answersOfThread >= answersPerThreadMax)
      throw new ExpectedError('TOO_MANY_READS');
    this.#admission ??= new Admission(this.#clock, transfersMax, answersPerConnectionMax);
    this.#answers += 1;
    answersOfThread += 1;
    try {
      // Before any wait: a follower would take a timeout for the loss of the leader.
      this.#write('large', id, undefined, window);
      const { pieces, bytes } = await runSliced(this.#clock, splitValue(value));
      await this.#admission.run(Math.min(weightMax, Math.ceil(bytes / bytesPerWeight)), async () => {
        for (const piece of pieces) {
          if (!(await this.#hasCredit(window))) return;
          await this.#writeInSlice('piece', id, () => encode(piece), window);
        }
      });
      this.#write('end', id, undefined, window);
    } finally {
      this.#answers -= 1;
      answersOfThread -= 1;
    }
  }

  /** Takes a piece only when it can pass it on, so the origin sends at the speed of the last receiver. */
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
      // The system call and the encryption count as part of the slice.
      this.#writeBuffer.flush();
      return true;
    };
    while (!(await runStep(this.#clock, tryWrite))) await this.#writeBuffer.drained();
  }

  #write(kind: FrameKind, id: number, body: Uint8Array | undefined, window: SendWindow): void {
    if (window.isClosed) return;
    window.spend(body?.length ?? 0);
    this.#writeBuffer.send(encodeFrame(kind, id, body));
  }
}
