/** The HTTP server of all tests and benchmarks. It stands in for websites, webhooks, proxies and agents. */
import { once } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import type { AddressInfo, ListenOptions } from 'node:net';
import { text } from 'node:stream/consumers';

export interface Request {
  readonly method: string;
  /** The path with the query. */
  readonly url: string;
  readonly path: string;
  readonly query: URLSearchParams;
  readonly headers: http.IncomingHttpHeaders;
  readonly body: string;
}

export interface Reply {
  /** Default: 200. */
  readonly status?: number;
  readonly headers?: http.OutgoingHttpHeaders;
  /** Anything but a string is sent as JSON. */
  readonly body?: unknown;
  /** Writes the body itself and decides when the response ends. */
  readonly stream?: (response: http.ServerResponse) => void;
}

/** Without a reply, the response is empty and has status 200. */
export type Answer = (
  request: Request,
  response: http.ServerResponse,
) => Reply | void | Promise<Reply | undefined> | Promise<void>;

/**
 * A `raw` handler gets the request before its body, and nothing is recorded. That is for a server that streams
 * or misbehaves, and for the load of a benchmark.
 */
export type Behavior = Answer | { readonly raw: http.RequestListener };

export class HttpServer {
  /** Oldest first. */
  readonly requests: Request[] = [];
  readonly listener: http.Server;

  /** With `tls`, it speaks HTTPS. */
  constructor(behavior: Behavior = () => {}, tls?: https.ServerOptions) {
    const handler: http.RequestListener =
      'raw' in behavior ? behavior.raw : (incoming, response) => this.#respond(behavior, incoming, response);
    this.listener = tls ? https.createServer(tls, handler) : http.createServer(handler);
  }

  /** Default: a free port of 127.0.0.1. */
  async listen(where: ListenOptions = {}): Promise<this> {
    await once(
      this.listener.listen(where.path ? where : { host: '127.0.0.1', port: 0, ...where }),
      'listening',
    );
    return this;
  }

  get port(): number {
    return (this.listener.address() as AddressInfo).port;
  }

  /** As `HOST:PORT`. */
  get address(): string {
    return `${(this.listener.address() as AddressInfo).address}:${this.port}`;
  }

  get url(): string {
    return `${this.listener instanceof https.Server ? 'https' : 'http'}://${this.address}`;
  }

  readonly paths = (): string[] => this.requests.map(({ path }) => path);

  readonly bodies = (): string[] => this.requests.map(({ body }) => body);

  /** Also closes its connections. */
  readonly close = (): void => this.listener.close().closeAllConnections();

  async #respond(answer: Answer, incoming: http.IncomingMessage, response: http.ServerResponse) {
    const body = await text(incoming).catch(() => null);
    // A sender that was killed in the middle of a request has delivered nothing.
    if (body === null) return;
    const { method = '', url = '', headers } = incoming;
    const { pathname: path, searchParams: query } = new URL(url, 'http://server');
    const request = { method, url, path, query, headers, body };
    this.requests.push(request);
    const reply = (await answer(request, response)) ?? {};
    response.writeHead(reply.status ?? 200, reply.headers);
    if (reply.stream) reply.stream(response);
    else response.end(typeof reply.body === 'string' ? reply.body : JSON.stringify(reply.body));
  }
}
