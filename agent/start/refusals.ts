/** Counts and logs the connections that the listeners of the main thread have refused. The gossip thread has its own log. */
import type { Clock } from '../../proto/host.ts';
import type { OnRefused } from '../../proto/listeners/connection-budget.ts';
import { RefusalLog } from '../../proto/listeners/refusal-log.ts';
import type { Logger } from '../../proto/logger.ts';

export class Refusals {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #logs = new Map<string, RefusalLog>();

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /** `port` is the key of the port in the configuration, such as `status_page`. */
  onPort(port: string): OnRefused {
    const what = `connections on ports.${port}`;
    const log = this.#logs.get(port) ?? new RefusalLog(this.#clock, this.#logger, { what });
    this.#logs.set(port, log);
    return (source, text) => log.add(source, text);
  }

  /** Refusals since the start, by port. */
  totals(): Record<string, number> {
    return Object.fromEntries([...this.#logs].map(([port, { total }]) => [port, total]));
  }

  stop(): void {
    for (const log of this.#logs.values()) log.endPeriod();
  }
}
