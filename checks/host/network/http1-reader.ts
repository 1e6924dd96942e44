/**
 * Parses HTTP/1 responses by the rules of Go's client, so that a service that is healthy for Consul is also
 * healthy for rollcall. Node's parser (llhttp, also used by undici) rejects some responses that Go accepts,
 * even in its lenient mode: for example two equal Content-Length headers, or a space in the name of a header.
 * http-parser-js differs from Go in other points.
 */
import { NetworkError } from '../../../proto/runtime/check-host.ts';

/** Maximum size of the status line and headers of a response, equal to Go's `MaxResponseHeaderBytes`. */
const headBytesMax = 10_485_760;
/**
 * Maximum total size of the headers that are returned to the caller. Further headers are dropped, but
 * Content-Length and Transfer-Encoding still determine the length of the body.
 */
const returnedBytesMax = 262_144;
/** Maximum number of 1xx responses before the final response, equal to Go's `max1xxResponses`. */
const informationalMax = 5;
const quotedLengthMax = 200;

export interface Head {
  readonly status: number;
  readonly statusText: string;
  /** The response headers, with lower-case names. Values of a repeated header are joined with `, `. */
  readonly headers: Readonly<Record<string, string>>;
  /** Length of the body in bytes, or how the body ends if its length is not known in advance. */
  readonly bodyLength: number | 'chunked' | 'until close';
}

/**
 * A step of the parser, as a generator that yields null when it needs more bytes. This way, bytes that have
 * already arrived are parsed without creating a promise for each line.
 */
type Parsing<Result, Part = never> = Generator<Part | null, Result>;

const noBytes = Buffer.alloc(0);
const lineFeed = 0x0a;

const onlyHttp2 = 'the port speaks only HTTP/2: use a check of type h2ping or grpc';

/** A server of HTTP/2 begins with SETTINGS (4) or GOAWAY (7) on stream 0. See RFC 9113, sections 3.4 and 4.1. */
function isHttp2Frame(bytes: Buffer): boolean {
  return bytes.length >= 9 && bytes[0] === 0 && [4, 7].includes(bytes[3]!) && bytes.readUInt32BE(5) === 0;
}

export class Http1Reader {
  readonly #nextChunk: () => Promise<Buffer | null>;
  #chunk: Buffer = noBytes;
  /** Position of the first unread byte in the chunk. */
  #at = 0;
  #hasEnded = false;

  /** `nextChunk` resolves with null when the connection has ended. */
  constructor(nextChunk: () => Promise<Buffer | null>) {
    this.#nextChunk = nextChunk;
  }

  /**
   * Reads the status and headers of the final response, skipping 1xx responses. Rejects with a NetworkError
   * in Go's wording.
   */
  async head(method: string): Promise<Head> {
    const parsing = this.#head(method);
    for (;;) {
      const step = parsing.next();
      if (step.done) return step.value;
      this.#receive(await this.#nextChunk());
    }
  }

  /** The body, if its length is known and all of it has arrived; otherwise null. */
  arrivedBody(length: Head['bodyLength']): Buffer | null {
    return typeof length === 'number' && length <= this.#chunk.length - this.#at ? this.#take(length) : null;
  }

  /**
   * Yields the parts of the body as they arrive. Throws if the connection ends before the body is complete.
   */
  async *body(length: Head['bodyLength']): AsyncGenerator<Buffer> {
    for (const part of this.#body(length)) {
      if (part === null) this.#receive(await this.#nextChunk());
      else yield part;
    }
  }

