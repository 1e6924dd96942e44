/**
 * Detects a crash loop from the restart counter of a systemd unit. A check would rarely see such a unit down, because
 * systemd restarts it after 100 ms by default.
 */

export const restartsInLoopMin = 3;
export const loopWindowMs = 300_000;
const samplesMax = 300;

export class RestartHistory {
  #samples: ReadonlyArray<{ readonly restarts: number; readonly atMs: number }> = [];
  #exitsCleanly = false;

  /** Whether the last exit that `recordExit` was told of was successful. */
  get exitsCleanly(): boolean {
    return this.#exitsCleanly;
  }

  /**
   * Records whether the unit's last exit was successful. A program that exits successfully is restarted by design,
   * which is not a crash loop.
   */
  recordExit(isSuccess: boolean): void {
    this.#exitsCleanly = isSuccess;
  }

  /**
   * Records the restart counter and returns whether the unit is in a crash loop: three restarts within five minutes, or
   * the same rate if the check runs less often.
   */
  isLoopAfter(restarts: number, nowMs: number): boolean {
    const previous = this.#samples.at(-1);
    // `systemctl restart` resets the counter.
    const wasReset = previous !== undefined && restarts < previous.restarts;
    const recent = wasReset
      ? []
      : this.#samples.filter((sample) => sample === previous || nowMs - sample.atMs <= loopWindowMs);
    this.#samples = [...recent, { restarts, atMs: nowMs }].slice(-samplesMax);
    const oldest = this.#samples[0]!;
    const windows = Math.max(1, (nowMs - oldest.atMs) / loopWindowMs);
    return !this.#exitsCleanly && restarts - oldest.restarts >= restartsInLoopMin * windows;
  }
}
