/**
 * Handles the signals of the agent's process. SIGTERM and SIGINT stop the agent, and a second such signal
 * exits at once. On a server that is moving its agents away, the second signal only ends the moves.
 * SIGHUP reloads the configuration.
 * A signal that arrives while the agent starts is kept until it has started. That includes a restart within
 * the process, for example with a new address. Without a handler, the signal would kill an agent that has
 * already announced itself, and the other members would report a failure.
 */
import type { Logger } from '../../../proto/runtime/logger.ts';
import { exitFailed, exitProcess } from './exit.ts';

/** How long a stop signal waits for the start of the agent, which may hang on a disk. */
const startWaitMs = 30_000;

export interface SignalHandlers {
  onStop(signal: NodeJS.Signals): void;
  onReload(): void;
}

export class Signals {
  #handlers: SignalHandlers | null = null;
  #stopSignal: NodeJS.Signals | null = null;
  #interruption: AbortController | null = null;
  #isReloadWaiting = false;
  #exitTimer: NodeJS.Timeout | undefined;
  readonly #logger: Logger;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Keeps signals for the next call of `handle`. Before the first call, a stop signal ends the process. */
  listen(): void {
    if (!process.listeners('SIGHUP').includes(this.#onReload))
      process.on('SIGTERM', this.#onStop).on('SIGINT', this.#onStop).on('SIGHUP', this.#onReload);
  }

  /** Passes the kept signals and all later ones to `handlers`, and returns a function that stops doing so. */
  handle(handlers: SignalHandlers): () => void {
    clearTimeout(this.#exitTimer);
    this.#handlers = handlers;
    if (this.#stopSignal !== null) handlers.onStop(this.#stopSignal);
    else if (this.#isReloadWaiting) this.#onReload();
    return () => {
      this.#handlers = null;
    };
  }

  /** Runs a long step of the stop. The next stop signal aborts `interruption` instead of exiting. */
  async interruptible(interruption: AbortController, step: () => Promise<void>): Promise<void> {
    this.#interruption = interruption;
    await step();
    this.#interruption = null;
  }

  close(): void {
    clearTimeout(this.#exitTimer);
    process.off('SIGTERM', this.#onStop).off('SIGINT', this.#onStop).off('SIGHUP', this.#onReload);
  }

  readonly #onStop = (signal: NodeJS.Signals): void => {
    if (this.#stopSignal !== null) {
      if (this.#interruption?.signal.aborted === false) this.#interruption.abort();
      else exitProcess(exitFailed);
      return;
    }
    this.#stopSignal = signal;
    this.#handlers?.onStop(signal);
    if (this.#handlers !== null) return;
    this.#logger.info(
      `received ${signal}: the agent stops as soon as it has started. Send the signal again to exit at once`,
    );
    this.#exitTimer = setTimeout(exitProcess, startWaitMs, 0);
  };

  readonly #onReload = (): void => {
    this.#isReloadWaiting = this.#handlers === null;
    this.#handlers?.onReload();
  };
}
