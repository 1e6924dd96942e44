/** What a route returns, and how it is sent. */

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Clock } from '../../../proto/runtime/host.ts';
import { smallBytesMax } from '../../../proto/runtime/slices/pieces.ts';
import { runStep } from '../../../proto/runtime/slices/scheduler.ts';
import { acceptsGzip } from './accept.ts';
import { encodeJson, jsonText } from './json/encode-json.ts';
import { compress, gzipBytesMin, JsonBody } from './json/json-body.ts';

export type Headers = Readonly<Record<string, string>>;

/**
 * The response that a route returns. Its body is one of `json`, `text`, `constant` and `write`, or is empty
 * if none is set. `Body` is the type of the JSON.
 */
export interface ApiResponse<Body = never> {
  readonly status: number;
  readonly headers: Headers;
  /** A value to encode as JSON, or a `JsonBody` that is already encoded. */
  readonly json?: Body | JsonBody;
  readonly text?: string | Buffer;
  /** A body that never changes, and was therefore compressed in advance. */
  readonly constant?: { readonly plain: Buffer; readonly gzipped: Buffer };
  /** Writes a body of unknown length, until it is complete or the client disconnects. */
  readonly write?: (response: ServerResponse) => Promise<void>;
  /** Called when the response was sent, or the client has disconnected. */
  readonly onSent?: () => void;
}

export function json<Body = never>(
  value: Body | JsonBody,
  headers: Headers = {},
  status = 200,
): ApiResponse<Body> {
  return { status, headers, json: value };
}

/**
 * Builds a response with status 200 and without a body or content type. Consul answers most writes that way.
 */
export function empty(headers: Headers = {}, onSent: () => void = () => {}): ApiResponse {
  return { status: 200, headers, onSent };
}

/**
 * Builds a plain text response. Errors are sent this way, with only the message as the body, as in Consul.
 */
export function text(status: number, message: string | Buffer, headers: Headers = {}): ApiResponse {
  return { status, headers: { 'Content-Type': 'text/plain; charset=utf-8', ...headers }, text: message };
}

export function stream(headers: Headers, write: (response: ServerResponse) => Promise<void>): ApiResponse {
  return { status: 200, headers, write };
}

/**
 * Builds a response that stays open, and whose parts must reach the client at once. Without
 * `X-Accel-Buffering`, nginx holds back even the headers until it has 4 KB. `write` must send something at
 * least every 45 s, because HAProxy on Debian closes a silent connection after 50 s, and nginx after 60 s.
 */
export function liveStream(
  headers: Headers,
  write: (response: ServerResponse) => Promise<void>,
): ApiResponse {
  return stream({ ...headers, 'Cache-Control': 'no-cache', 'X-Accel-Buffering': 'no' }, write);
}

const varyHeader = { Vary: 'Accept-Encoding' };

/**
 * Sends a route's response to the client. See `encodeJson` for `pretty`. Can reject with TOO_MANY_READS
 * before it has sent anything.
 */
export async function sendResponse(
  request: IncomingMessage,
  response: ServerResponse,
  { status, headers: ownHeaders, json, text = '', constant, write, onSent }: ApiResponse<unknown>,
  commonHeaders: Headers,
  pretty: boolean,
  clock: Clock,
): Promise<void> {
  const headers: Record<string, string> = { ...commonHeaders, ...varyHeader, ...ownHeaders };
  if (onSent !== undefined) response.once('close', onSent);
  if (write !== undefined) {
    response.writeHead(status, headers);
    await write(response);
    return;
  }
  let body: string | Buffer = constant?.plain ?? text;
  if (json !== undefined) headers['Content-Type'] = 'application/json';
  // Most writes are answered with `true`. Node.js sends a short string faster than a buffer.
  if (typeof json === 'boolean') body = jsonText(json, pretty);
  else if (json !== undefined) {
    const encoded = json instanceof JsonBody ? json : await encodeJson(clock, json, pretty);
    const send = () => encoded.send(response, status, headers, acceptsGzip(request));
    // Send larger bodies in time slices, because one change can wake thousands of blocking queries at once.
    return encoded.size > smallBytesMax ? runStep(clock, send) : send();
  }
  let length = Buffer.byteLength(body);
  if (length >= gzipBytesMin && acceptsGzip(request)) {
    body = constant?.gzipped ?? (await compress(body));
    length = body.length;
    headers['Content-Encoding'] = 'gzip';
  }
  headers['Content-Length'] = String(length);
  // This sends the headers and the body in one system call.
  response.writeHead(status, headers).end(body);
}

const statusTexts: Readonly<Record<string, string>> = {
  HPE_HEADER_OVERFLOW: '431 Request Header Fields Too Large',
  ERR_HTTP_REQUEST_TIMEOUT: '408 Request Timeout',
};

/** Responds to a request that Node.js could not parse or that took too long, and closes the connection. */
export function rejectRequest({ code = '' }: { readonly code?: string }, socket: Socket): void {
  if (code === 'ECONNRESET' || !socket.writable) return;
  const status = statusTexts[code] ?? '400 Bad Request';
  socket.end(
    `HTTP/1.1 ${status}\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n${status}`,
  );
}
