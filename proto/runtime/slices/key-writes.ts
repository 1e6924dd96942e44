/**
 * Limits the bytes of key/value writes in progress. Health changes use the same connections and the same Raft
 * log, so they must wait behind every key/value write that is ahead of them. To keep that wait short, each
 * agent and server passes on only one write of the maximum size at a time, or several smaller writes.
 */
import { ExpectedError } from '../../errors.ts';
import type { KeyOperation } from '../../rpc/rpc.ts';
import type { Clock } from '../host.ts';
import { Admission } from './admission.ts';

/** Writes up to this size, such as those of locks, have their own queue and do not wait for larger ones. */
export const smallWriteBytesMax = 8 * 1024;
const smallBytesMax = 256 * 1024;
/**
 * Maximum total size in bytes of the large key/value writes in progress. It has room for one value of the
 * maximum size, which takes 683 KiB in base64.
 */
const largeBytesMax = 768 * 1024;
/**
 * Bytes that are added to the size of each operation of a write, so that a write with many tiny operations
 * counts as the expensive write that it is.
 */
const operationBytes = 256;
/** Maximum bytes of waiting writes in each queue. */
const waitingBytesMax = 64 * 1024 * 1024;
const waitingMax = 16_384;
/**
 * How long a write may wait in a server's queue. Together with the 7 s that the server may then wait for the
 * leader, this stays below the timeout of an RPC call.
 */
export const serverWaitMs = 2_500;

export class KeyWrites {
  readonly #small: Admission;
  readonly #large: Admission;

  /** `waitMs`: how long a write may wait for its turn. */
  constructor(clock: Clock, waitMs?: number) {
    this.#small = writeQueue(clock, smallBytesMax, waitMs);
    this.#large = writeQueue(clock, largeBytesMax, waitMs);
  }

  /**
   * Calls `write` when it is the turn of these operations. Rejects with BUSY, without having called `write`,
   * if the queue is full or the wait is too long.
   */
  run<Result>(operations: readonly KeyOperation[], write: () => Promise<Result>): Promise<Result> {
    let bytes = 0;
    for (const { key, value } of operations) bytes += operationBytes + key.length + value.length;
    return (bytes <= smallWriteBytesMax ? this.#small : this.#large).run(bytes, write);
  }
}

/**
 * Creates a queue for writes, weighted by their size in bytes. Writes start strictly in order, because
 * otherwise a steady load of small writes would starve the largest.
 */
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
