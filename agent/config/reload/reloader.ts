/**
 * Reloads the configuration after a signal, an API request or a file change. Reloads run one at a time and
 * apply everything or nothing. The result is logged item by item; a failed reload is also reported to the
 * caller and as a critical check.
 */
import { messageOf } from '../../../proto/errors.ts';
import type { Logger } from '../../../proto/logger.ts';
import type { AgentConfig } from '../agent-config.ts';
import type { ConfigDifference } from './config-diff.ts';

export interface ReloaderPorts {
  /** Rejects with all errors of the configuration. */
  read(): Promise<AgentConfig>;
  /** Applies a valid configuration. Must not fail. */
  apply(next: AgentConfig): ConfigDifference;
  /** Error of the last reload, or null. */
  report(problem: string | null): void;
  readonly logger: Logger;
}

export class Reloader {
  readonly #ports: ReloaderPorts;
  #running: Promise<ConfigDifference> | null = null;
  /** A reload that is requested while one runs; the files may have changed since. */
  #next: Promise<ConfigDifference> | null = null;

  constructor(ports: ReloaderPorts) {
    this.#ports = ports;
  }

  /** Rejects with the errors in the files; the agent then keeps its configuration. */
  reload(): Promise<ConfigDifference> {
    if (this.#running === null) {
      this.#running = this.#reload().finally(() => {
        this.#running = null;
      });
      return this.#running;
    }
    const again = () => {
      this.#next = null;
      return this.reload();
    };
    this.#next ??= this.#running.then(again, again);
    return this.#next;
  }

  async #reload(): Promise<ConfigDifference> {
    const { read, apply, report, logger } = this.#ports;
    let next: AgentConfig;
    try {
      next = await read();
    } catch (error) {
      report(messageOf(error));
      logger.error(`reload refused, nothing has changed: ${messageOf(error)}`);
      throw error;
    }
    const difference = apply(next);
    report(null);
    const { items, live, restart } = difference;
    logger.info('configuration reloaded', { items: items.length, live, restart });
    for (const { item, id, change } of items) logger.info(`reload: ${item} ${id} ${change}`);
    return difference;
  }
}
