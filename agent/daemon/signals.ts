/**
 * Handles the signals of the agent's process. SIGTERM and SIGINT stop the agent, and a second such signal exits at
 * once. SIGHUP reloads the configuration.
 * The agent can restart within its process, for example with a new address. A signal that arrives during the restart is
 * kept for the new agent. Without a handler, that signal would kill the process, and the other members would report a
 * failure.
 */
import { exitFailed, exitProcess } from './exit.ts';

export interface SignalHandlers {
  onStop(signal: NodeJS.Signals): void;
  onReload(): void;
}

export class Signals {
  #handlers: SignalHandlers | null = null;
  #stopSignal: NodeJS.Signals | null = null;
  #isReloadWaiting = false;

  /**
   * Passes Unix signals to `handlers`, and returns a function that stops doing so. Before the first call, the signals
   * have their default effect.
   */
  handle(handlers: SignalHandlers): () => void {
    if (!process.listeners('SIGHUP').includes(this.#onReload))
      process.on('SIGTERM', this.#onStop).on('SIGINT', this.#onStop).on('SIGHUP', this.#onReload);
    this.#handlers = handlers;
    if (this.#stopSignal !== null) handlers.onStop(this.#stopSignal);
    else if (this.#isReloadWaiting) this.#onReload();
    return () => {
      this.#handlers = null;
    };
  }

  close(): void {
    process.off('SIGTERM', this.#onStop).off('SIGINT', this.#onStop).off('SIGHUP', this.#onReload);
  }

  readonly #onStop = (signal: NodeJS.Signals): void => {
    if (this.#stopSignal !== null) {
      exitProcess(exitFailed);
      return;
    }
    this.#stopSignal = signal;
    this.#handlers?.onStop(signal);
  };

  readonly #onReload = (): void => {
    this.#isReloadWaiting = this.#handlers === null;
    this.#handlers?.onReload();
  };
}
