/**
 * A timer and a clock that count only the time in which this process runs. After a pause (SIGSTOP, a migrated
 * virtual machine, a blocked event loop) an ordinary timer fires before the data that arrived during the
 * pause is read, so a service that has responded would be reported as timed out.
 */
import type { Clock, Timer } from '../host.ts';

/**
 * Maximum number of parts into which the delay is divided, each with its own timer. If the process was
 * paused, only the part in which the pause happened is repeated, not the whole delay.
 */
const partsMax = 10;
const partMsMin = 100;
/** If a timer fires at least this many milliseconds late, the process is assumed to have been paused. */
const pauseMsMin = 50;
/**
 * Minimum time to keep waiting after the process was paused, so that the process can read the data that
 * arrived in the meantime.
 */
const restMsMin = 100;

/**
 * Calls `run` after this process has been running for `delayMs`. A pause may add up to a tenth of the delay.
 * On a host where every timer fires late, the wait is at most twice as long.
 */
export function afterRunning(clock: Pick<Clock, 'nowMs' | 'after'>, delayMs: number, run: () => void): Timer {
  const parts = Math.min(partsMax, Math.max(1, Math.floor(delayMs / partMsMin)));
  const partMs = delayMs / parts;
  let left = parts;
  let repeats = parts;
  let endMs = clock.nowMs() + delayMs;
  const wait = (): Timer => {
    const dueMs = endMs - (left - 1) * partMs;
    return clock.after(Math.max(0, dueMs - clock.nowMs()), () => {
      const nowMs = clock.nowMs();
      if (nowMs - dueMs >= pauseMsMin && repeats > 0) {
        repeats -= 1;
        endMs = nowMs + Math.max(restMsMin, left * partMs);
      } else left -= 1;
      if (left === 0) run();
      else timer = wait();
    });
  };
  let timer = wait();
  return { cancel: () => timer.cancel() };
}

/**
 * A monotonic clock that stands still while this process is paused. A server measures with it how long others
 * have been silent, because the server cannot read their messages during its own pause and must not blame
 * them for that time.
 *
 * The clock has no timer. Its owner reads it regularly, and the time between two readings counts as at most
 * `intervalMsMax`. For example, with a limit of 1 s, a pause of an hour advances the clock by 1 s. So the
 * clock may be slower than real time, but never faster. Do not use it for a promise that must end in real
 * time, such as Raft's lease.
 */
export class RunningClock {
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #intervalMsMax: number;
  #lastReadMs: number;
  #totalMs = 0;
  #lapMs = 0;

  /** `intervalMsMax` is the longest time between two readings that the owner expects without a pause. */
  constructor(clock: Pick<Clock, 'nowMs'>, intervalMsMax: number) {
    this.#clock = clock;
    this.#intervalMsMax = intervalMsMax;
    this.#lastReadMs = clock.nowMs();
  }

  /** Milliseconds for which the process has run since this clock was created. */
  nowMs(): number {
    this.#advance();
    return this.#totalMs;
  }

  /**
   * Milliseconds for which the process has run since the previous call of this method, or since this clock
   * was created.
   */
  lapMs(): number {
    this.#advance();
    const lapMs = this.#lapMs;
    this.#lapMs = 0;
    return lapMs;
  }

  #advance(): void {
    const readMs = this.#clock.nowMs();
    const passedMs = Math.min(readMs - this.#lastReadMs, this.#intervalMsMax);
    this.#lastReadMs = readMs;
    this.#totalMs += passedMs;
    this.#lapMs += passedMs;
  }
}
