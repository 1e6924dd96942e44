/**
 * Runs the handlers of `watches`. Like Consul, a watch repeats a blocking query of the agent's own HTTP API, and
 * runs its handler with the response at the start and after each change. The handlers of one watch run one after the other.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { cutLine } from '../../checks/output-buffer.ts';
import type { Sandbox } from '../../checks/script/sandbox.ts';
import { messageOf } from '../../proto/errors.ts';
import type { Logger } from '../../proto/logger.ts';
import { redactor } from '../../proto/text/redact.ts';
import type { WatchConfig } from '../config/agent-config.ts';
import type { OwnApi } from './own-api.ts';
import { runHandler } from './watch-handler.ts';
import { changedResponses } from './watch-query.ts';

export interface WatchPorts {
  /** Address of the HTTP API; null: it is disabled, or its port is not known. */
  readonly api: OwnApi | null;
  readonly sandbox: Pick<Sandbox, 'run'>;
  readonly logger: Logger;
  /** Those of the current configuration, to hide them in the errors of handlers. */
  readonly secrets: () => readonly string[];
}

export class Watches {
  readonly #ports: WatchPorts;
  #configs: readonly WatchConfig[] = [];
  #abort = new AbortController();
  #loops: ReadonlyArray<Promise<void>> = [];

  constructor(ports: WatchPorts) {
    this.#ports = ports;
  }

  /** Starts all watches again if one has changed. */
  configure(configs: readonly WatchConfig[]): void {
    if (isDeepStrictEqual(configs, this.#configs)) return;
    this.#configs = configs;
    this.#abort.abort();
    this.#abort = new AbortController();
    const { api, logger } = this.#ports;
    if (api === null) {
      if (configs.length > 0)
        logger.error(
          'watches do not run: they need the HTTP API on a fixed port (ports.http or ports.https)',
        );
      return;
    }
    const { signal } = this.#abort;
    const ending = Promise.all(this.#loops).then(() => {});
    this.#loops = [ending, ...configs.map((config) => this.#follow(config, api, signal))];
  }

  /** Ends running handlers. */
  async stop(): Promise<void> {
    this.#abort.abort();
    await Promise.all(this.#loops);
  }

  async #follow(config: WatchConfig, api: OwnApi, signal: AbortSignal): Promise<void> {
    const { sandbox, logger, secrets } = this.#ports;
    const onError = (message: string) => logger.warn(`watch ${config.path}: ${message}`);
    try {
      for await (const response of changedResponses(config, api, { signal, onError, pause })) {
        const problem = await runHandler(config.handler, response, sandbox, signal);
        if (problem !== null && !signal.aborted) onError(redactor(secrets())(problem, cutLine));
      }
    } catch (error) {
      if (!signal.aborted) logger.error(`watch ${config.path} has stopped: ${messageOf(error)}`);
    }
  }
}
