/**
 * Counts and logs the connections that the listeners of the main thread have refused. The gossip thread has
 * its own log.
 */
import type { Clock } from '../../../proto/runtime/host.ts';
import type { OnRefused } from '../../../proto/runtime/listeners/connection-budget.ts';
import { RefusalLog } from '../../../proto/runtime/listeners/refusal-log.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';

export class Refusals {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #logs = new Map<string, RefusalLog>();

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /**
   * Returns the callback with which a listener reports a refused connection. `port` is the port's key in the
   * configuration, such as `status_page`.
   */
  onPort(port: string): OnRefused {
    const what = `connections on ports.${port}`;
    const log = this.#logs.get(port) ?? new RefusalLog(this.#clock, this.#logger, { what });
    this.#logs.set(port, log);
    return (source, text) => log.add(source, text);
  }

  /** Returns the number of refused connections since the agent started, by port name. */
  totals(): Record<string, number> {
    return Object.fromEntries([...this.#logs].map(([port, { total }]) => [port, total]));
  }

  stop(): void {
    for (const log of this.#logs.values()) log.endPeriod();
  }
}
