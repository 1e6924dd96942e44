/**
 * HTTP client for checks. Every request opens its own connection, as in Consul, so that a check also notices
 * when a server accepts no new connections.
 */

import { once } from 'node:events';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import {
  type CertificateFacts,
  type HttpClient,
  type HttpRequest,
  type HttpResponse,
  NetworkError,
} from '../../../proto/runtime/check-host.ts';
import { basicAuthorization, proxyHeaders } from '../../../proto/runtime/network/http-tunnel.ts';
import type { LightAbortSignal } from '../../../proto/runtime/tasks/light-abort.ts';
import { afterPoll } from '../after-poll.ts';
import { type Lookup, pinned } from '../dns/lookup.ts';
import { lookupAt } from '../dns/lookup-at.ts';
import { certificateOf, earlierOf, ownCertificateOf } from './certificates.ts';
import { connectUnix } from './connect.ts';
import { unlessAborted, withinDeadline } from './deadline.ts';
import { readResponseBody } from './http-body.ts';
import { connectToUrl, defaultTls, endpointOf } from './http-connect.ts';
import { type ProxyFor, proxyFromEnvironment } from './http-proxy.ts';
import { Http1Reader } from './http1-reader.ts';
import { bodyOf, joinHeaders, unlessClosed, withSession } from './http2.ts';
import { networkError } from './network-error.ts';
import { urlWithinSite, withheldBody, withSettingsForServer } from './redirect-settings.ts';
import { chunksOf } from './socket-chunks.ts';

export function hostHttp(lookup: Lookup, proxyFor: ProxyFor = proxyFromEnvironment(process.env)): HttpClient {
  return {
    request: (request) =>
      withinDeadline(
        request,
        () => timeout,
        (signal) => followRedirects(request, { lookup, proxyFor, signal }),
      ),
  };
}

interface Context {
  readonly lookup: Lookup;
  readonly proxyFor: ProxyFor;
  readonly signal: LightAbortSignal;
}

/** The error for a request that times out. It uses Go's wording, which Consul users know. */
const timeout = new NetworkError(
  'ETIMEDOUT',
  'context deadline exceeded (Client.Timeout exceeded while awaiting headers)',
);

const redirectStatuses = new Set([301, 302, 303, 307, 308]);

async function followRedirects(first: HttpRequest, context: Context): Promise<HttpResponse> {
  /** `request` has all settings of the definition, and `sent` only those that its server may get. */
  let [request, sent] = [first, first];
  const urls: string[] = [];
  const certificates: CertificateFacts[] = [];
  for (let redirects = 0; ; redirects++) {
    const response = await send(sent, context);
    const isRedirect = redirectStatuses.has(response.status) && first.redirectsMax > 0;
    const next = isRedirect ? redirected(request, response) : null;
    if (next === null && redirects === 0) return response;
    // Of all servers in a chain of redirects, report the certificate that expires first, because a visitor
    // needs every one of these servers.
    if (response.certificate !== null)
      certificates.push({ ...response.certificate, host: new URL(request.url).host });
    if (next === null)
      return { ...response, certificate: certificates.reduce(earlierOf, null), certificates };
    if (redirects === first.redirectsMax) {
      throw new NetworkError('TOO_MANY_REDIRECTS', `stopped after ${first.redirectsMax} redirects`);
    }
    urls.push(request.url);
    const redirect = withSettingsForServer(next, urls);
    first.onRedirect?.(redirect);
    if (redirect.withheld.includes(withheldBody)) {
      const reason = 'the body is not sent to another server, or without TLS: check the new URL';
      throw new NetworkError('BAD_LOCATION', reason);
    }
    [request, sent] = [next, redirect.request];
  }
}

/**
 * Builds the request that follows a redirect, or returns null if the redirect is not followed. As in Go, 307
 * and 308 repeat the request, and other redirects become a GET.
 */
