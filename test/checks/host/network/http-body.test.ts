import { createHash } from 'node:crypto';
import { brotliCompressSync, constants, deflateSync, gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { readBody } from '../../../../checks/host/network/http-body.ts';

const running = new AbortController().signal;
const lines = Array.from({ length: 6_000 }, (_, line) =>
  createHash('sha256').update(`${line}`).digest('hex'),
);
const long = Buffer.from(lines.join('\n'));
const page = long.subarray(0, 58_000);

/** Yields `bytes` in chunks of `chunkBytes`, and then throws `error` if there is one. */
async function* inChunks(bytes: Buffer, chunkBytes: number, error?: Error) {
  for (let at = 0; at < bytes.length; at += chunkBytes) yield bytes.subarray(at, at + chunkBytes);
  if (error !== undefined) throw error;
}

const compressors = {
  gzip: gzipSync,
  deflate: deflateSync,
  br: (bytes: Buffer) => brotliCompressSync(bytes, { params: { [constants.BROTLI_PARAM_QUALITY]: 1 } }),
};

test.each(Object.entries(compressors))(
  '%s: the chunks and the limit change no byte',
  async (name, compress) => {
    for (const text of [page.subarray(0, 0), page.subarray(0, 100), page, long]) {
      const compressed = compress(text);
      for (const chunkBytes of [text.length > 100 ? 1_000 : 1, 16_384, 100_000, 1_000_000]) {
        for (const bytesMax of [1, 4_096, 1_000_000]) {
          const { body, bodyError } = await readBody(
            inChunks(compressed, chunkBytes),
            name,
            bytesMax,
            running,
          );
          expect(text.subarray(0, bytesMax).equals(body), `${[text.length, chunkBytes, bytesMax]}`).toBe(
            true,
          );
          expect(bodyError).toBeNull();
        }
      }
    }
  },
);

test('a compressed body that breaks off keeps its start and the error', async () => {
  const source = inChunks(gzipSync(page).subarray(0, 5_000), 4_000, new Error('unexpected EOF'));
  const { body, bodyError } = await readBody(source, 'gzip', 1_000_000, running);
  expect(body.length).toBeGreaterThan(5_000);
  expect(page.subarray(0, body.length).equals(body)).toBe(true);
  expect(bodyError?.message).toBe('unexpected EOF');
});

test('a damaged compressed body is an error', async () => {
  const damaged = gzipSync(page);
  damaged[damaged.length - 8]! ^= 1;
  const { bodyError } = await readBody(inChunks(damaged, 16_384), 'gzip', 1_000_000, running);
  expect(bodyError?.message).toBe('incorrect data check');
});
