/** What a route returns, and how it is sent. */
import { createHash } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';

export type Headers = Readonly<Record<string, string>>;

/** JSON for several responses, which is encoded and compressed once. */
export class EncodedJson {
  readonly bytes: Buffer;
  #gzipped: Promise<Buffer> | undefined;
  #digest: string | undefined;

  constructor(value: unknown) {
    this.bytes = Buffer.from(JSON.stringify(value));
  }

  /** Equal for equal bodies. */
  digest(): string {
    this.#digest ??= createHash('sha256').update(this.bytes).digest('base64');
    return this.#digest;
  }

  gzipped(): Promise<Buffer> {
    this.#gzipped ??= compress(this.bytes);
    return this.#gzipped;
  }
}

/** One of `json`, `text` and `write` is the body; a response without any of them is empty. `Body` is the type of the JSON. */
export interface ApiResponse<Body = never> {
  readonly status: number;
  readonly headers: Headers;
  /** Sent as JSON, unless it is an `EncodedJson`. */
  readonly json?: Body | EncodedJson;
  readonly text?: string;
  /** Writes a body of unknown length, until it is complete or the client disconnects. */
  readonly write?: (response: ServerResponse) => Promise<void>;
  /** Called when the response was sent, or the client has disconnected. */
  readonly onSent?: () => void;
}

export function json<Body = never>(
  value: Body | EncodedJson,
  headers: Headers = {},
  status = 200,
): ApiResponse<Body> {
  return { status, headers, json: value };
}

/** Status 200 without a body and without a content type, as Consul answers most writes. */
export function empty(headers: Headers = {}, onSent: () => void = () => {}): ApiResponse {
  return { status: 200, headers, onSent };
}

/** Errors look like this: only the message, as in Consul. */
export function text(status: number, message: string, headers: Headers = {}): ApiResponse {
  return { status, headers: { 'Content-Type': 'text/plain; charset=utf-8', ...headers }, text: message };
}

export function stream(headers: Headers, write: (response: ServerResponse) => Promise<void>): ApiResponse {
  return { status: 200, headers, write };
}

/** Smaller bodies cost more to compress than to send. */
const gzipBytesMin = 1_024;
const compress = promisify(gzip);

/** `pretty`: JSON is indented by four spaces and ends in a newline, as in Consul. */
export async function sendResponse(
  request: IncomingMessage,
  response: ServerResponse,
  { status, headers: ownHeaders, json, text = '', write, onSent }: ApiResponse<unknown>,
  commonHeaders: Headers,
  pretty: boolean,
): Promise<void> {
  // In Node.js 20, adding keys to an object that begins with a spread is slow.
  const headers: Record<string, string> = {};
  Object.assign(headers, commonHeaders, { Vary: 'Accept-Encoding' }, ownHeaders);
  if (onSent !== undefined) response.once('close', onSent);
  if (write !== undefined) {
    response.writeHead(status, headers);
    await write(response);
    return;
  }
  const encoded = json instanceof EncodedJson ? json : null;
  let body: string | Buffer = encoded?.bytes ?? text;
  if (json !== undefined) headers['Content-Type'] = 'application/json';
  if (json !== undefined && encoded === null) {
    body = pretty ? `${JSON.stringify(json, null, 4)}\n` : JSON.stringify(json);
  }
  let length = Buffer.byteLength(body);
  if (length >= gzipBytesMin && String(request.headers['accept-encoding']).includes('gzip')) {
    body = await (encoded?.gzipped() ?? compress(body));
    length = body.length;
    headers['Content-Encoding'] = 'gzip';
  }
  headers['Content-Length'] = String(length);
  // Headers and body leave in one system call.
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
