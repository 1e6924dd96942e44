/** Stops the parts of an agent in reverse order, also after a start that failed halfway. */

import { messageOf } from '../../proto/errors.ts';
import type { AgentLogger } from '../logger.ts';

export class RunningParts {
  readonly #logger: AgentLogger;
  readonly #stops: Array<() => Promise<void> | void> = [];
  #stopping: Promise<void> | null = null;

  constructor({ logger }: { readonly logger: AgentLogger }) {
    this.#logger = logger;
  }

  onStop(stop: () => Promise<void> | void): void {
    this.#stops.push(stop);
  }

  /** Stops the newest part first. */
  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #stop(): Promise<void> {
    for (const stop of this.#stops.reverse()) {
      try {
        await stop();
      } catch (error) {
        this.#logger.error(`error while stopping the agent: ${messageOf(error)}`);
      }
    }
  }
}
