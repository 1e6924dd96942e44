/**
 * Spreads the waking of many streams over several turns of the event loop. The limit is a number and not a time, because
 * a woken stream continues in promise callbacks, whose time `scheduler.ts` cannot measure.
 */

/** Maximum number of streams of one owner that are woken together. */
export const wakesAtOnceMax = 512;

export class WakeQueue {
  /** The waiting streams of each owner, longest wait first. */
  readonly #waiting = new Map<string, Set<() => void>>();
  /** For each set that is partly woken, the number of streams that are left for later turns. */
  #left: Map<Set<() => void>, number> | undefined;

  get isEmpty(): boolean {
    return this.#waiting.size === 0;
  }

  /** `wake` must call `delete`. It can be called without a change, so the stream must check its condition again. */
  add(owner: string, wake: () => void): void {
    this.#waiting.set(owner, (this.#waiting.get(owner) ?? new Set<() => void>()).add(wake));
  }

  delete(owner: string, wake: () => void): void {
    const waiting = this.#waiting.get(owner);
    if (waiting?.delete(wake) && waiting.size === 0) this.#waiting.delete(owner);
  }

  /** Wakes all streams that wait now: the first of each owner at once, and the others in later turns. */
  wakeAll(): void {
    for (const waiting of this.#waiting.values()) {
      if (this.#left?.has(waiting)) this.#left.set(waiting, waiting.size);
      else this.#wake(waiting, waiting.size);
    }
  }

  #wake(waiting: Set<() => void>, count: number): void {
    let woken = 0;
    for (const wake of waiting) {
      wake();
      if (++woken >= Math.min(count, wakesAtOnceMax)) break;
    }
    if (woken >= count || waiting.size === 0) {
      this.#left?.delete(waiting);
      return;
    }
    this.#left ??= new Map();
    const left = this.#left.set(waiting, count - woken);
    setImmediate(() => this.#wake(waiting, left.get(waiting)!));
  }
}
