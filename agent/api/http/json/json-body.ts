/** A JSON response body that is encoded and compressed once, and can then be sent to several clients. */
import { createHash } from 'node:crypto';
import type { ServerResponse } from 'node:http';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';

/** Minimum size of a body that is compressed. For smaller bodies, compressing costs more than it saves. */
export const gzipBytesMin = 1_024;
export const compress = promisify(gzip);

export type EditJson = (text: string) => string;

export abstract class JsonBody {
  /** Size of the body in bytes. For large bodies it is an estimate. */
  abstract readonly size: number;
  /** Returns a hash of the body, for detecting whether a response has changed. */
  abstract digest(): string | Promise<string>;
  /**
   * Sends the body as the response, and may add entries to `headers`. Can reject with TOO_MANY_READS before
   * it has sent anything.
   */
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
