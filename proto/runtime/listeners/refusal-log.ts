/**
 * Logs the first refused requests or connections of each minute and only counts the rest, so that callers
 * cannot fill the log.
 */
import type { Clock, Timer } from '../host.ts';
import type { Logger } from '../logger.ts';

const periodMs = 60_000;

export interface RefusalLogOptions {
  /** Plural noun for the refused requests in the summary line, for example `enrollments`. */
  readonly what: string;
  /** The verb with which the summary line begins. Default: `refused`. */
  readonly verb?: string;
  /** Maximum number of log lines per minute for one source. Default: 1. */
  readonly linesPerSourceMax?: number;
  /**
   * Maximum number of log lines per minute for all sources together. This also limits how many sources are
   * tracked. Default: 10.
   */
  readonly linesMax?: number;
}

export class RefusalLog {
  /** Total number of refusals, including those that were not logged. */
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
    this.#options = { verb: 'refused', linesPerSourceMax: 1, linesMax: 10, ...options };
  }

  isOverLimit(source: string): boolean {
    const { linesMax, linesPerSourceMax } = this.#options;
    return this.#logged >= linesMax || (this.#linesBySource.get(source) ?? 0) >= linesPerSourceMax;
  }

  /**
   * Logs `text` as a warning, unless the limit for this minute is reached. `source` groups repetitions of the
   * same refusal, and may be an address with a reason. Refusals over the limit are summarized in one line at
   * the end of the minute.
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

  /**
   * Logs how many refusals were omitted, and resets the counts and the timer. The owner also calls this when
   * it shuts down.
   */
  endPeriod(): void {
    if (this.#omitted > 0)
      this.#logger.warn(
        `${this.#options.verb} ${this.#omitted} more ${this.#options.what} in the last minute; the last one: ${this.#lastOmitted}`,
      );
    this.#period?.cancel();
    this.#period = null;
    this.#linesBySource.clear();
    this.#logged = 0;
    this.#omitted = 0;
  }
}
