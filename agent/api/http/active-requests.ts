/**
 * Tracks the requests whose response is not complete, so that the agent can end blocking queries and streams
 * when it stops.
 */
import type { ServerResponse } from 'node:http';

/**
 * Shared abort reason. By default `abort()` creates a new exception, and its stack trace costs more CPU than
 * answering a blocking query.
 */
const closed = new DOMException('the response is closed', 'AbortError');

export class ActiveRequests {
  /**
   * Number of unfinished responses. They are only counted, because keeping them in a collection would make
   * garbage collection expensive under load.
   */
  #count = 0;
  /** Controllers of the requests whose route asked for an abort signal. */
  readonly #aborts = new Set<AbortController>();
  #onIdle: (() => void) | null = null;
  readonly #onClose = () => {
    this.#count -= 1;
    if (this.#count === 0) this.#onIdle?.();
  };

  add(response: ServerResponse): void {
    this.#count += 1;
    response.on('close', this.#onClose);
  }

  /** Returns an AbortSignal that aborts when the client disconnects or the agent stops. */
  signalOf(response: ServerResponse): AbortSignal {
    const abort = new AbortController();
    if (this.#onIdle !== null || response.destroyed) {
      abort.abort();
    } else {
      this.#aborts.add(abort);
      response.once('close', () => {
        this.#aborts.delete(abort);
        abort.abort(closed);
      });
    }
    return abort.signal;
  }

  /** Aborts the AbortSignal of every active request, and resolves when every response is complete. */
  async stop(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#onIdle = resolve;
      for (const abort of this.#aborts) abort.abort();
      if (this.#count === 0) resolve();
    });
  }
}
