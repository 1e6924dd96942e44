/** Requests without a complete response: blocking queries and streams have to end when the agent stops. */
import type { ServerResponse } from 'node:http';

/** The default reason of `abort()` is a new exception, whose stack trace costs more than the response to a blocking query. */
const closed = new DOMException('the response is closed', 'AbortError');

export class ActiveRequests {
  /** Only counted: a collection of all responses makes garbage collection expensive under load. */
  #count = 0;
  /** Controllers of the requests whose route asked for an abort signal. */
  readonly #aborts = new Set<AbortController>();
  #onIdle: (() => void) | null = null;

  add(response: ServerResponse): void {
    this.#count += 1;
    response.once('close', () => {
      this.#count -= 1;
      if (this.#count === 0) this.#onIdle?.();
    });
  }

  /** Aborts when the client disconnects, or when the agent stops. */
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

  /** Aborts all signals; resolves when every response is complete. */
  async stop(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#onIdle = resolve;
      for (const abort of this.#aborts) abort.abort();
      if (this.#count === 0) resolve();
    });
  }
}
