/**
 * Detects a crash loop from the restart counter of a systemd unit. A check would rarely see such a unit down, because
 * systemd restarts it after 100 ms by default.
 */

export const restartsInLoopMin = 3;
export const loopWindowMs = 300_000;
const samplesMax = 300;

/** An exit that a run of the check has seen. A program that exits cleanly is restarted by design, which is no crash loop. */
export interface SeenExit {
  readonly isClean: boolean;
  /** For how long the restarts after a clean exit are taken to be clean too. The default is five minutes. */
  readonly validMs?: number;
}

export class RestartHistory {
  readonly #samples: Array<{ readonly restarts: number; readonly atMs: number }> = [];
  /** Until when restarts do not count, because of a clean exit. Null if they count. */
  #cleanUntilMs: number | null = null;

  /** Whether the last call of `isLoopAfter` took the restarts for clean ones. */
  get exitsCleanly(): boolean {
    return this.#cleanUntilMs !== null;
  }

  /**
   * Records the restart counter and returns whether the unit is in a crash loop: three restarts within five minutes, or
   * the same rate if the check runs less often. `exit` is the last exit, if this run has seen it. Restarts do not count
   * for a limited time after a clean exit. The time is limited because the check may never see the exits of a later loop.
   */
  isLoopAfter(restarts: number, nowMs: number, exit?: SeenExit): boolean {
    const previous = this.#samples.at(-1);
    // `systemctl restart` resets the counter.
    const wasReset = previous !== undefined && restarts < previous.restarts;
    if (exit?.isClean) this.#cleanUntilMs = nowMs + (exit.validMs ?? loopWindowMs);
    else if (exit !== undefined || wasReset || nowMs > (this.#cleanUntilMs ?? nowMs))
      this.#cleanUntilMs = null;
    const samples = this.#samples;
    if (wasReset || this.exitsCleanly) samples.length = 0;
    // The previous sample stays however old it is, for a check that runs less often than every five minutes.
    while (samples.length > 1 && (samples.length >= samplesMax || nowMs - samples[0]!.atMs > loopWindowMs))
      samples.shift();
    samples.push({ restarts, atMs: nowMs });
    const oldest = samples[0]!;
    const windows = Math.max(1, (nowMs - oldest.atMs) / loopWindowMs);
    return restarts - oldest.restarts >= restartsInLoopMin * windows;
  }
}
