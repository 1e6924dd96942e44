/**
 * Spreads the waking of many streams over several turns of the event loop. The limit is a number and not a
 * time, because a woken stream continues in promise callbacks, whose time `scheduler.ts` cannot measure.
 */

/** Maximum number of streams that are woken together. */
export const wakesAtOnceMax = 512;

export class WakeQueue {
  /**
   * The functions that wake the waiting streams, longest wait first. Each must delete itself from this set.
   * It can be called without a change, so the stream must check its condition again.
   */
  readonly waiting = new Set<() => void>();
  /** The number of streams that are left for later turns. */
  #left = 0;

  /** Wakes all streams that wait now: the first at once, and the others in later turns. */
  wakeAll(): void {
    const isWaking = this.#left > 0;
    this.#left = this.waiting.size;
    if (!isWaking) this.#wakeSome();
  }

  #wakeSome(): void {
    let count = Math.min(this.#left, wakesAtOnceMax);
    this.#left -= count;
    for (const wake of this.waiting) {
      if (--count < 0) break;
      wake();
    }
    if (this.#left > 0) setImmediate(() => this.#wakeSome());
  }
}
