/**
 * Clocks and timers of the host. The monotonic clock starts at boot, so that the schedules of checks survive
 * a restart of the agent.
 */
import type { Clock, Timer } from './host.ts';

/** Longest delay that `setTimeout` supports. With a longer delay, Node.js fires the timer immediately. */
const delayMsMax = 2 ** 31 - 1;

export interface HostClockOptions {
  /** Whether pending timers keep the process alive. Default: false. */
  readonly keepAlive?: boolean;
}

export function hostClock({ keepAlive = false }: HostClockOptions = {}): Clock {
  return {
    nowMs,
    wallMs: () => Date.now(),
    after: (delayMs, run) => new HostTimer(delayMs, run, keepAlive),
  };
}

/**
 * Milliseconds from boot to the start of this process. `nowMs` adds `performance.now()` to it, which is much
 * faster than calling `hrtime` each time.
 */
const startedAtMs = Number(process.hrtime.bigint()) / 1e6 - performance.now();

function nowMs(): number {
  return startedAtMs + performance.now();
}

class HostTimer implements Timer {
  #timeout: NodeJS.Timeout | null = null;

  constructor(delayMs: number, run: () => void, keepAlive: boolean) {
    this.#start(nowMs() + delayMs, run, keepAlive);
  }

  cancel(): void {
    if (this.#timeout !== null) clearTimeout(this.#timeout);
    this.#timeout = null;
  }

  /**
   * Schedules `run` for `dueMs`. A Node.js timer may fire a millisecond early, so this starts another timer
   * if the time has not come yet. A delay of 50 ms or more gets that millisecond added, and so needs one timer.
   */
  #start(dueMs: number, run: () => void, keepAlive: boolean): void {
    const leftMs = Math.max(0, Math.ceil(dueMs - nowMs()));
    const delayMs = Math.min(delayMsMax, leftMs < 50 ? leftMs : leftMs + 1);
    const timeout = setTimeout(() => {
      this.#timeout = null;
      if (nowMs() >= dueMs) run();
      else this.#start(dueMs, run, keepAlive);
    }, delayMs);
    if (!keepAlive) timeout.unref();
    this.#timeout = timeout;
  }
}
