/** Limits how many reads are in progress. The others wait, and are rejected when that takes too long. */
import { ExpectedError } from '../errors.ts';
import type { Clock } from '../host.ts';

export const admissionWaitMs = 20_000;

interface Waiter {
  readonly weight: number;
  readonly start: () => void;
}

export class Admission {
  readonly #clock: Clock;
  readonly #waitingMax: number;
  readonly #waitMs: number;
  readonly #waiting = new Set<Waiter>();
  #free: number;

  /** `capacity` is the highest sum of the weights of running tasks. */
  constructor(clock: Clock, capacity: number, waitingMax: number, waitMs = admissionWaitMs) {
    this.#clock = clock;
    this.#free = capacity;
    this.#waitingMax = waitingMax;
    this.#waitMs = waitMs;
  }

  /** A light task may pass heavy ones that wait. Rejects with TOO_MANY_READS, or with the error of `task`. */
  async run<Result>(weight: number, task: () => Promise<Result>): Promise<Result> {
    if (weight <= this.#free) this.#free -= weight;
    else await this.#wait(weight);
    try {
      return await task();
    } finally {
      this.#free += weight;
      for (const waiter of this.#waiting) if (waiter.weight <= this.#free) waiter.start();
    }
  }

  #wait(weight: number): Promise<void> {
    if (this.#waiting.size >= this.#waitingMax) throw new ExpectedError('TOO_MANY_READS');
    return new Promise((resolve, reject) => {
      const timer = this.#clock.after(this.#waitMs, () => {
        this.#waiting.delete(waiter);
        reject(new ExpectedError('TOO_MANY_READS'));
      });
      const start = () => {
        timer.cancel();
        this.#waiting.delete(waiter);
        this.#free -= weight;
        resolve();
      };
      const waiter = { weight, start };
      this.#waiting.add(waiter);
    });
  }
}
