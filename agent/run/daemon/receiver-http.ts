/**
 * Sends the HTTP/1.1 requests of notification receivers, of the servers' heartbeat to an external monitor,
 * and of ACL auth methods, with undici. Connections are opened the same way as for checks, so they use the
 * same proxies and CAs. They also use the checks' DNS resolver instead of `getaddrinfo`, so a hanging name
 * server cannot block the thread pool that writes the Raft log. A connection stays open for a few seconds,
 * for the next request to the same server.
 */

import type { Socket } from 'node:net';
import { Client } from 'undici';
import type { Lookup } from '../../../checks/host/dns/lookup.ts';
import { unlessAborted, withinDeadline } from '../../../checks/host/network/deadline.ts';
import { readBody } from '../../../checks/host/network/http-body.ts';
import { connectToUrl, endpointOf } from '../../../checks/host/network/http-connect.ts';
import type { ProxyFor } from '../../../checks/host/network/http-proxy.ts';
import { networkError } from '../../../checks/host/network/network-error.ts';
import { NetworkError } from '../../../proto/runtime/check-host.ts';
import { basicAuthorization, proxyHeaders } from '../../../proto/runtime/network/http-tunnel.ts';
import type { LightAbortSignal } from '../../../proto/runtime/tasks/light-abort.ts';
import type {
  ReceiverHost,
  ReceiverRequest,
  ReceiverResponse,
} from '../../../server/notify/deliver/receivers/host.ts';

/**
 * Maximum size of a response body that is read. It is enough for an error message, or for the alerts that
 * Alertmanager returns.
 */
const bodyBytesMax = 1_048_576;
/** Maximum size of the response headers. It is high because login proxies send large cookies. */
const headerBytesMax = 262_144;
/** Headers that are removed from a request, because undici sets them itself or refuses them. */
const connectionHeader = /^(?:connection|content-length|expect|keep-alive|transfer-encoding|upgrade)$/i;

/** How long an idle connection stays open. Many servers, such as Node.js and Apache, close one after 5 s. */
const idleMs = 4_000;

/** An undici client with its only connection. */
interface Connection {
  readonly client: Client;
  readonly socket: Socket;
}

export function receiverHttp(lookup: Lookup, proxyFor: ProxyFor): ReceiverHost['request'] {
  const timedOut = () => new NetworkError('ETIMEDOUT', 'timeout while waiting for the response');
  /** The idle connections, each with the server, proxy and TLS settings for which it was opened. */
  const idle = new Map<Connection, string>();
  return (request) =>
    withinDeadline(request, timedOut, async (signal) => {
      const url = new URL(request.url);
      const proxy = proxyFor(url);
      const destination = JSON.stringify([url.origin, proxy, request.tls]);
      const send = async (connection: Connection) => {
        // Pass the proxy only for plain HTTP. With https, the proxy is just a tunnel and does not see the
        // request.
        const response = await exchange(connection, request, url.protocol === 'http:' ? proxy : null, signal);
        if (!connection.socket.destroyed) idle.set(connection, destination);
        return response;
      };
      try {
        const kept = [...idle].findLast(([, each]) => each === destination)?.[0];
        if (kept !== undefined) {
          idle.delete(kept);
          const { bytesRead } = kept.socket;
          try {
            return await send(kept);
          } catch (error) {
            // A server may close an idle connection just as a request is sent, so try again on a new
            // connection. If the response has begun, the server has got the request, and the caller decides
            // whether to repeat it.
            if (signal.aborted || kept.socket.bytesRead !== bytesRead) throw error;
          }
        }
        const socket = await connectToUrl(url, {
          proxy,
          tls: request.tls,
          protocols: ['http/1.1'],
          lookup,
          signal,
        });
        const connection = { socket, client: clientOn(socket, url) };
        socket.once('close', () => idle.delete(connection));
        return await send(connection);
      } catch (error) {
        throw networkError(error, 'tcp', endpointOf(url));
      }
    });
}

function clientOn(socket: Socket, url: URL): Client {
  return new Client(url.origin, {
    connect: (_options, done) =>
      queueMicrotask(() =>
        socket.destroyed ? done(new Error('other side closed'), null) : done(null, socket),
      ),
    maxHeaderSize: headerBytesMax,
    keepAliveTimeout: idleMs,
    keepAliveMaxTimeout: idleMs,
    // Turn undici's timeouts off, because the AbortSignal enforces one deadline for the whole request.
    headersTimeout: 0,
    bodyTimeout: 0,
  });
}

/**
 * Sends the request and reads the response. Closes the connection unless the response was read to its end.
 */
async function exchange(
  { client, socket }: Connection,
  request: ReceiverRequest,
  proxy: URL | null,
  signal: LightAbortSignal,
): Promise<ReceiverResponse> {
  const url = new URL(request.url);
  let isComplete = false;
  try {
    const sent = client.request({
      method: request.method,
      path: `${proxy === null ? '' : url.origin}${url.pathname}${url.search}`,
      headers: headersOf(request, url, proxy),
      body: request.body || null,
      highWaterMark: 2 * bodyBytesMax,
    });
    const response = await unlessAborted(signal, sent);
    // Ignore the error that the body emits if the connection is closed before it was read to the end.
    response.body.on('error', () => {});
    const headers = Object.fromEntries(
      Object.entries(response.headers).map(([name, value]) => [name, String(value)]),
    );
    const { body } = await readBody(response.body, headers['content-encoding'], bodyBytesMax, signal);
    isComplete = response.body.readableEnded;
    return { status: response.statusCode, headers, body: new TextDecoder().decode(body) };
  } finally {
    if (!isComplete) {
      void client.destroy();
      socket.destroy();
    }
  }
}

/**
 * Returns the request headers as a flat list of alternating names and values. If names differ only in case,
 * the last one wins. Values are sent as UTF-8.
 */
function headersOf({ headers }: ReceiverRequest, url: URL, proxy: URL | null): string[] {
  const credentials = basicAuthorization(url);
  const all = Object.entries({
    'User-Agent': 'rollcall',
    ...(credentials !== null && { Authorization: credentials }),
    ...(proxy !== null && proxyHeaders(proxy)),
    ...headers,
  }).filter(([name]) => !connectionHeader.test(name));
  const byName = new Map(all.map((header) => [header[0].toLowerCase(), header]));
  return [...byName.values()].flatMap(([name, value]) => [name, Buffer.from(value).toString('latin1')]);
}
