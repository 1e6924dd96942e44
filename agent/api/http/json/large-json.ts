/**
 * Encodes, hashes and writes large JSON bodies in short time slices, so that they do not block the event
 * loop. Each client is sent the body only as fast as it reads.
 */
import { createHash } from 'node:crypto';
import type { ServerResponse } from 'node:http';
import { Readable } from 'node:stream';
import { constants, createGzip } from 'node:zlib';
import type { Clock } from '../../../../proto/runtime/host.ts';
import { type Container, type Piece, splitValue } from '../../../../proto/runtime/slices/pieces.ts';
import { iterateSliced, runSliced, runStep, type Work } from '../../../../proto/runtime/slices/scheduler.ts';
import { Downloads } from './downloads.ts';
import { type EditJson, JsonBody } from './json-body.ts';
import { jsonTexts } from './json-text.ts';

/**
 * Maximum size of a body whose text is kept in memory. A larger body is encoded again for each client, while
 * that client reads it.
 */
export const keptBytesMax = 32 * 1024 * 1024;

/**
 * Limits the memory of the bodies that clients are still reading. All HTTP listeners use this one limit,
 * because they share the memory of the process.
 */
const downloads = new Downloads();

export async function encodeLargeJson(
  clock: Clock,
  value: Container,
  pretty: boolean,
  edit: EditJson,
): Promise<JsonBody> {
  const { pieces, bytes } = await runSliced(clock, splitValue(value));
  const chunks = chunksOf(pieces, pretty, edit);
  return new LargeJson(clock, bytes, bytes > keptBytesMax ? chunks : await runSliced(clock, collect(chunks)));
}

class LargeJson extends JsonBody {
  readonly size: number;
  readonly #clock: Clock;
  readonly #chunks: Iterable<Buffer>;
  #gzipped: Promise<Buffer[]> | undefined;
  #digest: Promise<string> | undefined;

  constructor(clock: Clock, size: number, chunks: Iterable<Buffer>) {
    super();
    this.size = size;
    this.#clock = clock;
    this.#chunks = chunks;
  }

  digest(): Promise<string> {
    this.#digest ??= runSliced(this.#clock, hash(this.#chunks));
    return this.#digest;
  }

  async send(
    response: ServerResponse,
    status: number,
    headers: Record<string, string>,
    acceptsGzip: boolean,
  ): Promise<void> {
    const clock = this.#clock;
    let wake = () => {};
    const disconnect = () => {
      response.destroy();
      wake();
    };
    // Watch the socket too: a pipelined response that waits behind another response gets no `close` event of
    // its own.
    const { socket } = response.req;
    const isGone = () => response.destroyed || socket.destroyed;
    if (isGone()) return;
    const download = downloads.add(this, clock.nowMs(), disconnect, socket.remoteAddress);
    socket.once('close', disconnect);
    try {
      if (acceptsGzip) headers['Content-Encoding'] = 'gzip';
      response.writeHead(status, headers);
      for await (const chunk of acceptsGzip ? await this.#compressed() : this.#plain()) {
        await runStep(clock, () => {
          if (isGone()) return;
          download.blockedSinceMs = clock.nowMs();
          return new Promise<void>((resolve) => {
            wake = resolve;
            // `uncork` makes the system call happen now, so that its time counts toward this time slice.
            response.cork();
            response.write(chunk, () => resolve());
            response.uncork();
          });
        });
        download.blockedSinceMs = null;
        if (isGone()) return;
      }
      response.end();
    } finally {
      socket.off('close', disconnect);
      downloads.remove(download);
    }
  }

  #plain(): Iterable<Buffer> | AsyncIterable<Buffer> {
    return this.size > keptBytesMax ? iterateSliced(this.#clock, this.#chunks) : this.#chunks;
  }

  /**
   * Returns the body compressed with gzip. Only one chunk is compressed at a time, so that compression does
   * not fill the libuv thread pool, which Raft needs for its disk writes.
   */
  #compressed(): AsyncIterable<Buffer> | Promise<Buffer[]> {
    const start = (): Readable =>
      Readable.from(this.#plain(), { objectMode: false }).compose(
        createGzip({ level: constants.Z_BEST_SPEED }),
      );
    if (this.size > keptBytesMax) return start();
    this.#gzipped ??= start().toArray();
    return this.#gzipped;
  }
}

function chunksOf(pieces: readonly Piece[], pretty: boolean, edit: EditJson): Iterable<Buffer> {
  return {
    *[Symbol.iterator]() {
      for (const text of jsonTexts(pieces, pretty)) yield Buffer.from(edit(text));
    },
  };
}

function* collect(chunks: Iterable<Buffer>): Work<Buffer[]> {
  const all: Buffer[] = [];
  for (const chunk of chunks) {
    all.push(chunk);
    yield;
  }
  return all;
}

function* hash(chunks: Iterable<Buffer>): Work<string> {
  const sum = createHash('sha256');
  for (const chunk of chunks) {
    sum.update(chunk);
    yield;
  }
  return sum.digest('base64');
}
