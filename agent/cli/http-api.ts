/** HTTP client of the commands. Every failure is an `Exit` with a one-line message. */

import type { Socket } from 'node:net';
import type { Readable } from 'node:stream';
import { text as readText } from 'node:stream/consumers';
import { type ErrorCode, errorCodeHeader, errorCodes, messageOf } from '../../proto/errors.ts';
import { parseAddress, urlHost } from '../../proto/parse/address.ts';
import type { TlsSettings } from '../../proto/schema/definitions.ts';
import { plainMessage } from '../../proto/wording/plain-words.ts';
import type { GetPath, JsonAt } from '../api/http/routes.ts';
import { NoProofError, type OwnAgent, ownAgentHost, requireProof } from './enrollment/own-agent.ts';
import {
  connectionPool,
  type HttpRequest,
  type HttpResponse,
  openConnection,
  sendRequest,
  takingTurns,
} from './http-request.ts';
import { type ConnectionProblem, defaultTls, tlsConnectOptions, tlsProblem } from './https.ts';
import { withoutProgress } from './output/progress.ts';
import { Exit, exitFailed, exitUsage, type Io, stripControlChars } from './terminal.ts';

const defaultPort = 8500;
const defaultTlsPort = 8501;
/**
 * How long a command waits for a response. It must exceed the 7 s or so that a server may hold a request
 * while there is no leader.
 */
const responseTimeoutMs = 30_000;
const readAttemptsMax = 6;

type Method = 'GET' | 'PUT' | 'POST' | 'DELETE';
type Headers = Readonly<Record<string, string>>;
type Body = string | Buffer | Readable;
export type Query = Readonly<Record<string, string | readonly string[] | undefined>>;

/** A response with status 400 or higher. */
export class HttpError extends Exit {
  readonly status: number;
  /** Undefined if the response names no known code, as that of a proxy. */
  readonly errorCode: ErrorCode | undefined;
  /** Lines of the response body; `message` has them in one line. */
  readonly lines: readonly string[];

  constructor(status: number, body: string, errorCode?: unknown) {
    const text = body.trim() === '' ? `the agent returned HTTP status ${status}` : plainMessage(body.trim());
    super(exitFailed, stripControlChars(text));
    this.status = status;
    this.errorCode = errorCodes.find((code) => code === errorCode);
    this.lines = text.split('\n').map(stripControlChars);
  }
}

export interface ApiOptions {
  /** Secret of an ACL token. */
  readonly token?: string;
  /**
   * If set, a request is sent only after the program at the address has proved that it is this host's agent.
   * With `any`, it only has to say that it is rollcall. By default requests go to whatever listens at the address.
   */
  readonly ownAgent?: OwnAgent | 'any' | undefined;
  readonly tls?: TlsSettings;
  /** An AbortSignal that cancels all requests. */
  readonly signal?: AbortSignal;
  readonly progress?: Io['progress'];
}

/**
 * `open` opens one connection, with TLS if the address asks for it. `send` keeps such connections for later
 * requests.
 */
interface Connections {
  open(): Promise<Socket>;
  send(url: URL, request: HttpRequest): Promise<HttpResponse>;
}

export class Api {
  readonly base: string;
  /** Headers that are sent with every request. */
  readonly headers: Headers;
  readonly #tls: TlsSettings;
  readonly #signal: AbortSignal | undefined;
  readonly #progress: Io['progress'];
  readonly #ownAgent: ApiOptions['ownAgent'];
  #connections: Promise<Connections> | undefined;
  #wasFiltered = false;

  /** `address` is HOST[:PORT], or http[s]://HOST[:PORT][/PREFIX]. Throws `Exit` if it is invalid. */
  constructor(
    address: string,
    { tls = defaultTls, token = '', ownAgent, signal, progress = withoutProgress }: ApiOptions = {},
  ) {
    this.headers = token === '' ? {} : { 'X-Consul-Token': token };
    this.base = baseUrl(address);
    this.#ownAgent = ownAgent;
    this.#tls = tls;
    this.#signal = signal;
    this.#progress = progress;
  }

  /**
   * Whether any response so far has reported that ACLs hid some rows. The agent never reports that to the
   * anonymous token.
   */
  get wasFiltered(): boolean {
    return this.#wasFiltered;
  }

