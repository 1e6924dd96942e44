/**
 * The signals of the agent's process. SIGTERM and SIGINT stop the agent, and a second one exits at once. SIGHUP reloads the configuration.
 *
 * The agent can restart within its process, for example with a new address. A signal that arrives in that time waits for the new agent.
 * Without a handler it would kill the process, and the other members would report a failure.
 */
import { exitFailed } from '../cli/terminal.ts';

export interface SignalHandlers {
  onStop(signal: NodeJS.Signals): void;
  onReload(): void;
}

export class Signals {
  #handlers: SignalHandlers | null = null;
  #stopSignal: NodeJS.Signals | null = null;
  #isReloadWaiting = false;

  /** Returns the function that ends the handling. Before the first call, signals have their default effect. */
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
    if (this.#stopSignal !== null) process.exit(exitFailed);
    this.#stopSignal = signal;
    this.#handlers?.onStop(signal);
  };

  readonly #onReload = (): void => {
    this.#isReloadWaiting = this.#handlers === null;
    this.#handlers?.onReload();
  };
}
