/**
 * Generates the ticks for the Raft core. After a pause of the process there is only one late tick, however
 * long the pause was. No messages could be received in that time, so the missing heartbeats must not trigger
 * an election.
 */
import type { Clock, Timer } from '../../../proto/runtime/host.ts';

export class Ticker {
  readonly #clock: Clock;
  readonly #tickMs: number;
  readonly #onTick: (tick: { readonly isLate: boolean }) => void;
  #dueMs = 0;
  /** Wall clock minus monotonic clock when the next tick was scheduled. */
  #differenceMs = 0;
  #timer: Timer | null = null;

  constructor(clock: Clock, tickMs: number, onTick: (tick: { readonly isLate: boolean }) => void) {
    this.#clock = clock;
    this.#tickMs = tickMs;
    this.#onTick = onTick;
  }

  /** Starts the ticks, unless they are running. */
  start(): void {
    if (this.#timer !== null) return;
    this.#dueMs = this.#clock.nowMs();
    this.#differenceMs = this.#measureDifference();
    this.#schedule();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  /**
   * Whether the process was paused: a tick is overdue by more than its length. Some monotonic clocks stop
   * while the host is suspended, so a jump of the wall clock counts too.
   */
  get isLate(): boolean {
    const overdueMs = this.#clock.nowMs() - this.#dueMs;
    return overdueMs > this.#tickMs || this.#measureDifference() - this.#differenceMs > this.#tickMs;
  }

  #measureDifference(): number {
    return this.#clock.wallMs() - this.#clock.nowMs();
  }

  #schedule(): void {
    const nowMs = this.#clock.nowMs();
    this.#dueMs = (this.isLate ? nowMs : this.#dueMs) + this.#tickMs;
    this.#differenceMs = this.#measureDifference();
    this.#timer = this.#clock.after(Math.max(0, this.#dueMs - nowMs), () => {
      const { isLate } = this;
      this.#schedule();
      this.#onTick({ isLate });
    });
  }
}
