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
  /** Called with one line for each watch that fails, or with null if none does. */
  readonly report: (problem: string | null) => void;
}

interface RunningWatch {
  readonly config: WatchConfig;
  readonly removed: AbortController;
  /** Why the last query was refused, and why the last run of the handler failed or got no data. */
  readonly problems: Record<'query' | 'handler', string | null>;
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
      const problem =
        'watches do not run: they need the HTTP API on a fixed port (ports.http or ports.https)';
      if (configs.length > 0) logger.error(problem);
      this.#report(configs.length > 0 ? problem : null);
      return;
    }
    const unmatched = [...this.#running];
    this.#running = configs.map((config) => {
      const index = unmatched.findIndex((watch) => isDeepStrictEqual(watch.config, config));
      return index === -1 ? this.#start(config, api) : unmatched.splice(index, 1)[0]!;
    });
    for (const watch of unmatched) watch.removed.abort();
    this.#report();
  }

  #report(ofAll: string | null = null): void {
    const lines = this.#running.flatMap(({ config, problems: { query, handler } }) =>
      query || handler ? `The watch ${config.path} fails: ${query ?? handler}` : [],
    );
    if (!this.#stopped.signal.aborted) this.#ports.report(ofAll ?? (lines.join('\n') || null));
  }

  /** Stops all watches, and aborts any running handlers. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    this.configure([]);
    await Promise.all(this.#loops);
  }

  #start(config: WatchConfig, api: OwnApi): RunningWatch {
    const watch = { config, removed: new AbortController(), problems: { query: null, handler: null } };
    const loop = this.#follow(watch, api).finally(() => this.#loops.delete(loop));
    this.#loops.add(loop);
    return watch;
  }

  /** As in Consul, the API leaves out what a token may not read, so a watch without rights gets no error. */
  async #missingRights({ token, needs }: WatchConfig): Promise<string | null> {
    const access = await this.#ports.acl?.accessOf(token);
    if (
      !access ||
      needs.every(([right, name]) => (name ? access.allows(right, name) : access.allowsAny(right)))
    )
      return null;
    const rights = needs.map(([right, name]) => (name ? `${right} for "${name}"` : right)).join(' and ');
    return `this watch may read nothing, so its handler gets no changes: give it a \`token\` with ${rights}`;
  }

  async #follow({ config, removed: { signal }, problems }: RunningWatch, api: OwnApi): Promise<void> {
    const stopped = this.#stopped.signal;
    const { sandbox, logger, secrets } = this.#ports;
    const onError = (message: string) => logger.warn(`watch ${config.path}: ${message}`);
    const note = (part: keyof typeof problems, problem: string | null) => {
      if (problems[part] === problem) return;
      problems[part] = problem;
      this.#report();
    };
    const onAnswer = (refusal: string | null) => note('query', refusal);
    try {
      for await (const response of changedResponses(config, api, { signal, onError, onAnswer, pause })) {
        const rights = this.#missingRights(config).catch((error: unknown) => void onError(messageOf(error)));
        const failure = await runHandler(config.handler, response, sandbox, stopped);
        if (stopped.aborted) return;
        const found = [await rights, failure && redactor(secrets())(failure, cutLine)].flatMap(
          (text) => text || [],
        );
        for (const problem of found) onError(problem);
        note('handler', found[0] ?? null);
      }
    } catch (error) {
      if (signal.aborted) return;
      logger.error(`watch ${config.path} has stopped: ${messageOf(error)}`);
      note('query', messageOf(error));
    }
  }
}
