/**
 * Tracks the started components of an agent and stops them in reverse order. That also works after a start
 * that failed halfway.
 */

import { messageOf } from '../../../proto/errors.ts';
import type { AgentLogger } from '../../logger.ts';
import { isIdentityConflict } from '../../startup-errors.ts';

export class RunningParts {
  readonly #logger: AgentLogger;
  readonly #stops: Array<() => Promise<void> | void> = [];
  readonly #failureReports: Array<(failure: unknown) => Promise<void>> = [];
  #stopping: Promise<void> | null = null;

  constructor({ logger }: { readonly logger: AgentLogger }) {
    this.#logger = logger;
  }

  onStop(stop: () => Promise<void> | void): void {
    this.#stops.push(stop);
  }

  /**
   * Registers a function that tells the cluster that the agent exits with an error. These functions run in
   * order before any component is stopped, because stopping a component may hang on a broken disk.
   */
  onFailure(report: (failure: unknown) => Promise<void>): void {
    this.#failureReports.push(report);
  }

  /**
   * Stops all components, starting with the one that was started last. `failure` is the error that ends the
   * agent, or null.
   */
  stop(failure: unknown = null): Promise<void> {
    this.#stopping ??= this.#stop(failure);
    return this.#stopping;
  }

  async #stop(failure: unknown): Promise<void> {
    const reports =
      failure === null || isIdentityConflict(failure)
        ? []
        : this.#failureReports.map((report) => () => report(failure));
    for (const stop of [...reports, ...this.#stops.reverse()]) {
      try {
        await stop();
      } catch (error) {
        this.#logger.error(`error while stopping the agent: ${messageOf(error)}`);
      }
    }
  }
}