  #receive(chunk: Buffer | null): void {
    this.#hasEnded = chunk === null;
    this.#chunk = chunk ?? noBytes;
    this.#at = 0;
  }

  *#head(method: string): Parsing<Head> {
    if (!(yield* this.#fill())) throw new NetworkError('EOF', 'EOF');
    if (isHttp2Frame(this.#chunk)) throw new NetworkError('MALFORMED_RESPONSE', onlyHttp2);
    const budget = { bytes: headBytesMax };
    for (let informational = 0; informational <= informationalMax; informational++) {
      const { status, statusText, version } = parseStatusLine(yield* this.#line(budget));
      const headers = yield* this.#headers(budget);
      // Skip 1xx responses, because the final response follows them. The exception is 101 Switching
      // Protocols, which is final.
      if (status >= 100 && status <= 199 && status !== 101) continue;
      const bodyLength = headers.bodyLength(version, method, status);
      return { status, statusText, headers: headers.joined(), bodyLength };
    }
    throw malformed('too many 1xx informational responses');
  }

  *#body(length: Head['bodyLength']): Parsing<void, Buffer> {
    if (length === 'until close') {
      while (yield* this.#fill()) yield this.#take(Number.POSITIVE_INFINITY);
    } else if (length === 'chunked') {
      for (let size = yield* this.#chunkSize(); size > 0; size = yield* this.#chunkSize()) {
        yield* this.#exactly(size);
        if ((yield* this.#line()) !== '') throw malformed('malformed chunked encoding');
      }
    } else {
      yield* this.#exactly(length);
    }
  }

  *#exactly(bytes: number): Parsing<void, Buffer> {
    for (let missing = bytes; missing > 0;) {
      if (!(yield* this.#fill())) throw unexpectedEnd();
      const part = this.#take(missing);
      missing -= part.length;
      yield part;
    }
  }

  *#chunkSize(): Parsing<number> {
    const size = (yield* this.#line()).replace(/;.*/, '').trim();
    if (!/^[0-9a-f]{1,13}$/i.test(size)) throw malformed(`invalid chunk length ${quoted(size)}`);
    return Number.parseInt(size, 16);
  }

  *#headers(budget: { bytes: number }): Parsing<ResponseHeaders> {
    const headers = new ResponseHeaders();
    let header = '';
    for (let line = yield* this.#line(budget); line !== ''; line = yield* this.#line(budget)) {
      if (line[0] !== ' ' && line[0] !== '\t') {
        headers.add(header);
        header = line;
      } else if (header === '') {
        throw malformed(`malformed MIME header initial line: ${quoted(line)}`);
      } else if (header.length < returnedBytesMax) {
        header += ` ${line.trim()}`;
      }
    }
    headers.add(header);
    return headers;
  }

  /**
   * Reads the next line, without its line break. `budget` counts down the bytes that the status line and
   * headers may still use.
   */
  *#line(budget = { bytes: returnedBytesMax }): Parsing<string> {
    let line = '';
    while (this.#at < this.#chunk.length || (yield* this.#fill())) {
      const start = this.#at;
      const end = this.#chunk.indexOf(lineFeed, start);
      this.#at = end === -1 ? this.#chunk.length : end + 1;
      budget.bytes -= this.#at - start;
      if (budget.bytes < 0)
        throw malformed(`server response headers exceeded ${headBytesMax} bytes; aborted`);
      const keptEnd = Math.min(end === -1 ? this.#at : end, start + returnedBytesMax - line.length);
      line += this.#chunk.toString('latin1', start, keptEnd);
      if (end !== -1) return line.endsWith('\r') ? line.slice(0, -1) : line;
    }
    throw unexpectedEnd();
  }

  #take(bytesMax: number): Buffer {
    const part = this.#chunk.subarray(this.#at, this.#at + bytesMax);
    this.#at += part.length;
    return part;
  }

  /** Waits until unread bytes are available. Returns false if the connection has ended. */
  *#fill(): Parsing<boolean> {
    while (this.#at === this.#chunk.length && !this.#hasEnded) yield null;
    return !this.#hasEnded;
  }
}

function parseStatusLine(line: string) {
  const [, protocol, rest] = /^([^ ]*) +(.*)$/s.exec(line) ?? [];
  if (protocol === undefined || rest === undefined)
    throw malformed(`malformed HTTP response ${quoted(line)}`);
  const code = rest.split(' ', 1)[0]!;
  if (!/^[+\d]\d\d$/.test(code)) throw malformed(`malformed HTTP status code ${quoted(code)}`);
  const version = /^HTTP\/(\d+)\.(\d+)$/.exec(protocol);
  if (version === null) throw malformed(`malformed HTTP version ${quoted(protocol)}`);
  return {
    status: Number(code),
    statusText: rest.slice(code.length + 1),
    version: Number(version[1]) + Number(version[2]) / 10,
  };
}

/** Headers of one response. */
class ResponseHeaders {
  readonly #byName = new Map<string, string>();
  #bytes = 0;
  readonly #contentLengths = new Set<string>();
  readonly #transferEncodings: string[] = [];

  /** Adds a line `name: value`; '' is ignored. */
  add(line: string): void {
    if (line === '') return;
    const colon = line.indexOf(':');
    if (colon === -1) throw malformed(`malformed MIME header: missing colon: ${quoted(line)}`);
    const name = line.slice(0, colon).trimEnd().toLowerCase();
    const value = line.slice(colon + 1).trim();
    if (name === 'content-length' && this.#contentLengths.size < 2) this.#contentLengths.add(value);
    if (name === 'transfer-encoding' && this.#transferEncodings.length < 2)
      this.#transferEncodings.push(value);
    this.#bytes += line.length;
    if (this.#bytes > returnedBytesMax) return;
    const before = this.#byName.get(name);
    // Go uses the first Location header.
    if (name === 'location' && before !== undefined) return;
    this.#byName.set(name, before === undefined ? value : `${before}, ${value}`);
  }

  joined(): Readonly<Record<string, string>> {
    return Object.fromEntries(this.#byName);
  }

  /** Determines the length of the body by RFC 9112, section 6.3, as Go implements it. */
  bodyLength(version: number, method: string, status: number): Head['bodyLength'] {
    const isChunked = version >= 1.1 && this.#isChunked();
    const [length = '', other] = this.#contentLengths;
    if (other !== undefined) {
      const got = `${quoted(length)} ${quoted(other)}`;
      throw malformed(`message cannot contain multiple Content-Length headers; got [${got}]`);
    }
    if (status === 101 || status === 204 || status === 304) return 0;
    if (isChunked) return method === 'HEAD' ? 0 : 'chunked';
    const bytes = Number(length);
    if (length !== '' && !(/^\d+$/.test(length) && bytes < 2 ** 63)) {
      throw malformed(`bad Content-Length ${quoted(length)}`);
    }
    if (method === 'HEAD') return 0;
    return length === '' ? 'until close' : bytes;
  }

  #isChunked(): boolean {
    const [encoding, other] = this.#transferEncodings;
    if (other !== undefined) {
      throw malformed(`too many transfer encodings: [${quoted(encoding!)} ${quoted(other)}]`);
    }
    if (encoding === undefined) return false;
    if (encoding.toLowerCase() !== 'chunked')
      throw malformed(`unsupported transfer encoding: ${quoted(encoding)}`);
    const trailers = (this.#byName.get('trailer') ?? '').split(',').map((name) => name.trim().toLowerCase());
    const forbidden = trailers.find((name) => /^(?:transfer-encoding|trailer|content-length)$/.test(name));
    if (forbidden !== undefined) throw malformed(`bad trailer key ${quoted(forbidden)}`);
    return true;
  }
}

function quoted(text: string): string {
  return JSON.stringify(text.length > quotedLengthMax ? `${text.slice(0, quotedLengthMax)}…` : text);
}

function malformed(text: string): NetworkError {
  return new NetworkError('MALFORMED_RESPONSE', text);
}

function unexpectedEnd(): NetworkError {
  return new NetworkError('EOF', 'unexpected EOF');
}
