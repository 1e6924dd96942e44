/**
 * Limits the bytes of key writes in progress. A change of health shares connections and the Raft log with them, and waits for all that are
 * ahead of it. So each agent and each server passes on one write of the largest size at a time, or several smaller ones.
 */
import { ExpectedError } from '../errors.ts';
import type { Clock } from '../host.ts';
import type { KeyOperation } from '../rpc.ts';
import { Admission } from './admission.ts';

/** Writes up to this size, such as those of locks, have their own queue and do not wait for larger ones. */
export const smallWriteBytesMax = 8 * 1024;
const smallBytesMax = 256 * 1024;
/** The largest value has 683 KiB in base64. */
const largeBytesMax = 768 * 1024;
/** Counted for each operation, since many short ones take time too. */
const operationBytes = 256;
/** Of each queue. */
const waitingBytesMax = 64 * 1024 * 1024;
const waitingMax = 16_384;
/** With the 7 s for which a server then waits for the leader, this is less than the timeout of a call. */
export const serverWaitMs = 2_500;

export class KeyWrites {
  readonly #small: Admission;
  readonly #large: Admission;

  /** `waitMs`: how long a write may wait for its turn. */
  constructor(clock: Clock, waitMs?: number) {
    this.#small = writeQueue(clock, smallBytesMax, waitMs);
    this.#large = writeQueue(clock, largeBytesMax, waitMs);
  }

  /** Rejects with BUSY if it has not called `write`, otherwise with the error of `write`. */
  run<Result>(operations: readonly KeyOperation[], write: () => Promise<Result>): Promise<Result> {
    let bytes = 0;
    for (const { key, value } of operations) bytes += operationBytes + key.length + value.length;
    return (bytes <= smallWriteBytesMax ? this.#small : this.#large).run(bytes, write);
  }
}

/** Weights are bytes. In order, or a steady load of shorter writes would keep the longest from ever starting. */
export function writeQueue(
  clock: Clock,
  bytesMax: number,
  waitMs?: number,
  waitingWeightMax = waitingBytesMax,
): Admission {
  return new Admission(clock, bytesMax, waitingMax, waitMs, {
    isOrdered: true,
    waitingWeightMax,
    overload: () => new ExpectedError('BUSY', 'too many writes of keys are waiting: try again later'),
  });
}
