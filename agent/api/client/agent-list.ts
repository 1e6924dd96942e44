/** Sends requests to one of several agents, and switches to the next agent when the current one fails. */
import { ConnectionError, RequestError, reasonOf, requestErrorOf } from './errors.ts';
import { requireKnownOptions } from './options.ts';
import type { Query } from './query.ts';
import { type OpenResponse, openRequest } from './request.ts';

export interface ConnectOptions {
  /** The secret of a token, which a cluster with access control requires. */
  readonly token?: string | undefined;
  /** The `fetch` function to use. Default: the global `fetch`. */
  readonly fetch?: typeof fetch;
  /** Further headers of every request. */
  readonly headers?: Readonly<Record<string, string>>;
  /** Longest time between two attempts while no agent responds, in milliseconds. Default 5,000. */
  readonly retryMsMax?: number;
  /**
   * Called with each problem after which the client goes on: an agent fails or does not respond, the servers
   * have no leader, or the handler of `handleAlerts` fails. By default, problems are written with
   * `console.warn`: that of a connection only once, followed by the next successful connection.
   */
  readonly onError?: (message: string) => void;
  /** Called with the URL of the agent when a stream is connected or reconnected. */
  readonly onOpen?: (agent: string) => void;
}

/**
 * Timeout of a write request. It is long because a server may hold a write for several seconds while there is
 * no leader.
 */
const putTimeoutMs = 20_000;
const reportedMax = 100;

/** Thrown when the servers have a new event log, in which the client's offsets mean nothing. */
export class LogChangedError extends Error {}

export class AgentList {
  readonly #urls: readonly string[];
  readonly #options: ConnectOptions;
  readonly #headers: Readonly<Record<string, string>>;
  /** What `report` has written since the last successful connection. */
  readonly #reported = new Set<string>();
  #current = 0;

  constructor(agents: readonly string[], options: ConnectOptions) {
    requireKnownOptions('connect', options, ['token', 'fetch', 'headers', 'retryMsMax', 'onError', 'onOpen']);
    if (agents.length === 0 || !agents.every(Boolean))
      throw new TypeError('connect() needs the address of an agent');
    this.#urls = agents.map((agent) =>
      (/^https?:\/\//.test(agent) ? agent : `http://${agent}`).replace(/\/+$/, ''),
    );
    this.#options = options;
    this.#headers = { ...options.headers, ...(options.token && { 'X-Consul-Token': options.token }) };
  }

  get count(): number {
    return this.#urls.length;
  }

  /** The same text for the same agents. */
  get name(): string {
    return this.#urls.toSorted().join();
  }

  /** Reports a problem that the next successful connection does not end. */
  warn(message: string): void {
    if (this.#options.onError) this.#options.onError(message);
    else console.warn(`rollcall: ${message}`);
  }

  /** Reports a failed request, which the client repeats. */
  report(message: string): void {
    if (this.#options.onError) this.#options.onError(message);
    else if (!this.#reported.has(message)) {
      if (this.#reported.size >= reportedMax) this.#reported.clear();
      this.#reported.add(message);
      console.warn(`rollcall: ${message}; retrying`);
    }
  }

  /** Reports that the current agent has failed, and selects the next one. */
  useNext(error: unknown): void {
    this.report(`${this.#urls[this.#current]}: ${reasonOf(error)}`);
    this.#current = (this.#current + 1) % this.#urls.length;
  }

  /**
   * Sends a request to the current agent, then to the others until one responds. Throws the last error if all
   * fail, `RequestError` at once for an invalid request, and `LogChangedError` if no agent has the event log
   * of `query`.
   */
  async open(path: string, query: Query, signal: AbortSignal | undefined): Promise<OpenResponse> {
    let lastError: unknown;
    let logChanged: LogChangedError | undefined;
    for (let attempt = 0; attempt < this.#urls.length && !signal?.aborted; attempt++) {
      try {
        const url = `${this.#urls[this.#current]}${path}?${new URLSearchParams(query as Array<[string, string]>)}`;
        const { fetch: request = fetch } = this.#options;
        return await openRequest(url, { fetch: request, headers: this.#headers, signal });
      } catch (error) {
        lastError = error;
        if (signal?.aborted) break;
        const isGone = error instanceof RequestError && error.isFinal && error.status === 410;
        if (isGone && query.some(([name]) => name === 'log')) logChanged = new LogChangedError(error.message);
        else if (!isGone && error instanceof RequestError && error.isFinal) throw error;
        this.useNext(error);
      }
    }
    throw logChanged ?? lastError ?? new ConnectionError('aborted');
  }

  /** Like `open`, but returns the result of `readBody`, and tries the next agent if a response is incomplete. */
  async read<Result>(
    path: string,
    query: Query,
    signal: AbortSignal | undefined,
    readBody: (response: OpenResponse) => Promise<Result>,
  ): Promise<Result> {
    for (let attempt = 1; ; attempt++) {
      const response = await this.open(path, query, signal);
      try {
        return await readBody(response);
      } catch (error) {
        // After a stop, the last acknowledgement must still go to the agent that works.
        if (!signal?.aborted) this.useNext(error);
        if (attempt >= this.count) throw new ConnectionError(reasonOf(error), { cause: error });
      }
    }
  }

  /** Reports that a stream of the current agent is connected. */
  onOpen(): void {
    const url = this.#urls[this.#current]!;
    if (this.#reported.size > 0) console.warn(`rollcall: connected to ${url}`);
    this.#reported.clear();
    this.#options.onOpen?.(url);
  }

  /**
   * Sends a request to the current agent, and returns the JSON of the response. Rejects with `RequestError`
   * for an error status, and with `ConnectionError` if the agent does not respond.
   */
  async send(method: 'GET' | 'PUT', path: string, body?: object, signal?: AbortSignal): Promise<unknown> {
    const { fetch: request = fetch } = this.#options;
    const connection = new AbortController();
    const timer = setTimeout(() => connection.abort(), putTimeoutMs);
    try {
      const options = {
        method,
        headers: this.#headers,
        body: JSON.stringify(body),
        signal: signal ? AbortSignal.any([signal, connection.signal]) : connection.signal,
      };
      const response = await request(`${this.#urls[this.#current]}${path}`, options);
      const text = await response.text();
      if (!response.ok) throw requestErrorOf(response, text);
      // A proxy may answer with its own page, and the status 200.
      return JSON.parse(text || 'null');
    } catch (error) {
      if (error instanceof RequestError) throw error;
      throw new ConnectionError(reasonOf(error), { cause: error });
    } finally {
      clearTimeout(timer);
    }
  }
}
