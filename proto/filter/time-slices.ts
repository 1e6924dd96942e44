/** Slices for loops that also await other things. Plain computations use `runSliced`, whose budget these share. */
import { ExpectedError } from '../errors.ts';
import type { Clock } from '../host.ts';
import { countTime, isBudgetUsed } from '../slices/scheduler.ts';

/** Length of a slice. Raft heartbeats are 100 ms apart. */
const sliceMsMax = 10;
/** Length of the first slice in a busy turn, in which hundreds may begin. Enough for the newest events of a subscriber. */
const firstSliceMs = 0.25;

/** Only one computation runs a slice per turn of the event loop. */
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

  /** Time of all parts so far. */
  get usedMs(): number {
    return this.#totalMs + this.#sliceMs;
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
   * Returns undefined within a slice, otherwise a promise for the next one. Throws BAD_REQUEST if all slices
   * together exceed the limit.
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
