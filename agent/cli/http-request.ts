/**
 * Connections and HTTP requests of the commands, with timeouts. It uses `node:http`, because loading undici
 * and compiling its WebAssembly parser takes longer than all other work of a short command.
 */
import type { Agent, ClientRequest, IncomingHttpHeaders } from 'node:http';
import { connect, Socket } from 'node:net';
import { PassThrough, Readable } from 'node:stream';
import type { ConnectionOptions } from 'node:tls';
import { nodeHttp } from '../../proto/runtime/network/node-http.ts';

const connectTimeoutMs = 10_000;
/**
 * How long a pool keeps an unused connection. An agent keeps it longer, so it does not close one that is
 * about to be used.
 */
const unusedTimeoutMs = 30_000;
/**
 * How long a request waits for the connection of the request before it. A new TLS connection would not take
 * much longer.
 */
const turnMsMax = 30;
const tcpKeepAliveMs = 60_000;

export interface HttpRequest {
  readonly method: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | Buffer | Readable | null;
  /** Ends the request and the response body with the reason of the signal. */
  readonly signal: AbortSignal | undefined;
  /** How long the connection may be idle before the response starts. 0 means no limit. */
  readonly headersTimeoutMs: number;
  /** How long the connection may be idle while the caller waits for more of the body. 0 means no limit. */
  readonly bodyTimeoutMs: number;
}

export interface HttpResponse {
  readonly statusCode: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Readable;
}

/** An error with a code that `unreachable` in `http-api.ts` turns into advice. */
export function connectionError(code: string, message: string): Error {
  return Object.assign(new Error(message), { code });
}

/**
 * Opens a connection, with TLS unless `tls` is null. Rejects with the error of Node.js, or with the code
 * CONNECT_TIMEOUT.
 */
export function openConnection(host: string, port: number, tls: ConnectionOptions | null): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket: Socket =
      tls === null
        ? connect({ host, port })
        : process.getBuiltinModule('node:tls').connect({ ...tls, host, port, ALPNProtocols: ['http/1.1'] });
    const onTimeout = () => socket.destroy(connectionError('CONNECT_TIMEOUT', 'connection timed out'));
    const timer = setTimeout(onTimeout, connectTimeoutMs);
    socket.setNoDelay().setKeepAlive(true, tcpKeepAliveMs);
    socket.on('error', reject).once('close', () => clearTimeout(timer));
    socket.once(tls === null ? 'connect' : 'secureConnect', () => {
      clearTimeout(timer);
      resolve(socket);
    });
  });
}

/**
 * Returns a pool that gets its connections from `open`. Unused connections do not keep the process running.
 */
export function connectionPool(open: () => Promise<Socket>): Agent {
  return Object.assign(new nodeHttp.Agent({ keepAlive: true, timeout: unusedTimeoutMs }), {
    createConnection(_options: unknown, done: (error: Error | null, socket?: Socket) => void) {
      open().then((socket) => done(null, socket), done);
    },
  });
}

type Send = (url: URL, request: HttpRequest) => Promise<HttpResponse>;

/**
 * Makes concurrent requests through a pool share a connection, as long as the responses are quick. That saves
 * TLS handshakes.
 */
export function takingTurns(send: Send): Send {
  let lastEnded: Promise<unknown> = Promise.resolve();
  return (url, request) => {
    const response = new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, turnMsMax);
      void lastEnded.then(() => resolve(clearTimeout(timer)));
    }).then(() => send(url, request));
    lastEnded = response.then(
      ({ body }) => new Promise((resolve) => body.once('close', resolve)),
      () => {},
    );
    return response;
  };
}

/**
 * Sends a request through a pool, or on one connection, which it closes afterwards. Resolves when the
 * response starts, whatever its status is. The promise or the body fails with the error of Node.js, or with
 * the code RESPONSE_TIMEOUT or CONNECTION_LOST.
 */
export function sendRequest(via: Agent | Socket, url: URL, options: HttpRequest): Promise<HttpResponse> {
  return new Promise((resolve, reject) => {
    const { signal } = options;
    const request = createRequest(via, url, options);
    // The body can fail before the caller starts to read it. The caller then gets the error when it reads.
    const body = new PassThrough().on('error', () => {});
    const fail = (error: Error) => {
      reject(error);
      body.destroy(error);
      request.destroy();
    };
    const onError = (error: NodeJS.ErrnoException) => {
      // Node.js reports ECONNRESET also when the other side has closed the connection in order, but then
      // without a system call.
      const isClosed = request.socket !== null && error.code === 'ECONNRESET' && error.syscall === undefined;
      fail(isClosed ? connectionError('CONNECTION_LOST', 'other side closed') : error);
    };
    const onAbort = () => fail(signal!.reason);
    const onTimeout = () => {
      // A connection that is idle because the caller reads slowly has not failed.
      if (body.writableNeedDrain) request.socket!.setTimeout(options.bodyTimeoutMs);
      else fail(connectionError('RESPONSE_TIMEOUT', 'the response timed out'));
    };
    signal?.addEventListener('abort', onAbort);
    request.on('error', onError).once('close', () => signal?.removeEventListener('abort', onAbort));
    request.once('socket', (socket) => {
      socket.setTimeout(options.headersTimeoutMs).on('timeout', onTimeout);
      request.once('close', () => socket.off('timeout', onTimeout));
    });
    request.once('response', (response) => {
      response.socket.setTimeout(options.bodyTimeoutMs);
      // An error of the connection does not matter once the whole response has arrived.
      request.off('error', onError).on('error', (error) => response.complete || onError(error));
      response.on('error', onError).pipe(body);
      body.once('close', () => {
        // The caller has stopped reading, or the agent has answered without waiting for the rest of an
        // upload.
        if (!response.readableEnded || !request.writableFinished) request.destroy();
      });
      resolve({ statusCode: response.statusCode!, headers: response.headers, body });
    });
    const upload = options.body;
    if (upload instanceof Readable) {
      upload.on('error', fail).pipe(request);
      request.once('close', () => upload.destroy());
    } else request.end(upload ?? undefined);
  });
}

/** Throws if the request is already cancelled, or if a header is invalid. */
function createRequest(
  via: Agent | Socket,
  url: URL,
  { method, headers, body = null, signal }: HttpRequest,
): ClientRequest {
  signal?.throwIfAborted();
  // Node.js would send the body of a DELETE request without a length.
  const length =
    body === null || body instanceof Readable ? {} : { 'Content-Length': Buffer.byteLength(body) };
  const options = {
    method,
    path: url.pathname + url.search,
    // Without keep-alive, an agent that refuses an upload would close the connection, and its response could
    // be lost.
    headers: { Host: url.host, Connection: 'keep-alive', ...length, ...headers },
  };
  if (!(via instanceof Socket)) return nodeHttp.request({ ...options, agent: via });
  return nodeHttp.request({ ...options, createConnection: () => via }).once('close', () => via.destroy());
}
