/** Sends requests to one of several agents, and switches to the next agent when the current one fails. */
import { ConnectionError, RequestError, reasonOf } from './errors.ts';
import { type LineResponse, requestLines } from './line-response.ts';
import type { Query } from './query.ts';

export interface ConnectOptions {
  /** The `fetch` function to use. Default: the global `fetch`. */
  readonly fetch?: typeof fetch;
  /** Headers of every request, such as a token. */
  readonly headers?: Readonly<Record<string, string>>;
  /** Longest time between two attempts while no agent responds, in milliseconds. Default 5,000. */
  readonly retryMsMax?: number;
  /** Called with the reason when an agent fails or does not respond. The client then tries the next agent. */
  readonly onError?: (message: string) => void;
  /** Called with the URL of the agent when a stream is connected or reconnected. */
  readonly onOpen?: (agent: string) => void;
}

/**
 * Timeout of a write request. It is long because a server may hold a write for several seconds while there is
 * no leader.
 */
const putTimeoutMs = 20_000;

/** Thrown when the servers have a new event log, in which the client's offsets mean nothing. */
export class LogChangedError extends Error {}

export class AgentList {
  readonly #urls: readonly string[];
  readonly #options: ConnectOptions;
  #current = 0;

  constructor(agents: readonly string[], options: ConnectOptions) {
    if (agents.length === 0) throw new TypeError('connect() needs the address of an agent');
    this.#urls = agents.map((agent) =>
      (/^https?:\/\//.test(agent) ? agent : `http://${agent}`).replace(/\/+$/, ''),
    );
    this.#options = options;
  }

  get count(): number {
    return this.#urls.length;
  }

  /** Reports that the current agent has failed, and selects the next one. */
  useNext(error: unknown): void {
    this.#options.onError?.(`${this.#urls[this.#current]}: ${reasonOf(error)}`);
    this.#current = (this.#current + 1) % this.#urls.length;
  }

  /**
   * Sends a request to the current agent, then to the others until one responds. Throws the last error if all
   * fail, `RequestError` at once for an invalid request, and `LogChangedError` if no agent has the event log
   * of `query`.
   */
  async open(path: string, query: Query, signal: AbortSignal | undefined): Promise<LineResponse> {
    let lastError: unknown;
    let logChanged: LogChangedError | undefined;
    for (let attempt = 0; attempt < this.#urls.length && !signal?.aborted; attempt++) {
      try {
        const url = `${this.#urls[this.#current]}${path}?${new URLSearchParams(query as Array<[string, string]>)}`;
        const { fetch: request = fetch, headers = {} } = this.#options;
        return await requestLines(url, { fetch: request, headers, signal });
      } catch (error) {
        lastError = error;
        if (signal?.aborted) break;
        const isGone = error instanceof RequestError && error.status === 410;
        if (isGone && query.some(([name]) => name === 'log')) logChanged = new LogChangedError(error.message);
        else if (!isGone && error instanceof RequestError && error.isFinal) throw error;
        this.useNext(error);
      }
    }
    throw logChanged ?? lastError ?? new ConnectionError('aborted');
  }

  /** Reports that a stream of the current agent is connected. */
  onOpen(): void {
    this.#options.onOpen?.(this.#urls[this.#current]!);
  }

  /**
   * Sends a PUT request to the current agent. Rejects with `RequestError` for an error status, and with
   * `ConnectionError` if the agent does not respond.
   */
  async put(path: string, body: unknown): Promise<void> {
    const { fetch: request = fetch, headers = {} } = this.#options;
    const connection = new AbortController();
    const timer = setTimeout(() => connection.abort(), putTimeoutMs);
    try {
      const options = { method: 'PUT', headers, body: JSON.stringify(body), signal: connection.signal };
      const response = await request(`${this.#urls[this.#current]}${path}`, options);
      const text = await response.text();
      if (!response.ok) throw new RequestError(response.status, text || `HTTP status ${response.status}`);
    } catch (error) {
      if (error instanceof RequestError) throw error;
      throw new ConnectionError(reasonOf(error), { cause: error });
    } finally {
      clearTimeout(timer);
    }
  }
}