function redirected(request: HttpRequest, response: HttpResponse): HttpRequest | null {
  const repeats = response.status >= 307;
  // Percent-encode the non-ASCII bytes of the URL. Headers are read as latin1, so each character is one byte
  // of the original text.
  const location = (response.headers.location ?? '').replace(/[\x80-\xff]/g, percentEncode);
  if (location === '') {
    if (repeats) return null;
    throw new NetworkError('NO_LOCATION', `${response.status} response missing Location header`);
  }
  if (!URL.canParse(location, request.url)) {
    throw new NetworkError('BAD_LOCATION', `failed to parse Location header "${location.slice(0, 200)}"`);
  }
  const to = new URL(location, request.url);
  if (!/^https?:$/.test(to.protocol)) {
    throw new NetworkError('BAD_LOCATION', `unsupported protocol scheme "${to.protocol.slice(0, -1)}"`);
  }
  const host = request.headers.find(([name]) => /^host$/i.test(name))?.[1];
  const url = request.staysOnSite ? urlWithinSite(to, request.url, host) : to.href;
  if (url === undefined) return null;
  if (repeats) return { ...request, url };
  return {
    ...request,
    url,
    headers: request.headers.filter(([name]) => !/^content-/i.test(name)),
    method: request.method === 'HEAD' ? 'HEAD' : 'GET',
    body: '',
  };
}

function percentEncode(byte: string): string {
  return `%${byte.charCodeAt(0).toString(16).toUpperCase()}`;
}

async function send(request: HttpRequest, context: Context): Promise<HttpResponse> {
  const url = new URL(request.url);
  const proxy = proxyOf(request, url, context);
  request.onProxy?.(proxy?.host ?? '');
  let socket: Socket | undefined;
  try {
    socket = await connect(request, url, proxy, context);
    request.onPhase?.(null);
    const isTls = socket instanceof TLSSocket && url.protocol === 'https:';
    let certificate: CertificateFacts | null = null;
    if (isTls) {
      certificate = request.needsCertificate
        ? await certificateOf(socket as TLSSocket, request.tls ?? defaultTls, context.signal)
        : ownCertificateOf(socket as TLSSocket);
    }
    const exchange = isTls && (socket as TLSSocket).alpnProtocol === 'h2' ? exchangeHttp2 : exchangeHttp1;
    const { status, statusText, headers, body, bodyError } = await exchange(
      socket,
      request,
      url,
      proxy,
      context.signal,
    );
    request.onPhase?.(null);
    // Report the status 407 as a fault of the proxy, because only a proxy sends it. The status 403 is not
    // treated in this way, because it can also come from the checked server.
    if (status === 407 && proxy !== null && url.protocol === 'http:')
      throw new NetworkError(
        'PROXY',
        `proxy ${proxy.host} refused the request: ${status} ${statusText}`,
        true,
      );
    return { status, statusText, headers, body, bodyError, certificate };
  } catch (error) {
    throw request.socketPath === undefined
      ? networkError(error, 'tcp', endpointOf(url))
      : networkError(error, 'unix', request.socketPath);
  } finally {
    socket?.destroy();
  }
}

function proxyOf({ socketPath, proxy }: HttpRequest, url: URL, { proxyFor }: Context): URL | null {
  if (socketPath !== undefined || proxy === null) return null;
  return proxy === undefined ? proxyFor(url) : new URL(proxy);
}

function connect(
  request: HttpRequest,
  url: URL,
  proxy: URL | null,
  { lookup: ofHost, signal }: Context,
): Promise<Socket> {
  if (request.socketPath !== undefined) return connectUnix(request.socketPath, signal);
  const { tls, nameServer, timeoutMs, onPhase } = request;
  const lookup = pinned(
    nameServer === undefined ? ofHost : lookupAt(nameServer, ofHost, timeoutMs),
    request.ipVersion,
  );
  return connectToUrl(url, { proxy, tls, protocols: ['h2', 'http/1.1'], lookup, signal, onPhase });
}

type Exchanged = Required<Omit<HttpResponse, 'certificate' | 'certificates'>>;

