/** When this server had a leader. It is sampled, because a paused server does not notice that it has lost its leader. */
import type { Clock } from '../../proto/host.ts';
import type { LeaderPeriod } from '../../proto/rpc.ts';
import { every } from '../../proto/tasks.ts';

const intervalMs = 1_000;
const periodsMax = 16;

export class LeaderPeriods {
  readonly #clock: Clock;
  /** Monotonic milliseconds, oldest first. */
  #periods: Array<{ readonly fromMs: number; untilMs: number }> = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  run(hasLeader: () => boolean, signal: AbortSignal): Promise<void> {
    return every({ clock: this.#clock, signal, intervalMs }, () => {
      if (!hasLeader()) return;
      const nowMs = this.#clock.nowMs();
      const last = this.#periods.at(-1);
      if (last !== undefined && nowMs - last.untilMs < 1.5 * intervalMs) last.untilMs = nowMs;
      else this.#periods = [...this.#periods, { fromMs: nowMs, untilMs: nowMs }].slice(-periodsMax);
    });
  }

  list(): LeaderPeriod[] {
    const nowMs = this.#clock.nowMs();
    return this.#periods.map(({ fromMs, untilMs }) => ({
      fromAgoMs: nowMs - fromMs,
      untilAgoMs: nowMs - untilMs,
    }));
  }
}
