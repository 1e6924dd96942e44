import { ExpectedError } from '../../../../proto/errors.ts';

/** The number of clients needs no limit here, because each waiting request has an open connection. */
const waitingPerClientMax = 256;

/** Limits the concurrent requests of each client, so that a flood delays only the client that sends it. */
export class ClientLimit {
  readonly #runningMax: number;
  readonly #clients = new Map<string, { running: number; readonly waiting: Set<() => void> }>();

  constructor(runningMax: number) {
    this.#runningMax = runningMax;
  }

  /** Rejects with BUSY if too many requests wait, and with CONNECTION_LOST if `signal` aborts the wait. */
  async run<T>(key: string, signal: AbortSignal, task: () => Promise<T>): Promise<T> {
    if (signal.aborted) throw new ExpectedError('CONNECTION_LOST');
    const client = this.#clients.get(key) ?? { running: 0, waiting: new Set<() => void>() };
    this.#clients.set(key, client);
    if (client.running < this.#runningMax) client.running++;
    else await waitIn(client.waiting, signal);
    try {
      return await task();
    } finally {
      const [next] = client.waiting;
      if (next !== undefined) {
        client.waiting.delete(next);
        next();
      } else if (--client.running === 0) this.#clients.delete(key);
    }
  }
}

function waitIn(waiting: Set<() => void>, signal: AbortSignal): Promise<void> {
  if (waiting.size >= waitingPerClientMax) throw new ExpectedError('BUSY');
  return new Promise<void>((resolve, reject) => {
    waiting.add(resolve);
    signal.addEventListener('abort', () => {
      if (waiting.delete(resolve)) reject(new ExpectedError('CONNECTION_LOST'));
    });
  });
}