  /**
   * Sends one request, and returns the response whatever its status is. Rejects with an error for
   * `unreachable`, or with `Exit` for wrong TLS files.
   */
  async send(url: string, request: HttpRequest): Promise<HttpResponse> {
    this.#connections ??= this.#prepareConnections();
    const { open, send } = await this.#connections;
    if (this.#ownAgent === undefined) return send(new URL(url), request);
    // Use a new connection for each request, so that the request's AbortSignal can also end the wait for the
    // agent's proof of identity.
    const socket = await open();
    try {
      await requireProof(socket, this.#ownAgent, request.signal, responseTimeoutMs);
      return await sendRequest(socket, new URL(url), request);
    } catch (error) {
      socket.destroy();
      throw error;
    }
  }

  async #prepareConnections(): Promise<Connections> {
    const url = new URL(this.base);
    const isTls = url.protocol === 'https:';
    const { host, port } = parseAddress(url.host, isTls ? 443 : 80);
    const tls = isTls ? await tlsConnectOptions(this.#tls, host) : null;
    const open = () => openConnection(this.#ownAgent === undefined ? host : ownAgentHost(host), port, tls);
    const pool = connectionPool(open);
    const send: Connections['send'] = (url, request) => sendRequest(pool, url, request);
    return { open, send: isTls ? takingTurns(send) : send };
  }

  /**
   * Sends later requests on the connections of `other`, which must have the same address and TLS settings.
   * Returns this client.
   */
  onConnectionsOf(other: Api): this {
    if (this.#ownAgent === undefined && other.#ownAgent === undefined) this.#connections = other.#connections;
    return this;
  }

  /**
   * Returns a client for the same agent and connections that shows no progress line. `signal` cancels its
   * requests.
   */
  inBackground(signal = this.#signal): Api {
    const api = new Api(this.base, {
      token: this.headers['X-Consul-Token'] ?? '',
      ownAgent: this.#ownAgent,
      ...(signal && { signal }),
    });
    this.#connections ??= this.#prepareConnections();
    api.#connections = this.#connections;
    return api;
  }

  get(path: string, query: Query = {}): Promise<string> {
    return repeatedWhileBusy(() => this.#requestText('GET', path, query));
  }

  /**
   * Sends a PUT request and returns the response body. A streamed body may have any size. `timeoutMs` limits
   * the time until the response starts, and 0 means no limit.
   */
  put(
    path: string,
    query: Query = {},
    body: Body = '',
    timeoutMs = responseTimeoutMs,
    headers: Headers = {},
  ): Promise<string> {
    return this.#requestText('PUT', path, query, body, timeoutMs, headers);
  }

  delete(path: string, query: Query = {}, body?: string): Promise<string> {
    return this.#requestText('DELETE', path, query, body);
  }

  post(path: string, query: Query = {}, body = ''): Promise<string> {
    return this.#requestText('POST', path, query, body);
  }

  async json<Path extends GetPath>(path: Path, query: Query = {}): Promise<JsonAt<Path>> {
    return parseJson(await this.get(path, query), this.base);
  }

  /** Returns the response body as a stream. It fails if no data arrives for `idleTimeoutMs`. */
  async download(
    path: string,
    query: Query,
    idleTimeoutMs: number,
    headers: Headers = {},
  ): Promise<Readable> {
    const request = () => this.#request('GET', path, query, { bodyTimeoutMs: idleTimeoutMs, headers });
    return (await repeatedWhileBusy(request)).body;
  }

  async #requestText(
    method: Method,
    path: string,
    query: Query,
    body: Body | null = null,
    headersTimeoutMs = responseTimeoutMs,
    headers: Headers = {},
  ): Promise<string> {
    const response = await this.#request(method, path, query, { body, headersTimeoutMs, headers });
    return readText(response.body).catch((error) => {
      throw new Exit(exitFailed, `the response of ${this.base} was cut off: ${messageOf(error)}`);
    });
  }

  /** Sends a request. Rejects with `HttpError` for a status of 400 or higher. */
  async #request(
    method: Method,
    path: string,
    query: Query,
    options: { body?: Body | null; headersTimeoutMs?: number; bodyTimeoutMs?: number; headers: Headers },
  ): Promise<HttpResponse> {
    const timeouts = { headersTimeoutMs: responseTimeoutMs, bodyTimeoutMs: responseTimeoutMs };
    const send = () =>
      this.send(`${this.base}${path}${formatQuery(query)}`, {
        method,
        signal: this.#signal,
        ...timeouts,
        ...options,
        headers: { ...this.headers, ...options.headers },
      });
    const response = await this.#progress(`Waiting for ${this.base}`, send).catch((error) => {
      throw error instanceof Exit ? error : unreachable(this.base, error);
    });
    this.#wasFiltered ||= response.headers['x-consul-results-filtered-by-acls'] === 'true';
    if (response.statusCode < 400) return response;
    throw new HttpError(
      response.statusCode,
      await readText(response.body),
      response.headers[errorCodeHeader.toLowerCase()],
    );
  }
}

/** Repeats a read that has waited too long for its turn, which also happens on a machine that is merely slow. */
async function repeatedWhileBusy<Result>(read: () => Promise<Result>): Promise<Result> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await read();
    } catch (error) {
      const isBusy = error instanceof HttpError && error.errorCode === 'TOO_MANY_READS';
      if (!isBusy || attempt === readAttemptsMax) throw error;
      await new Promise((resolve) => setTimeout(resolve, attempt * 200));
    }
  }
}

