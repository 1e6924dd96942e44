/** JSON for several responses, which is encoded and compressed once. */
import { createHash } from 'node:crypto';
import type { ServerResponse } from 'node:http';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';

/** Smaller bodies cost more to compress than to send. */
export const gzipBytesMin = 1_024;
export const compress = promisify(gzip);

export type EditJson = (text: string) => string;

export abstract class JsonBody {
  /** In bytes; an estimate for large bodies. */
  abstract readonly size: number;
  /** Equal for equal bodies. */
  abstract digest(): string | Promise<string>;
  /** Adds to `headers`. Can reject with TOO_MANY_READS before it has sent anything. */
  abstract send(
    response: ServerResponse,
    status: number,
    headers: Record<string, string>,
    acceptsGzip: boolean,
  ): Promise<void>;
}

/** A body in one buffer. */
export class EncodedJson extends JsonBody {
  readonly bytes: Buffer;
  readonly size: number;
  #gzipped: Promise<Buffer> | undefined;
  #digest: string | undefined;

  constructor(text: string) {
    super();
    this.bytes = Buffer.from(text);
    this.size = this.bytes.length;
  }

  digest(): string {
    this.#digest ??= createHash('sha256').update(this.bytes).digest('base64');
    return this.#digest;
  }

  async send(
    response: ServerResponse,
    status: number,
    headers: Record<string, string>,
    acceptsGzip: boolean,
  ): Promise<void> {
    let body = this.bytes;
    if (acceptsGzip && body.length >= gzipBytesMin) {
      this.#gzipped ??= compress(body);
      body = await this.#gzipped;
      headers['Content-Encoding'] = 'gzip';
    }
    headers['Content-Length'] = String(body.length);
    response.writeHead(status, headers).end(body);
  }
}
