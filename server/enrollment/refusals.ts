/** Counts refused enrollments, so that callers without a valid token can neither fill the log nor load the leader. */
import type { Clock, Timer } from '../../proto/host.ts';
import type { Logger } from '../../proto/logger.ts';

const periodMs = 60_000;
/** In each period. The second also limits the number of stored addresses. */
export const refusalsPerAddressMax = 5;
export const refusalsMax = 50;

export class Refusals {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #byAddress = new Map<string, number>();
  #logged = 0;
  #omitted = 0;
  #lastOmitted = '';
  #period: Timer | null = null;

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  isOverLimit(address: string): boolean {
    return this.#logged >= refusalsMax || (this.#byAddress.get(address) ?? 0) >= refusalsPerAddressMax;
  }

  /** Logs a refusal. Those over the limit get one line at the end of the period. */
  add(address: string, text: string): void {
    this.#period ??= this.#clock.after(periodMs, () => this.endPeriod());
    if (this.isOverLimit(address)) {
      this.#omitted += 1;
      this.#lastOmitted = text;
      return;
    }
    this.#logged += 1;
    this.#byAddress.set(address, (this.#byAddress.get(address) ?? 0) + 1);
    this.#logger.warn(`did not enroll ${text}`);
  }

  endPeriod(): void {
    if (this.#omitted > 0)
      this.#logger.warn(
        `refused ${this.#omitted} more enrollments in the last minute, the last for ${this.#lastOmitted}`,
      );
    this.#period?.cancel();
    this.#period = null;
    this.#byAddress.clear();
    this.#logged = 0;
    this.#omitted = 0;
  }
}
