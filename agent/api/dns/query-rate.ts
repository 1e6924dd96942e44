import type { Clock } from '../../../proto/runtime/host.ts';

/**
 * Number of DNS queries per second at which the agent starts answering from its cache. At this rate, keeping
 * the cached results up to date is cheaper than asking a server for each query.
 */
export const frequentMin = 100;

/** Measures whether DNS queries are frequent, that is, arrive at `frequentMin` or more per second. */
export class QueryRate {
  readonly #clock: Clock;
  #count = 0;
  #sinceMs = Number.NEGATIVE_INFINITY;
  #frequentUntilMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Counts a query and returns whether queries are frequent. They count as frequent for one second after
   * `frequentMin` queries have arrived within a second.
   */
  add(): boolean {
    const nowMs = this.#clock.nowMs();
    if (this.#count === 0) this.#sinceMs = nowMs;
    if (++this.#count === frequentMin) {
      if (nowMs - this.#sinceMs <= 1_000) this.#frequentUntilMs = nowMs + 1_000;
      this.#count = 0;
    }
    return nowMs < this.#frequentUntilMs;
  }

  /** Whether queries are frequent. Unlike `add`, it does not count a query. */
  get isFrequent(): boolean {
    return this.#clock.nowMs() < this.#frequentUntilMs;
  }
}
