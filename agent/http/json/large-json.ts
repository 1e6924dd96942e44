/** Large JSON bodies: encoded, hashed and written in slices, at the speed of each client. */
import { createHash } from 'node:crypto';
import type { ServerResponse } from 'node:http';
import { Readable } from 'node:stream';
import { constants, createGzip } from 'node:zlib';
import type { Clock } from '../../../proto/host.ts';
import { type Container, type Piece, splitValue } from '../../../proto/slices/pieces.ts';
import { iterateSliced, runSliced, runStep, type Work } from '../../../proto/slices/scheduler.ts';
import { Downloads } from './downloads.ts';
import { type EditJson, JsonBody } from './json-body.ts';
import { jsonTexts } from './json-text.ts';

/** The text of a larger body is never in memory as a whole. It is encoded for each client while that reads it. */
export const keptBytesMax = 32 * 1024 * 1024;

/** For all listeners, since they share the memory. */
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
    // A response behind another one on its connection gets no `close` event of its own.
    const { socket } = response.req;
    const isGone = () => response.destroyed || socket.destroyed;
    if (isGone()) return;
    const download = downloads.add(this, clock.nowMs(), disconnect);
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
            // With `uncork`, the system call happens now and counts as part of the slice.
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

  /** One chunk at a time: Raft's disk writes use the same thread pool. */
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
