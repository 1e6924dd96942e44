import type { Clock } from '../../proto/host.ts';

/** Queries in a second from which it is cheaper to keep results current than to ask a server each time. */
export const frequentMin = 100;

/** Tells whether queries are frequent. */
export class QueryRate {
  readonly #clock: Clock;
  #count = 0;
  #sinceMs = Number.NEGATIVE_INFINITY;
  #frequentUntilMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Counts a query. True for a second after `frequentMin` queries have arrived within a second. */
  add(): boolean {
    const nowMs = this.#clock.nowMs();
    if (this.#count === 0) this.#sinceMs = nowMs;
    if (++this.#count === frequentMin) {
      if (nowMs - this.#sinceMs <= 1_000) this.#frequentUntilMs = nowMs + 1_000;
      this.#count = 0;
    }
    return nowMs < this.#frequentUntilMs;
  }

  /** As `add`, without counting. */
  get isFrequent(): boolean {
    return this.#clock.nowMs() < this.#frequentUntilMs;
  }
}
