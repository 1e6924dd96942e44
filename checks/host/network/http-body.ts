/** Reads and decompresses response bodies. */

import { pipeline, type Transform } from 'node:stream';
import zlib from 'node:zlib';
import { type HttpRequest, type HttpResponse, NetworkError } from '../../../proto/runtime/check-host.ts';
import { LightAbortController, type LightAbortSignal } from '../../../proto/runtime/tasks/light-abort.ts';
import { unlessAborted } from './deadline.ts';

interface Decompressor {
  readonly atOnce: (bytes: Buffer, options: zlib.ZlibOptions) => Buffer;
  readonly stream: (options: zlib.ZlibOptions) => Transform;
  /** The value of this option that decompresses a truncated body as far as possible instead of failing. */
  readonly finishFlush: number;
}

const unzip = { atOnce: zlib.unzipSync, stream: zlib.createUnzip, finishFlush: zlib.constants.Z_SYNC_FLUSH };
const brotli = {
  atOnce: zlib.brotliDecompressSync,
  stream: zlib.createBrotliDecompress,
  finishFlush: zlib.constants.BROTLI_OPERATION_FLUSH,
};
const decompressors = new Map<string, Decompressor>([
  ['gzip', unzip],
  ['x-gzip', unzip],
  ['deflate', unzip],
  ['br', brotli],
]);

/** Limits of what is decompressed on the main thread, which keep each step below about a millisecond. */
const atOnceChunksMax = 4;
const atOnceBytesMax = 262_144;

/**
 * Reads up to `bytesMax` decompressed bytes. `encoding` is the Content-Encoding. An error or an abort ends
 * the body and is returned as `bodyError`, because the status of the response is still useful.
 */
export async function readBody(
  source: AsyncIterable<Buffer>,
  encoding: string | undefined,
  bytesMax: number,
  signal: LightAbortSignal,
): Promise<Required<Pick<HttpResponse, 'body' | 'bodyError'>>> {
  const chunks: Buffer[] = [];
  let [bytes, bodyError]: [number, NetworkError | null] = [0, null];
  const decompressor = decompressors.get(encoding?.toLowerCase() ?? '');
  const received = source[Symbol.asyncIterator]();
  const iterator = decompressor === undefined ? received : decompress(received, decompressor, bytesMax);
  try {
    while (bytes < bytesMax) {
      const next = await unlessAborted(signal, iterator.next());
      if (next.done) break;
      chunks.push(next.value);
      bytes += next.value.length;
    }
  } catch (error) {
    bodyError = toBodyError(error);
  }
  // Close the iterator without awaiting it, because `return` would wait for the next chunk.
  iterator.return?.().catch(() => {});
  return { body: Buffer.concat(chunks, Math.min(bytes, bytesMax)), bodyError };
}

/** Like `readBody`, but also notices an error in the first `awaitedBytesMax` bytes, which it does not decompress. */
export async function readResponseBody(
  source: AsyncIterable<Buffer>,
  encoding: string | undefined,
  { bodyBytesMax, awaitedBytesMax }: Pick<HttpRequest, 'bodyBytesMax' | 'awaitedBytesMax'>,
  signal: LightAbortSignal,
): ReturnType<typeof readBody> {
  if (awaitedBytesMax === undefined) return readBody(source, encoding, bodyBytesMax, signal);
  const sent = await readBody(source, undefined, Math.max(awaitedBytesMax, bodyBytesMax), signal);
  async function* arrived(): AsyncGenerator<Buffer> {
    yield Buffer.from(sent.body.buffer, sent.body.byteOffset, sent.body.length);
  }
  // What has arrived is decompressed also after the timeout.
  const kept = await readBody(arrived(), encoding, bodyBytesMax, new LightAbortController().signal);
  return { body: kept.body, bodyError: sent.bodyError ?? kept.bodyError };
}

/**
 * Yields the decompressed body. A stream and the thread pool cost more than decompressing a usual page, so the
 * first chunks are decompressed at once, each time from the start. A stream takes over if the body is longer
 * or damaged.
 */
async function* decompress(
  source: AsyncIterator<Buffer>,
  { atOnce, stream, finishFlush }: Decompressor,
  wantedBytes: number,
): AsyncGenerator<Buffer> {
  const first: Buffer[] = [];
  let yieldedBytes = 0;
  // zlib keeps its first buffer for the output until a full garbage collection, so that buffer is small.
  const options = { finishFlush, maxOutputLength: atOnceBytesMax, chunkSize: 4_096 };
  for (let isSmall = true; isSmall && first.length < atOnceChunksMax;) {
    const next = await source.next();
    if (next.done) return;
    first.push(next.value);
    const received = Buffer.concat(first);
    try {
      // Most checks read only the start of a page, for which the start of the compressed bytes is enough.
      for (const length of new Set([Math.min(wantedBytes, received.length), received.length])) {
        const start = atOnce(received.subarray(0, length), options);
        yield start.subarray(yieldedBytes);
        yieldedBytes = Math.max(yieldedBytes, start.length);
      }
    } catch {
      isSmall = false;
    }
  }
  async function* fromStart() {
    yield* first;
    yield* { [Symbol.asyncIterator]: () => source };
  }
  // The callback can ignore errors, because reading from the returned stream throws them.
  for await (const chunk of pipeline(fromStart(), stream({ finishFlush }), () => {})) {
    yield chunk.subarray(yieldedBytes);
    yieldedBytes = Math.max(0, yieldedBytes - chunk.length);
  }
}

function toBodyError(error: unknown): NetworkError {
  const { code = 'UNKNOWN', message } = error as NodeJS.ErrnoException;
  if (code === 'ETIMEDOUT') {
    const text = 'context deadline exceeded (Client.Timeout or context cancellation while reading body)';
    return new NetworkError(code, text);
  }
  return error instanceof NetworkError ? error : new NetworkError(code, message);
}
