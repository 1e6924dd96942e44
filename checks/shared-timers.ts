/** One timer of the clock for all checks that start at the same time, so that the process wakes up once for them. */
import type { Clock, Timer } from '../proto/host.ts';

interface Slot {
  readonly timer: Timer;
  readonly callbacks: Set<() => void>;
}

export class SharedTimers {
  readonly #clock: Clock;
  /** By time. Each check is in at most one. */
  readonly #slots = new Map<number, Slot>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls `run` at `atMs` on the monotonic clock, never within this call. A function can be pending only once. */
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
