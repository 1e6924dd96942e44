/**
 * Splits a long computation into time slices, so that it does not block the event loop. Use this for loops
 * that also await other things, and `runSliced` for purely synchronous computations. Both share one time
 * budget per turn of the event loop.
 */
import { ExpectedError } from '../errors.ts';
import type { Clock } from '../runtime/host.ts';
import { countTime, isBudgetUsed } from '../runtime/slices/scheduler.ts';

/** Maximum length of a time slice. It is well below the 100 ms between Raft heartbeats. */
const sliceMsMax = 10;
/**
 * Length of a computation's first time slice if other computations have already used up the time budget of
 * this event loop turn. The slice is short because hundreds of computations may start in one turn.
 */
const firstSliceMs = 0.25;

/**
 * End of the queue of waiting computations. The queue lets only one computation resume per turn of the event
 * loop.
 */
let lastTurn: Promise<void> = Promise.resolve();

export class TimeSlices {
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #totalMsMax: number;
  #sliceMs = 0;
  #totalMs = 0;

  constructor(clock: Pick<Clock, 'nowMs'>, totalMsMax = Number.POSITIVE_INFINITY) {
    this.#clock = clock;
    this.#totalMsMax = totalMsMax;
  }

  /** Runs a small part of the computation and counts its time. */
  run<Result>(part: () => Result): Result {
    const beganMs = this.#clock.nowMs();
    const result = part();
    const usedMs = this.#clock.nowMs() - beganMs;
    this.#sliceMs += usedMs;
    countTime(usedMs);
    return result;
  }

  /**
   * Returns undefined while the current slice has time left, and otherwise a promise that resolves when the
   * next slice may start. Throws BAD_REQUEST if all slices together exceed `totalMsMax`.
   */
  next(): Promise<void> | undefined {
    if (this.#sliceMs < (this.#totalMs === 0 && isBudgetUsed() ? firstSliceMs : sliceMsMax)) return undefined;
    this.#totalMs += this.#sliceMs;
    this.#sliceMs = 0;
    if (this.#totalMs > this.#totalMsMax) {
      const text = `the query used more than ${this.#totalMsMax / 1000} s of CPU time: use a simpler filter or ask for fewer results`;
      throw new ExpectedError('BAD_REQUEST', text);
    }
    lastTurn = lastTurn.then(() => new Promise((resolve) => setImmediate(resolve)));
    return lastTurn;
  }
}
