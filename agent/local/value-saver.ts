/**
 * Saves the measured values when a check fails, so that they survive a crash that follows. A healthy host writes
 * them only when its agent stops.
 */
import type { Clock, Timer } from '../../proto/runtime/host.ts';

/** Lets the values of the failed run arrive, and combines failures that come together. */
const delayMs = 1_000;
const repeatMs = 5 * 60_000;
/** A failure that nobody repairs must not wear out a flash disk. */
const freshFailureMs = 3_600_000;
/** A large file is written less often: each series, which has 4.2 KB, adds this pause. */
const pausePerSeriesMs = 200;

export class ValueSaver {
  readonly #clock: Clock;
  readonly #save: (failed: ReadonlyMap<string, unknown>) => Promise<number>;
  /** The checks that have failed since the start. `sinceMs` is when they got their present status. */
  readonly #failed = new Map<string, { status: string; sinceMs: number }>();
  #timer: Timer | undefined;
  #dueMs = Infinity;
  #earliestMs = 0;
  #writing: Promise<unknown> = Promise.resolve();

  /** `save` resolves with the number of series that it has written. */
  constructor(clock: Clock, save: (failed: ReadonlyMap<string, unknown>) => Promise<number>) {
    this.#clock = clock;
    this.#save = save;
  }

  note(check: string, status: string): void {
    if (status === 'pending' || status === (this.#failed.get(check)?.status ?? 'passing')) return;
    this.#failed.set(check, { status, sinceMs: this.#clock.nowMs() });
    this.#saveIn(delayMs);
  }

  async stop(): Promise<void> {
    this.#timer?.cancel();
    this.#dueMs = -Infinity;
    await this.#writing;
  }

  #saveIn(waitMs: number): void {
    const nowMs = this.#clock.nowMs();
    const dueMs = Math.max(nowMs + waitMs, this.#earliestMs);
    if (dueMs >= this.#dueMs) return;
    this.#timer?.cancel();
    this.#dueMs = dueMs;
    this.#timer = this.#clock.after(dueMs - nowMs, () => {
      this.#dueMs = Infinity;
      this.#writing = this.#writing.then(async () => {
        this.#earliestMs = dueMs + (await this.#save(this.#failed)) * pausePerSeriesMs;
        for (const [check, { status, sinceMs }] of this.#failed)
          if (dueMs - sinceMs > 24 * freshFailureMs && status === 'passing') this.#failed.delete(check);
          else if (dueMs - sinceMs < freshFailureMs && status !== 'passing') this.#saveIn(repeatMs);
      });
    });
  }
}
