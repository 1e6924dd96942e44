/**
 * Limits how many checks run at the same time, in total and per class. A class stands for the resource that a run mostly uses.
 * Runs start in the order in which they were requested, but runs of a full class do not delay other classes.
 */
import type { LightAbortSignal } from '../proto/light-abort.ts';

export type RunClass = 'process' | 'network' | 'host';

export interface ConcurrencyLimits {
  readonly runsMax: number;
  readonly runsMaxByClass: Readonly<Record<RunClass, number>>;
}

interface Waiter {
  readonly order: number;
  readonly start: () => void;
}

/** The queue needs no bound: each check has at most one run in it. */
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

  /** Takes a slot if one is free; otherwise null. The caller must call the returned function once: it frees the slot. */
  tryAcquire(runClass: RunClass): (() => void) | null {
    // No waiting run is overtaken: a run only waits while it has no free slot.
    const isFree = this.running < this.#limits.runsMax && this.#hasRoom(runClass);
    return isFree ? this.#take(runClass) : null;
  }

  /**
   * Resolves when a run may start, or when the signal aborts before that. The caller must call the returned function once, in
   * both cases: it frees the slot.
   */
  acquire(runClass: RunClass, signal: LightAbortSignal): Promise<() => void> {
    return new Promise((resolve) => {
      const waiter = { order: this.#requests++, start: () => resolve(this.#take(runClass)) };
      this.#waiting[runClass].add(waiter);
      signal.addEventListener('abort', () => {
        if (this.#waiting[runClass].delete(waiter)) resolve(() => {});
      });
      this.#startWaiting();
    });
  }

  #take(runClass: RunClass): () => void {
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

  /** The class, among those below their limit, whose first run has waited longest. */
  #nextClass(): RunClass | undefined {
    const firstOrder = (runClass: RunClass) => this.#waiting[runClass].values().next().value!.order;
    return (['process', 'network', 'host'] as const)
      .filter((runClass) => this.#waiting[runClass].size > 0)
      .filter((runClass) => this.#hasRoom(runClass))
      .toSorted((one, other) => firstOrder(one) - firstOrder(other))[0];
  }
}
