/** Logs the first refusals of each minute and counts the others, so that callers cannot fill the log. */
import type { Clock, Timer } from '../host.ts';
import type { Logger } from '../logger.ts';

const periodMs = 60_000;

export interface RefusalLogOptions {
  /** What is refused, in the plural: `enrollments`. */
  readonly what: string;
  /** Lines in a minute for one source. Default: 1. */
  readonly linesPerSourceMax?: number;
  /** Lines in a minute for all sources, which also limits the number of stored sources. Default: 10. */
  readonly linesMax?: number;
}

export class RefusalLog {
  /** All refusals since the start. */
  total = 0;
  readonly #clock: Clock;
  readonly #logger: Pick<Logger, 'warn'>;
  readonly #options: Required<RefusalLogOptions>;
  readonly #linesBySource = new Map<string, number>();
  #logged = 0;
  #omitted = 0;
  #lastOmitted = '';
  #period: Timer | null = null;

  constructor(clock: Clock, logger: Pick<Logger, 'warn'>, options: RefusalLogOptions) {
    this.#clock = clock;
    this.#logger = logger;
    this.#options = { linesPerSourceMax: 1, linesMax: 10, ...options };
  }

  isOverLimit(source: string): boolean {
    const { linesMax, linesPerSourceMax } = this.#options;
    return this.#logged >= linesMax || (this.#linesBySource.get(source) ?? 0) >= linesPerSourceMax;
  }

  /**
   * Logs `text` as a warning. Refusals with the same `source`, such as an address with a reason, are repetitions. Those over the
   * limit get one line together at the end of the minute.
   */
  add(source: string, text: string): void {
    this.total += 1;
    this.#period ??= this.#clock.after(periodMs, () => this.endPeriod());
    if (this.isOverLimit(source)) {
      this.#omitted += 1;
      this.#lastOmitted = text;
      return;
    }
    this.#logged += 1;
    this.#linesBySource.set(source, (this.#linesBySource.get(source) ?? 0) + 1);
    this.#logger.warn(text);
  }

  /** Logs the count, and stops the timer. The owner calls it when it stops. */
  endPeriod(): void {
    if (this.#omitted > 0)
      this.#logger.warn(
        `refused ${this.#omitted} more ${this.#options.what} in the last minute; the last one: ${this.#lastOmitted}`,
      );
    this.#period?.cancel();
    this.#period = null;
    this.#linesBySource.clear();
    this.#logged = 0;
    this.#omitted = 0;
  }
}
