/** Reads and decompresses response bodies. */

import { pipeline } from 'node:stream';
import zlib from 'node:zlib';
import { type HttpResponse, NetworkError } from '../../../proto/runtime/check-host.ts';
import type { LightAbortSignal } from '../../../proto/runtime/tasks/light-abort.ts';
import { unlessAborted } from './deadline.ts';

/** zlib option that decompresses a truncated body as far as possible instead of failing. */
const truncated = { finishFlush: zlib.constants.Z_SYNC_FLUSH };

const decompressors: Readonly<Record<string, () => zlib.Unzip | zlib.BrotliDecompress>> = {
  gzip: () => zlib.createUnzip(truncated),
  'x-gzip': () => zlib.createUnzip(truncated),
  deflate: () => zlib.createUnzip(truncated),
  br: () => zlib.createBrotliDecompress({ finishFlush: zlib.constants.BROTLI_OPERATION_FLUSH }),
};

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
  const iterator = decompress(source, encoding)[Symbol.asyncIterator]();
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
  return { body: Buffer.concat(chunks).subarray(0, bytesMax), bodyError };
}

function decompress(source: AsyncIterable<Buffer>, encoding = ''): AsyncIterable<Buffer> {
  const create = decompressors[encoding.toLowerCase()];
  // The callback can ignore errors, because the caller receives them when it reads from the returned stream.
  return create === undefined ? source : pipeline(source, create(), () => {});
}

function toBodyError(error: unknown): NetworkError {
  const { code = 'UNKNOWN', message } = error as NodeJS.ErrnoException;
  if (code === 'ETIMEDOUT') {
    const text = 'context deadline exceeded (Client.Timeout or context cancellation while reading body)';
    return new NetworkError(code, text);
  }
  return error instanceof NetworkError ? error : new NetworkError(code, message);
}