async function exchangeHttp1(
  socket: Socket,
  request: HttpRequest,
  url: URL,
  proxy: URL | null,
  signal: LightAbortSignal,
): Promise<Exchanged> {
  // Start to read before the wait, because a server may respond and reset the connection without reading the
  // request.
  const reader = new Http1Reader(chunksOf(socket, signal, () => request.onPhase?.('transfer')));
  request.onPhase?.('first_byte');
  await afterPoll();
  // For plain HTTP, the proxy needs the whole URL in the request line. For https, the proxy is only a tunnel
  // and never sees the request.
  const usesProxy = proxy !== null && url.protocol === 'http:';
  let text = `${request.method} ${usesProxy ? url.origin : ''}${url.pathname}${url.search} HTTP/1.1\r\n`;
  text += `Host: ${hostHeader(request, url)}\r\n`;
  const headers = requestHeaders(request, url);
  if (usesProxy) headers.push(...Object.entries(proxyHeaders(proxy)));
  if (!hasHeader(request, 'connection')) headers.push(['Connection', 'close']);
  for (const header of headers) text += `${header[0]}: ${header[1]}\r\n`;
  socket.write(`${text}\r\n`, 'latin1');
  if (request.body.length > 0) socket.write(request.body);

  const head = await reader.head(request.method);
  if (request.onBodyPart !== undefined) {
    for await (const part of reader.body(head.bodyLength)) if (!(await request.onBodyPart(part))) break;
    return { ...head, body: new Uint8Array(), bodyError: null };
  }
  const encoding = head.headers['content-encoding'];
  // Fast path: most bodies arrive together with the headers.
  const arrived = encoding === undefined ? reader.arrivedBody(head.bodyLength) : null;
  const { body, bodyError } =
    arrived === null
      ? await readResponseBody(reader.body(head.bodyLength), encoding, request, signal)
      : { body: arrived.subarray(0, request.bodyBytesMax), bodyError: null };
  return { status: head.status, statusText: head.statusText, headers: head.headers, body, bodyError };
}

/**
 * Sends the request with HTTP/2. Used when the server chooses HTTP/2 in the TLS handshake; some servers
 * support nothing else.
 */
async function exchangeHttp2(
  socket: Socket,
  request: HttpRequest,
  url: URL,
  _proxy: URL | null,
  signal: LightAbortSignal,
): Promise<Exchanged> {
  const headers: Record<string, string[]> = {};
  for (const [name, value] of requestHeaders(request, url)) {
    const key = name.toLowerCase();
    if (!/^(?:connection|keep-alive|upgrade|te)$/.test(key)) headers[key] = [...(headers[key] ?? []), value];
  }
  const pseudoHeaders = {
    ':method': request.method,
    ':path': `${url.pathname}${url.search}`,
    ':authority': hostHeader(request, url),
  };
  request.onPhase?.('first_byte');
  return withSession(socket, url.origin, async (session) => {
    const stream = session.request(
      { ...headers, ...pseudoHeaders },
      { endStream: request.body.length === 0 },
    );
    const chunks = bodyOf(stream);
    if (request.body.length > 0) stream.end(request.body);
    const [received] = await unlessAborted(signal, unlessClosed(session, once(stream, 'response')));
    request.onPhase?.('transfer');
    stream.on('error', () => {});
    const response = joinHeaders(received);
    const body = await readResponseBody(chunks, response['content-encoding'], request, signal);
    return { status: Number(response[':status']), statusText: '', headers: response, ...body };
  });
}

function hasHeader({ headers }: HttpRequest, wanted: string): boolean {
  return headers.some(([name]) => name.toLowerCase() === wanted);
}

function hostHeader({ headers }: HttpRequest, url: URL): string {
  return headers.find(([name]) => name.toLowerCase() === 'host')?.[1] ?? url.host;
}

/** Returns the headers to send, except those that HTTP/1 and HTTP/2 write differently, such as Host. */
function requestHeaders(request: HttpRequest, url: URL): Array<readonly [name: string, value: string]> {
  const headers = request.headers.filter(
    ([name]) => !/^(?:host|content-length|transfer-encoding|trailer)$/i.test(name),
  );
  const credentials = basicAuthorization(url);
  if (credentials !== null && !hasHeader(request, 'authorization'))
    headers.push(['Authorization', credentials]);
  if (request.body.length > 0 || /^(?:POST|PUT|PATCH)$/.test(request.method)) {
    headers.push(['Content-Length', `${Buffer.byteLength(request.body)}`]);
  }
  // Go's client sends `Accept-Encoding: gzip`, and some servers respond differently without this header.
  if (request.method !== 'HEAD' && !hasHeader(request, 'accept-encoding') && !hasHeader(request, 'range')) {
    headers.push(['Accept-Encoding', 'gzip']);
  }
  return headers.map(([name, value]) => [name, asBytes(value)]);
}

/**
 * Encodes a header value as UTF-8, with one character per byte, because both the HTTP/1 and the HTTP/2 code
 * write each character as one byte.
 */
function asBytes(value: string): string {
  return /^[ -~]*$/.test(value) ? value : Buffer.from(value).toString('latin1');
}
