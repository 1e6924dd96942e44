/**
 * Detects a crash loop from the restart counter of a systemd unit. A check would rarely see such a unit down,
 * because systemd restarts it after 100 ms by default.
 */

export const restartsInLoopMin = 3;
export const loopWindowMs = 300_000;
/** The longest time for which each process of a crash loop lives. */
export const lifetimeInLoopMsMax = loopWindowMs / restartsInLoopMin;
/** Restarts within this time are one failure, as when a program exits until its database is back. */
export const burstMsMax = 60_000;
const samplesMax = 300;

/**
 * An exit of the checked service or container. If a program exits cleanly and is then restarted, that is by
 * design and is not a crash loop.
 */
export interface SeenExit {
  readonly isClean: boolean;
  /**
   * For how long after this clean exit further restarts are assumed to be harmless too. The default is five
   * minutes.
   */
  readonly validMs?: number;
}

export class RestartHistory {
  readonly #samples: Array<{ readonly restarts: number; readonly atMs: number }> = [];
  /**
   * The time until which restarts are ignored because the program was seen to exit cleanly. Null while
   * restarts count toward a crash loop.
   */
  #cleanUntilMs: number | null = null;

  /**
   * Whether restarts are currently ignored because the program was seen to exit cleanly, as of the last call
   * of `isLoopAfter`.
   */
  get exitsCleanly(): boolean {
    return this.#cleanUntilMs !== null;
  }

  /**
   * Records the restart counter and returns whether the unit is in a crash loop: three restarts within five
   * minutes, or the same rate if the check runs less often. `exit` is the last exit, if this run has seen it.
   * Restarts do not count for a limited time after a clean exit. The time is limited because a real crash
   * loop may begin later, and its exits may all fall between two runs of the check.
   */
  isLoopAfter(restarts: number, nowMs: number, exit?: SeenExit): boolean {
    const previous = this.#samples.at(-1);
    // Detect that the restart counter was reset, as `systemctl restart` does.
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