/** Converts a connection error of the HTTP client to an `Exit` with the reason and advice. */
export function unreachable(base: string, error: unknown): Exit {
  // The client library wraps the errors of `send`.
  if (error instanceof Error && error.cause instanceof Exit) return error.cause;
  const { reason, advice } = problemOf(error, base.startsWith('https:'));
  // A browser would have used port 443 for an address without a port.
  const isDefaultTlsPort = base.startsWith('https:') && URL.parse(base)?.port === String(defaultTlsPort);
  const hint =
    isDefaultTlsPort && Object.values(reasons).includes(reason)
      ? '. For a reverse proxy, name its port, such as :443'
      : '';
  return new Exit(exitFailed, `cannot connect to the agent at ${base} (${reason}): ${advice}${hint}`);
}

/** Parses a response from the address `from` as JSON. Throws `Exit` if the text is not JSON. */
export function parseJson<T>(text: string, from: string): T {
  try {
    return JSON.parse(text) as T;
  } catch {
    const start = stripControlChars(text.slice(0, 60));
    throw new Exit(exitFailed, `${from} did not return JSON ("${start}"): is it an agent?`);
  }
}

/** Encodes an id, which may contain slashes, as one segment of a URL path. */
export function pathSegment(text: string): string {
  return encodeURIComponent(text);
}

/**
 * Converts an agent's address to a URL with scheme, host, port and the path prefix of a proxy, if any. The
 * URL of the web page (`…/ui`) is accepted too.
 */
export function baseUrl(address: string): string {
  const [, scheme = 'http', plain = ''] = /^(?:(https?):\/\/)?(.*?)(?:\/ui\b.*|\/*)$/i.exec(address) ?? [];
  const isTls = scheme.toLowerCase() === 'https';
  // A path needs a scheme, so that `10.0.0.0/8` is an error. A path of the API (`/v1/…`) is an error too.
  const prefix = /^https?:/i.test(address) ? (/^[^/]+((?:\/(?!v1\b)[\w.~-]+)+)$/.exec(plain)?.[1] ?? '') : '';
  const authority = plain.slice(0, plain.length - prefix.length);
  try {
    const { host, port } = parseAddress(authority, isTls ? defaultTlsPort : defaultPort);
    return `${isTls ? 'https' : 'http'}://${urlHost(host)}:${port}${prefix}`;
  } catch (error) {
    throw new Exit(exitUsage, `--http-addr: ${messageOf(error)}`);
  }
}

function formatQuery(query: Query): string {
  const parts = Object.entries(query).flatMap(([key, value]) => {
    if (value === undefined) return [];
    return [value].flat().map((one) => (one === '' ? key : `${key}=${encodeURIComponent(one)}`));
  });
  return parts.length === 0 ? '' : `?${parts.join('&')}`;
}

const reasons: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  ENOTFOUND: 'the host name is unknown',
  EHOSTUNREACH: 'no route to host',
  ENETUNREACH: 'network is unreachable',
  ECONNRESET: 'connection reset',
  CONNECT_TIMEOUT: 'connection timed out',
  RESPONSE_TIMEOUT: 'the response timed out',
};

/** Explains a connection error of the HTTP client. */
export function problemOf(error: unknown, isTls: boolean): ConnectionProblem {
  const {
    code = '',
    errors,
    cause,
  } = error as { code?: string; errors?: readonly unknown[]; cause?: unknown };
  if (error instanceof NoProofError) return { reason: error.message, advice: error.advice };
  if (code === 'TOO_MANY_CONNECTIONS') {
    return { reason: messageOf(error), advice: 'try again, or raise limits.http_max_conns_per_client' };
  }
  const problem = isTls ? tlsProblem(code, messageOf(error)) : null;
  if (problem !== null) return problem;
  // These are the codes of the HTTP parser. The code of a cancelled request is a number.
  if (/^HPE_/.test(code)) {
    return {
      reason: 'the response is not HTTP',
      advice: `use the port of ports.http, ${defaultPort} by default`,
    };
  }
  if (code === 'CONNECTION_LOST') {
    return {
      reason: 'the connection was lost',
      advice: 'check that the agent runs and that this is its HTTP port; a port with TLS needs https://',
    };
  }
  // Look for the real error inside: a host name with several addresses gives a list of `errors`, and `fetch`
  // gives a `cause`.
  const inner = errors?.[0] ?? cause;
  if (reasons[code] === undefined && inner !== undefined) return problemOf(inner, isTls);
  return {
    reason: reasons[code] ?? messageOf(error),
    advice: 'start it, or set --http-addr or ROLLCALL_HTTP_ADDR',
  };
}
