/**
 * Limits how many checks of each run class run at the same time. A run's class names the resource that the run
 * mostly uses. The runs of a class start in the order in which they were requested, and never delay the runs of
 * another class.
 */

import type { LightAbortSignal } from '../proto/runtime/tasks/light-abort.ts';
import type { RunClass } from '../proto/schema/check-type-table.ts';

export type { RunClass };

export type ConcurrencyLimits = Readonly<Record<RunClass, number>>;

/**
 * Hands out the slots in which checks run. The queue of waiting runs needs no size limit, because each check
 * has at most one run in it.
 */
export class ConcurrencyLimiter {
  readonly #limits: ConcurrencyLimits;
  readonly #running: Record<RunClass, number> = { process: 0, ping: 0, network: 0, host: 0 };
  readonly #waiting: Record<RunClass, Set<() => void>> = {
    process: new Set(),
    ping: new Set(),
    network: new Set(),
    host: new Set(),
  };

  constructor(limits: ConcurrencyLimits) {
    this.#limits = limits;
  }

  /**
   * Takes a free slot and returns a function that releases it, which the caller must call exactly once.
   * Returns null if no slot is free.
   */
  tryAcquire(runClass: RunClass): (() => void) | null {
    // This cannot overtake a waiting run, because waiting runs start as soon as a slot is free for them.
    return this.#hasRoom(runClass) ? this.take(runClass) : null;
  }

  /**
   * Waits until a run may start, or until the AbortSignal fires. In both cases, resolves with a function that
   * releases the slot, which the caller must call exactly once.
   */
  acquire(runClass: RunClass, signal: LightAbortSignal): Promise<() => void> {
    return new Promise((resolve) => {
      const start = () => resolve(this.take(runClass));
      const waiting = this.#waiting[runClass].add(start);
      signal.addEventListener('abort', () => {
        if (waiting.delete(start)) resolve(() => {});
      });
      this.#startWaiting(runClass);
    });
  }

  /**
   * Takes a slot even if that exceeds the limits, for a run that is already in progress. Returns a function
   * that releases the slot, which the caller must call exactly once.
   */
  take(runClass: RunClass): () => void {
    this.#running[runClass]++;
    return () => {
      this.#running[runClass]--;
      this.#startWaiting(runClass);
    };
  }

  #hasRoom(runClass: RunClass): boolean {
    return this.#running[runClass] < this.#limits[runClass];
  }

  #startWaiting(runClass: RunClass): void {
    const waiting = this.#waiting[runClass];
    for (const start of waiting) {
      if (!this.#hasRoom(runClass)) return;
      waiting.delete(start);
      start();
    }
  }
}
