/**
 * Limits how many reads or writes run at the same time. Further tasks wait in a queue, and are rejected if
 * they wait too long.
 */
import { ExpectedError } from '../../errors.ts';
import type { Clock } from '../host.ts';

export const admissionWaitMs = 20_000;

interface Waiter {
  readonly weight: number;
  readonly start: () => void;
}

export interface AdmissionOptions {
  /**
   * Whether tasks start strictly in order of arrival. By default, a light task may overtake heavier tasks
   * that are waiting.
   */
  readonly isOrdered?: boolean;
  /** Maximum total weight of the waiting tasks. Default: no limit. */
  readonly waitingWeightMax?: number;
  /** The error for a task that is rejected. Default: TOO_MANY_READS. */
  readonly overload?: () => ExpectedError;
}

export class Admission {
  readonly #clock: Clock;
  readonly #capacity: number;
  readonly #waitingMax: number;
  readonly #waitMs: number;
  readonly #options: Required<AdmissionOptions>;
  readonly #waiting = new Set<Waiter>();
  #waitingWeight = 0;
  #running = 0;

  /**
   * `capacity` is the maximum total weight of running tasks. A task that is heavier than `capacity` runs
   * alone.
   */
  constructor(
    clock: Clock,
    capacity: number,
    waitingMax: number,
    waitMs = admissionWaitMs,
    options: AdmissionOptions = {},
  ) {
    this.#clock = clock;
    this.#capacity = capacity;
    this.#waitingMax = waitingMax;
    this.#waitMs = waitMs;
    const overload = () => new ExpectedError('TOO_MANY_READS');
    this.#options = { isOrdered: false, waitingWeightMax: Number.POSITIVE_INFINITY, overload, ...options };
  }

  /** Whether no task is running or waiting. */
  get isIdle(): boolean {
    return this.#running === 0 && this.#waiting.size === 0;
  }

  /**
   * Runs `task` once there is capacity for its weight. Rejects with the `overload` error if the queue is full
   * or the wait is longer than `waitMs`, and otherwise passes on the task's error.
   */
  async run<Result>(weight: number, task: () => Promise<Result>): Promise<Result> {
    const isNext = !this.#options.isOrdered || this.#waiting.size === 0;
    if (isNext && this.#fits(weight)) this.#running += weight;
    else await this.#wait(weight);
    try {
      return await task();
    } finally {
      this.#running -= weight;
      this.#startWaiting();
    }
  }

  #fits(weight: number): boolean {
    return this.#running === 0 || this.#running + weight <= this.#capacity;
  }

  #startWaiting(): void {
    for (const waiter of this.#waiting) {
      if (this.#fits(waiter.weight)) waiter.start();
      else if (this.#options.isOrdered) return;
    }
  }

  #wait(weight: number): Promise<void> {
    const { waitingWeightMax, overload } = this.#options;
    if (this.#waiting.size >= this.#waitingMax || this.#waitingWeight + weight > waitingWeightMax)
      throw overload();
    return new Promise((resolve, reject) => {
      const remove = () => {
        this.#waiting.delete(waiter);
        this.#waitingWeight -= weight;
      };
      const timer = this.#clock.after(this.#waitMs, () => {
        remove();
        reject(overload());
        if (this.#options.isOrdered) this.#startWaiting();
      });
      const start = () => {
        timer.cancel();
        remove();
        this.#running += weight;
        resolve();
      };
      const waiter = { weight, start };
      this.#waiting.add(waiter);
      this.#waitingWeight += weight;
    });
  }
}
