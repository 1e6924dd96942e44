/**
 * Runs the handlers of `watches`. Like Consul, a watch repeats a blocking query of the agent's own HTTP API,
 * and runs its handler with the response at the start and after each change. The handlers of one watch run
 * one after the other.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { cutLine } from '../../../checks/output-buffer.ts';
import type { Sandbox } from '../../../checks/script/sandbox.ts';
import type { Access } from '../../../proto/acl/access.ts';
import { messageOf } from '../../../proto/errors.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import { redactor } from '../../../proto/secrets/redact.ts';
import type { WatchConfig } from '../../config/agent-config.ts';
import type { OwnApi } from './own-api.ts';
import { runHandler } from './watch-handler.ts';
import { changedResponses } from './watch-query.ts';

export interface WatchPorts {
  /** Address of this agent's HTTP API; null if the API is disabled or has no fixed port. */
  readonly api: OwnApi | null;
  /** Null if access control is off. */
  readonly acl: { accessOf(token: string): Access | Promise<Access> } | null;
  readonly sandbox: Pick<Sandbox, 'run'>;
  readonly logger: Logger;
  /**
   * Returns the secrets of the current configuration, so that they can be hidden in the errors of handlers.
   */
  readonly secrets: () => readonly string[];
}

interface RunningWatch {
  readonly config: WatchConfig;
  readonly removed: AbortController;
}

export class Watches {
  readonly #ports: WatchPorts;
  readonly #stopped = new AbortController();
  /** The running loops of all watches, including removed watches whose handler is still running. */
  readonly #loops = new Set<Promise<void>>();
  #running: readonly RunningWatch[] = [];

  constructor(ports: WatchPorts) {
    this.#ports = ports;
  }

  /**
   * Applies a new list of watches. Unchanged watches keep running. As in Consul, the running handler of a
   * changed or removed watch is allowed to finish.
   */
  configure(configs: readonly WatchConfig[]): void {
    const { api, logger } = this.#ports;
    if (api === null) {
      if (configs.length > 0)
        logger.error(
          'watches do not run: they need the HTTP API on a fixed port (ports.http or ports.https)',
        );
      return;
    }
    const unmatched = [...this.#running];
    this.#running = configs.map((config) => {
      const index = unmatched.findIndex((watch) => isDeepStrictEqual(watch.config, config));
      return index === -1 ? this.#start(config, api) : unmatched.splice(index, 1)[0]!;
    });
    for (const watch of unmatched) watch.removed.abort();
  }

  /** Stops all watches, and aborts any running handlers. */
  async stop(): Promise<void> {
    this.configure([]);
    this.#stopped.abort();
    await Promise.all(this.#loops);
  }

  #start(config: WatchConfig, api: OwnApi): RunningWatch {
    const removed = new AbortController();
    const loop = this.#follow(config, api, removed.signal).finally(() => this.#loops.delete(loop));
    this.#loops.add(loop);
    return { config, removed };
  }

  /** As in Consul, the API leaves out what a token may not read, so a watch without rights gets no error. */
  async #requireRights({ token, needs }: WatchConfig): Promise<void> {
    const access = await this.#ports.acl?.accessOf(token);
    if (
      !access ||
      needs.every(([right, name]) => (name ? access.allows(right, name) : access.allowsAny(right)))
    )
      return;
    const rights = needs.map(([right, name]) => (name ? `${right} for "${name}"` : right)).join(' and ');
    throw new Error(
      `this watch may read nothing, so its handler gets no changes: give it a \`token\` with ${rights}`,
    );
  }

  async #follow(config: WatchConfig, api: OwnApi, signal: AbortSignal): Promise<void> {
    const stopped = this.#stopped.signal;
    const { sandbox, logger, secrets } = this.#ports;
    const onError = (message: string) => logger.warn(`watch ${config.path}: ${message}`);
    try {
      for await (const response of changedResponses(config, api, { signal, onError, pause })) {
        this.#requireRights(config).catch((error: unknown) => onError(messageOf(error)));
        const problem = await runHandler(config.handler, response, sandbox, stopped);
        if (problem !== null && !stopped.aborted) onError(redactor(secrets())(problem, cutLine));
      }
    } catch (error) {
      if (!signal.aborted) logger.error(`watch ${config.path} has stopped: ${messageOf(error)}`);
    }
  }
}
