/** For how long this agent has run without a pause. The leader asks that before it logs a past absence that a member reports. */
import type { Clock, Timer } from '../../proto/host.ts';
import type { RpcCalls } from '../../proto/rpc.ts';
import type { StoredValue } from '../local/registrations.ts';

const intervalMs = 4_000;
/** A timer that is later than this shows a pause. */
const lateMs = 1_000;
const earlierMax = 8;

type Period = readonly [fromMs: number, untilMs: number];

/** Times without a pause or restart, in Unix milliseconds. */
export interface Runs {
  readonly sinceMs: number;
  readonly earlier: readonly Period[];
}

export class Uptime {
  readonly #clock: Clock;
  readonly #runs: StoredValue<Runs>;
  readonly #lastLeave: Period | null;
  #sinceMs: number;
  #last: { readonly nowMs: number; readonly wallMs: number };
  #timer: Timer | undefined;

  /** `lastRanMs`: Unix milliseconds at which the previous process is known to have run; `leftMs`: at which it left, if it did. */
  constructor(clock: Clock, runs: StoredValue<Runs>, lastRanMs: number, leftMs?: number) {
    this.#lastLeave = leftMs === undefined ? null : [leftMs, clock.wallMs()];
    this.#clock = clock;
    this.#runs = runs;
    this.#beginRun(lastRanMs);
    this.#sinceMs = clock.nowMs();
    this.#last = { nowMs: clock.nowMs(), wallMs: clock.wallMs() };
    this.#tick();
  }

  /** Since the start or the last pause. A pause of less than 5 s may go unnoticed. */
  runningMs(): number {
    const now = { nowMs: this.#clock.nowMs(), wallMs: this.#clock.wallMs() };
    // The monotonic clock stands still while the host is suspended.
    const elapsedMs = Math.max(now.nowMs - this.#last.nowMs, now.wallMs - this.#last.wallMs);
    if (elapsedMs > intervalMs + lateMs) {
      this.#sinceMs = now.nowMs;
      this.#beginRun(this.#last.wallMs);
    }
    this.#last = now;
    return now.nowMs - this.#sinceMs;
  }

  report(): RpcCalls['agent.uptime']['answer'] {
    const runningMs = this.runningMs();
    const wallMs = this.#clock.wallMs();
    const agesOf = ([fromMs, untilMs]: Period) => ({
      fromAgoMs: wallMs - fromMs,
      untilAgoMs: wallMs - untilMs,
    });
    const earlierRuns = (this.#runs.read()?.earlier ?? []).map(agesOf);
    return { runningMs, earlierRuns, ...(this.#lastLeave && { lastLeave: agesOf(this.#lastLeave) }) };
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #beginRun(lastRanMs: number): void {
    const last = this.#runs.read();
    const earlier = last === undefined ? [] : [...last.earlier, [last.sinceMs, lastRanMs] as const];
    this.#runs.write({ sinceMs: this.#clock.wallMs(), earlier: earlier.slice(-earlierMax) });
  }

  #tick(): void {
    this.runningMs();
    this.#timer = this.#clock.after(intervalMs, () => this.#tick());
  }
}
