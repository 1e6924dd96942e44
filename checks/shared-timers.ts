/**
 * Lets all checks that start at the same time share one timer, so that the process wakes up only once for
 * them.
 */
import type { Clock, Timer } from '../proto/runtime/host.ts';

interface Slot {
  readonly timer: Timer;
  readonly callbacks: Set<() => void>;
}

export class SharedTimers {
  readonly #clock: Clock;
  /** The pending timers, keyed by their due time. Each check is in at most one slot. */
  readonly #slots = new Map<number, Slot>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Calls `run` at `atMs` on the monotonic clock, always asynchronously. Do not schedule a function again
   * while it is still pending.
   */
  at(atMs: number, run: () => void): Timer {
    const { timer, callbacks } = this.#slots.get(atMs) ?? this.#add(atMs);
    callbacks.add(run);
    return {
      cancel: () => {
        if (!callbacks.delete(run) || callbacks.size > 0) return;
        timer.cancel();
        if (this.#slots.get(atMs)?.timer === timer) this.#slots.delete(atMs);
      },
    };
  }

  #add(atMs: number): Slot {
    const callbacks = new Set<() => void>();
    const timer = this.#clock.after(Math.max(0, atMs - this.#clock.nowMs()), () => {
      this.#slots.delete(atMs);
      for (const run of callbacks) run();
      callbacks.clear();
    });
    const slot = { timer, callbacks };
    this.#slots.set(atMs, slot);
    return slot;
  }
}
