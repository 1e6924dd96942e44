/**
 * Reloads the configuration after SIGHUP, an API request or a file change. Reloads run one at a time and
 * apply everything or nothing. Each changed check or service is logged. A failed reload is logged too,
 * returned to the caller, and shown as a critical check.
 */
import { messageOf } from '../../../proto/errors.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import type { AgentConfig } from '../agent-config.ts';
import type { ConfigDifference } from './config-diff.ts';

export interface ReloaderPorts {
  /** Loads the configuration files. Rejects with all their errors. */
  read(): Promise<AgentConfig>;
  /** Loads the current configuration with the present content of its secret files. Null if that is the same. */
  readSecrets(): Promise<AgentConfig | null>;
  /** Applies a valid configuration, or with null only the secrets of applied definitions. Must not fail. */
  apply(next: AgentConfig | null): Promise<ConfigDifference>;
  /** Called after each reload with its error message, or with null if it succeeded. */
  report(problem: string | null): void;
  readonly logger: Logger;
}

export class Reloader {
  readonly #ports: ReloaderPorts;
  #running: Promise<unknown> | null = null;
  /**
   * The reload that is queued behind the running reload. A second reload is needed because the files may have
   * changed since the running reload read them.
   */
  #next: Promise<ConfigDifference> | null = null;

  constructor(ports: ReloaderPorts) {
    this.#ports = ports;
  }

  /**
   * Reloads the configuration. Rejects if the files have errors, and the agent then keeps its current
   * configuration.
   */
  reload(): Promise<ConfigDifference> {
    if (this.#running === null) {
      return this.#run(this.#reload());
    }
    const again = () => {
      this.#next = null;
      return this.reload();
    };
    this.#next ??= this.#running.then(again, again);
    return this.#next;
  }

  /** Reads the files of `${file:…}` again, and no other file. Logs the changes, or the error. */
  async refreshSecrets(): Promise<void> {
    const { readSecrets, apply, logger } = this.#ports;
    while (this.#running !== null) await this.#running.catch(() => {});
    try {
      const { items, live } = await this.#run(readSecrets().then(apply));
      const changed = [...items.map(({ item, id }) => `${item} ${id}`), ...live];
      if (changed.length > 0) logger.info(`using a changed secret file for ${changed.join(', ')}`);
    } catch (error) {
      logger.error(`cannot use a changed secret file: ${messageOf(error)}`);
    }
  }

  #run(work: Promise<ConfigDifference>): Promise<ConfigDifference> {
    const running = work.finally(() => {
      this.#running = null;
    });
    this.#running = running;
    return running;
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
    const difference = await apply(next);
    report(null);
    const { items, live, restart } = difference;
    logger.info('configuration reloaded', { items: items.length, live, restart });
    for (const { item, id, change } of items) logger.info(`reload: ${item} ${id} ${change}`);
    return difference;
  }
}
