/** Finds a crash loop in the restart counter of a systemd unit. By default systemd restarts after 100 ms, so a check rarely sees the unit down. */

export const restartsInLoopMin = 3;
const windowMs = 300_000;
const samplesMax = 300;

export class RestartHistory {
  #samples: ReadonlyArray<{ readonly restarts: number; readonly atMs: number }> = [];
  #exitsCleanly = false;

  /** A program that was last seen to exit with success restarts by design. */
  recordExit(isSuccess: boolean): void {
    this.#exitsCleanly = isSuccess;
  }

  /** Records the counter. True after three restarts within five minutes, or at that rate if the runs are further apart. */
  isLoopAfter(restarts: number, nowMs: number): boolean {
    const previous = this.#samples.at(-1);
    // `systemctl restart` resets the counter.
    const wasReset = previous !== undefined && restarts < previous.restarts;
    const recent = wasReset
      ? []
      : this.#samples.filter((sample) => sample === previous || nowMs - sample.atMs <= windowMs);
    this.#samples = [...recent, { restarts, atMs: nowMs }].slice(-samplesMax);
    const oldest = this.#samples[0]!;
    const windows = Math.max(1, (nowMs - oldest.atMs) / windowMs);
    return !this.#exitsCleanly && restarts - oldest.restarts >= restartsInLoopMin * windows;
  }
}
