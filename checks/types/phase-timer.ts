/** Adds up the time that one run of an `http` check spends in each phase. */
import type { Clock } from '../../proto/runtime/host.ts';
import type { HttpPhase, PhaseTimes } from '../../proto/schema/http-phases.ts';

export class PhaseTimer {
  readonly #clock: Pick<Clock, 'nowMs'>;
  #timesMs: Partial<Record<HttpPhase, number>> | null = {};
  #phase: HttpPhase | null = null;
  #sinceMs = 0;

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock;
  }

  /** Ends the current phase, and begins `next`. The time after null belongs to no phase. */
  begin(next: HttpPhase | null): void {
    const timesMs = this.#timesMs;
    if (timesMs === null) return;
    const nowMs = this.#clock.nowMs();
    if (this.#phase !== null) timesMs[this.#phase] = (timesMs[this.#phase] ?? 0) + nowMs - this.#sinceMs;
    this.#phase = next;
    this.#sinceMs = nowMs;
  }

  /**
   * Returns the times. After a failure they include the phase that has failed, which shows where a timeout was
   * spent. A request that goes on after its timeout no longer changes them.
   */
  end(): PhaseTimes {
    this.begin(null);
    const timesMs = this.#timesMs ?? {};
    this.#timesMs = null;
    return timesMs;
  }
}
