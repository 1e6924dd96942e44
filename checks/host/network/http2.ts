/** HTTP/2 for checks. Every call uses its own connection. */
import type http2 from 'node:http2';
import type { Socket } from 'node:net';
import { formatAddress, urlHost } from '../../../proto/parse/address.ts';
import {
  type DialRequest,
  type Http2Client,
  type Http2Request,
  type Http2Response,
  NetworkError,
} from '../../../proto/runtime/check-host.ts';
import type { Lookup } from '../dns/lookup.ts';
import { unlessAborted, withinDeadline } from './deadline.ts';
import { connect } from './dialer.ts';
import { networkError } from './network-error.ts';

type Use<Result> = (session: http2.ClientHttp2Session) => Promise<Result>;

export function hostHttp2(lookup: Lookup): Http2Client {
  const call = async <Result>(request: DialRequest, use: Use<Result>) => {
    const timeout = () => new NetworkError('ETIMEDOUT', 'context deadline exceeded');
    try {
      return await withinDeadline(request, timeout, async (signal) => {
        const socket = await connect(request, lookup, signal, ['h2']);
        return withSession(socket, `http://${formatAddress(request.target)}`, (session) =>
          unlessAborted(signal, unlessClosed(session, use(session))),
        );
      });
    } catch (error) {
      throw networkError(error, 'tcp', request.target);
    }
  };
  return {
    ping: (request) => call(request, ping),
    post: (request) => call(request, (session) => post(session, request)),
  };
}

/** Opens an HTTP/2 session on the socket, calls `use` with the session, and closes the session afterwards. */
export async function withSession<Result>(socket: Socket, origin: string, use: Use<Result>): Promise<Result> {
  // `node:http2` is loaded on first use, because most agents have no check that needs it.
  const session = process.getBuiltinModule('node:http2').connect(origin, { createConnection: () => socket });
  session.on('error', () => {});
  try {
    return await use(session);
  } finally {
    session.destroy();
  }
}

/** Awaits the promise `work`, but rejects if the HTTP/2 session fails or closes first. */
export function unlessClosed<Result>(
  session: http2.ClientHttp2Session,
  work: Promise<Result>,
): Promise<Result> {
  return new Promise((resolve, reject) => {
    session.once('error', reject);
    session.once('close', () => reject(new NetworkError('EOF', 'connection closed')));
    work.then(resolve, reject);
  });
}

/**
 * Yields the body of a response, and throws if the stream or its connection is closed before the body's end. Call
 * it before the response arrives.
 */
export function bodyOf(stream: http2.ClientHttp2Stream): AsyncIterable<Buffer> {
  // Node.js ends such a stream like a complete one, and `rstCode` can be 0 for both. The only difference is that
  // a complete body ends before its stream is closed.
  let isComplete = false;
  const push = stream.push.bind(stream);
  stream.push = (chunk) => {
    isComplete ||= chunk === null && !stream.closed;
    return push(chunk);
  };
  return (async function* () {
    yield* stream;
    if (!isComplete) throw new NetworkError('EOF', 'unexpected EOF');
  })();
}

function ping(session: http2.ClientHttp2Session): Promise<number> {
  return new Promise((resolve, reject) => {
    // Wait for the server's SETTINGS frame, which proves that it speaks HTTP/2. A ping to any other kind of
    // server would wait forever.
    session.once('remoteSettings', () => {
      session.ping((error, durationMs) => (error ? reject(error) : resolve(durationMs)));
    });
  });
}

function post(session: http2.ClientHttp2Session, request: Http2Request): Promise<Http2Response> {
  return new Promise((resolve, reject) => {
    const stream = session.request({
      ':method': 'POST',
      ':scheme': request.tls ? 'https' : 'http',
      // As in gRPC's own clients, the server name of TLS also selects the virtual host.
      ':authority': urlHost(request.tls?.serverName ?? '') || formatAddress(request.target),
      ':path': request.path,
      ...request.headers,
    });
    const chunks: Buffer[] = [];
    let bytes = 0;
    let headers: Record<string, string> = {};
    let trailers: Record<string, string> = {};
    stream.once('response', (received) => {
      headers = joinHeaders(received);
    });
    stream.once('trailers', (received) => {
      trailers = joinHeaders(received);
    });
    stream.on('data', (chunk: Buffer) => {
      bytes += chunk.length;
      chunks.push(chunk);
      if (bytes <= request.bodyBytesMax) return;
      stream.destroy(
        new NetworkError('TOO_LARGE', `the response is longer than ${request.bodyBytesMax} bytes`),
      );
    });
    stream.once('error', reject);
    stream.once('end', () => {
      const status = Number(headers[':status'] ?? 0);
      if (status === 0) reject(new NetworkError('EOF', 'EOF'));
      else resolve({ status, headers, trailers, body: Buffer.concat(chunks) });
    });
    stream.end(request.body);
  });
}

/**
 * Converts HTTP/2 headers to plain strings. Values of a repeated header are joined with commas, as in HTTP/1.
 */
export function joinHeaders(headers: http2.IncomingHttpHeaders): Record<string, string> {
  return Object.fromEntries(
    Object.entries(headers).map(([name, value]) => [name, [value ?? ''].flat().join(', ')]),
  );
}
