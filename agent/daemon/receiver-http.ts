/**
 * HTTP/1.1 requests of receivers, the heartbeat and auth methods, with undici. The connection is opened as for checks, so that all have the same
 * proxies and CAs, and a name server that hangs cannot block the threads that write the Raft log.
 */

import type { Socket } from 'node:net';
import { Client } from 'undici';
import type { Lookup } from '../../checks/host/dns/lookup.ts';
import { unlessAborted, withinDeadline } from '../../checks/host/network/deadline.ts';
import { readBody } from '../../checks/host/network/http-body.ts';
import { connectToUrl, endpointOf } from '../../checks/host/network/http-connect.ts';
import { basicAuthorization, type ProxyFor, proxyHeaders } from '../../checks/host/network/http-proxy.ts';
import { networkError } from '../../checks/host/network/network-error.ts';
import { NetworkError } from '../../proto/check-host.ts';
import type { LightAbortSignal } from '../../proto/light-abort.ts';
import type { ReceiverHost, ReceiverRequest, ReceiverResponse } from '../../server/notify/receivers/host.ts';

/** Enough for an error message, and for the alerts that Alertmanager returns. */
const bodyBytesMax = 1_048_576;
/** Login proxies send large cookies. */
const headerBytesMax = 262_144;
/** undici sets these itself, or refuses them. */
const connectionHeader = /^(?:connection|content-length|expect|keep-alive|transfer-encoding|upgrade)$/i;

export function receiverHttp(lookup: Lookup, proxyFor: ProxyFor): ReceiverHost['request'] {
  const timedOut = () => new NetworkError('ETIMEDOUT', 'timeout while waiting for the response');
  return (request) =>
    withinDeadline(request, timedOut, async (signal) => {
      const url = new URL(request.url);
      const proxy = proxyFor(url);
      try {
        const socket = await connectToUrl(url, {
          proxy,
          tls: request.tls,
          protocols: ['http/1.1'],
          lookup,
          signal,
        });
        // With https, the proxy is a tunnel and does not see the request.
        return await exchange(socket, request, url.protocol === 'http:' ? proxy : null, signal);
      } catch (error) {
        throw networkError(error, 'tcp', endpointOf(url));
      }
    });
}

async function exchange(
  socket: Socket,
  request: ReceiverRequest,
  proxy: URL | null,
  signal: LightAbortSignal,
): Promise<ReceiverResponse> {
  const url = new URL(request.url);
  const client = new Client(url.origin, {
    connect: (_options, done) =>
      queueMicrotask(() =>
        socket.destroyed ? done(new Error('other side closed'), null) : done(null, socket),
      ),
    maxHeaderSize: headerBytesMax,
    // The signal has one timeout for all steps.
    headersTimeout: 0,
    bodyTimeout: 0,
  });
  try {
    const sent = client.request({
      method: request.method,
      path: `${proxy === null ? '' : url.origin}${url.pathname}${url.search}`,
      headers: headersOf(request, url, proxy),
      body: request.body || null,
      reset: true,
      highWaterMark: 2 * bodyBytesMax,
    });
    const response = await unlessAborted(signal, sent);
    // Closing the connection is an error for a body that was not read to its end.
    response.body.on('error', () => {});
    const headers = Object.fromEntries(
      Object.entries(response.headers).map(([name, value]) => [name, String(value)]),
    );
    const { body } = await readBody(response.body, headers['content-encoding'], bodyBytesMax, signal);
    return { status: response.statusCode, headers, body: new TextDecoder().decode(body) };
  } finally {
    void client.destroy();
    socket.destroy();
  }
}

/** Names and values in turn. Of names that differ only in case, the last one counts. Values are sent as UTF-8. */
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
