/** Reads a tar archive file by file, so that a file can be refused for its size before it takes any memory. */
import { ReadableStream } from 'node:stream/web';
import { createTarDecoder, type ParsedTarEntry } from 'modern-tar';

/** Room for headers, and for what the decoder reads ahead. */
const betweenFilesBytesMax = 8 * 1024 * 1024;

/** The caller must read the body of a file before it asks for the next one. Throws if the archive is damaged. */
export async function* tarFiles(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<ParsedTarEntry, void> {
  let allowedBytes = betweenFilesBytesMax;
  // The decoder keeps whatever belongs to no file in memory, also after the end of the archive.
  async function* limited(): AsyncGenerator<Uint8Array, void> {
    for await (const chunk of chunks) {
      allowedBytes -= chunk.length;
      if (allowedBytes < 0) throw new Error('the archive has data that belongs to no file');
      yield chunk;
    }
  }
  for await (const file of ReadableStream.from(limited()).pipeThrough(createTarDecoder({ strict: true }))) {
    allowedBytes = file.header.size + betweenFilesBytesMax;
    yield file;
  }
}
