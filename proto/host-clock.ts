/** Clocks and timers of the host. The monotonic clock starts at boot, so that the schedules of checks survive a restart of the agent. */
import type { Clock, Timer } from './host.ts';

/** Longest delay of a Node timer. It fires immediately for longer ones. */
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

/** Time between boot and the start of this process. `performance.now()` is much faster than `hrtime`. */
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

  /** Node's timers may fire a millisecond early. This one never does. */
  #start(dueMs: number, run: () => void, keepAlive: boolean): void {
    const delayMs = Math.min(delayMsMax, Math.max(0, Math.ceil(dueMs - nowMs())));
    const timeout = setTimeout(() => {
      this.#timeout = null;
      if (nowMs() >= dueMs) run();
      else this.#start(dueMs, run, keepAlive);
    }, delayMs);
    if (!keepAlive) timeout.unref();
    this.#timeout = timeout;
  }
}
