/**
 * Limits how many checks run at the same time, in total and per run class. A run's class names the resource
 * that the run mostly uses. Runs start in the order in which they were requested, but a class that has
 * reached its limit does not delay the runs of other classes.
 */
import type { LightAbortSignal } from '../proto/runtime/tasks/light-abort.ts';

export type RunClass = 'process' | 'network' | 'host';

export interface ConcurrencyLimits {
  readonly runsMax: number;
  readonly runsMaxByClass: Readonly<Record<RunClass, number>>;
}

interface Waiter {
  readonly order: number;
  readonly start: () => void;
}

/**
 * Hands out the slots in which checks run. The queue of waiting runs needs no size limit, because each check
 * has at most one run in it.
 */
export class ConcurrencyLimiter {
  readonly #limits: ConcurrencyLimits;
  readonly #running: Record<RunClass, number> = { process: 0, network: 0, host: 0 };
  readonly #waiting: Record<RunClass, Set<Waiter>> = {
    process: new Set(),
    network: new Set(),
    host: new Set(),
  };
  #requests = 0;

  constructor(limits: ConcurrencyLimits) {
    this.#limits = limits;
  }

  get running(): number {
    return this.#running.process + this.#running.network + this.#running.host;
  }

  get waiting(): number {
    return this.#waiting.process.size + this.#waiting.network.size + this.#waiting.host.size;
  }

  /**
   * Takes a free slot and returns a function that releases it, which the caller must call exactly once.
   * Returns null if no slot is free.
   */
  tryAcquire(runClass: RunClass): (() => void) | null {
    // This cannot overtake a waiting run, because waiting runs start as soon as a slot is free for them.
    const isFree = this.running < this.#limits.runsMax && this.#hasRoom(runClass);
    return isFree ? this.take(runClass) : null;
  }

  /**
   * Waits until a run may start, or until the AbortSignal fires. In both cases, resolves with a function that
   * releases the slot, which the caller must call exactly once.
   */
  acquire(runClass: RunClass, signal: LightAbortSignal): Promise<() => void> {
    return new Promise((resolve) => {
      const waiter = { order: this.#requests++, start: () => resolve(this.take(runClass)) };
      this.#waiting[runClass].add(waiter);
      signal.addEventListener('abort', () => {
        if (this.#waiting[runClass].delete(waiter)) resolve(() => {});
      });
      this.#startWaiting();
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
      this.#startWaiting();
    };
  }

  #hasRoom(runClass: RunClass): boolean {
    return this.#running[runClass] < this.#limits.runsMaxByClass[runClass];
  }

  #startWaiting(): void {
    while (this.waiting > 0 && this.running < this.#limits.runsMax) {
      const runClass = this.#nextClass();
      if (runClass === undefined) return;
      const [waiter] = this.#waiting[runClass];
      this.#waiting[runClass].delete(waiter!);
      waiter!.start();
    }
  }

  /**
   * Picks the class that may start a run next: among the classes below their limit, the class with the
   * longest-waiting run.
   */
  #nextClass(): RunClass | undefined {
    const firstOrder = (runClass: RunClass) => this.#waiting[runClass].values().next().value!.order;
    return (['process', 'network', 'host'] as const)
      .filter((runClass) => this.#waiting[runClass].size > 0)
      .filter((runClass) => this.#hasRoom(runClass))
      .toSorted((one, other) => firstOrder(one) - firstOrder(other))[0];
  }
}
