/** For how long this agent has run without a pause. The leader asks that before it logs a past absence that a member reports. */
import type { Clock, Timer } from '../../proto/host.ts';

const intervalMs = 4_000;
/** A timer that is later than this shows a pause. */
const lateMs = 1_000;

export class Uptime {
  readonly #clock: Clock;
  #sinceMs: number;
  #last: { readonly nowMs: number; readonly wallMs: number };
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#sinceMs = clock.nowMs();
    this.#last = { nowMs: clock.nowMs(), wallMs: clock.wallMs() };
    this.#tick();
  }

  /** Since the start or the last pause. A pause of less than 5 s may go unnoticed. */
  runningMs(): number {
    const now = { nowMs: this.#clock.nowMs(), wallMs: this.#clock.wallMs() };
    // The monotonic clock stands still while the host is suspended.
    const elapsedMs = Math.max(now.nowMs - this.#last.nowMs, now.wallMs - this.#last.wallMs);
    if (elapsedMs > intervalMs + lateMs) this.#sinceMs = now.nowMs;
    this.#last = now;
    return now.nowMs - this.#sinceMs;
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #tick(): void {
    this.runningMs();
    this.#timer = this.#clock.after(intervalMs, () => this.#tick());
  }
}
