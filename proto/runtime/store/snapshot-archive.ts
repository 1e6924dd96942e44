/**
 * The file of `/v1/snapshot` and `rollcall snapshot`: a gzipped tar of three files in this order, as Consul's
 * clients know it.
 *
 *     meta.json     for people and tools: index, term, servers, size
 *     state.bin     the snapshot in the format of `proto/runtime/store/snapshot-file.ts`
 *     SHA256SUMS    of the first two files
 *
 * Both directions stream, so memory use does not depend on the size of the archive.
 */
import { createHash, type Hash } from 'node:crypto';
import { pipeline, type Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { ReadableStream } from 'node:stream/web';
import { constants, createGunzip, createGzip } from 'node:zlib';
import { createTarPacker, type ParsedTarEntry } from 'modern-tar';
import { ExpectedError, isExpected, messageOf } from '../../errors.ts';
import type { SnapshotMeta } from '../../raft/raft.ts';
import { type SnapshotHeader, SnapshotReader, type SnapshotSource } from './snapshot-file.ts';
import { plainSizeOf } from './snapshot-piece.ts';
import { tarFiles } from './tar-files.ts';

/**
 * Default limit for a decompressed archive: 1 GiB. In the servers' memory the state takes several times that.
 */
const archiveBytesMax = 1024 ** 3;
/** Each chunk of zlib costs a turn of the event loop. */
const chunkBytes = 256 * 1024;
/** Limit for `meta.json` and `SHA256SUMS`. */
const textBytesMax = 1024 ** 2;

export interface ArchiveContent {
  readonly meta: SnapshotMeta;
  /** Size of `state.bin` in bytes. */
  readonly size: number;
  /** SHA-256 of `state.bin`, in hexadecimal. */
  readonly sha256: string;
  /** Whether the pieces of `state.bin` are compressed, so that gzip would gain nothing. Default: false. */
  readonly isCompressed?: boolean;
  readonly bytes: AsyncIterable<Uint8Array>;
}

/** Receives the content of `state.bin`. An error that it throws ends `readArchive`. */
export interface ArchiveHandler {
  header(header: SnapshotHeader, size: number): Promise<void> | void;
  piece(piece: Uint8Array): Promise<void> | void;
}

/** Returns the compressed archive. */
export function writeArchive(content: ArchiveContent): Readable {
  // Higher levels take three times as long, and make the archive only a little smaller.
  const level = content.isCompressed ? constants.Z_NO_COMPRESSION : constants.Z_BEST_SPEED;
  return pipeline(packTar(content), createGzip({ level, chunkSize: chunkBytes }), () => {});
}

/**
 * Reads a compressed archive and passes its content to `handler`. The handler must not apply that content
 * until the returned promise has resolved, because the checksums are at the end of the archive. Rejects with
 * BAD_REQUEST if the archive is damaged, or larger than `bytesMax` after decompression.
 */
export async function readArchive(
  bytes: AsyncIterable<Uint8Array>,
  handler: ArchiveHandler,
  bytesMax: number = archiveBytesMax,
): Promise<void> {
  const gunzip = pipeline(bytes, createGunzip({ chunkSize: chunkBytes }), () => {});
  const files = tarFiles(limitSize(gunzip, bytesMax));
  try {
    await readFiles(files, handler, bytesMax);
  } catch (error) {
    if (isExpected(error)) throw error;
    const { code } = error as { code?: unknown };
    if (code === 'Z_BUF_ERROR') throw archiveError('failed to decompress snapshot: unexpected EOF');
    const isZlibError = typeof code === 'string' && code.startsWith('Z_');
    const step = isZlibError ? 'failed to decompress snapshot' : 'failed to read snapshot file';
    throw archiveError(`${step}: ${messageOf(error)}`);
  } finally {
    gunzip.destroy();
  }
}

async function* packTar({ meta, size, sha256, bytes }: ArchiveContent): AsyncGenerator<Uint8Array> {
  const { readable, controller } = createTarPacker();
  const add = (name: string, length: number, content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>) => {
    const file = controller.add({ name, size: length, mode: 0o600, mtime: new Date(0) });
    return ReadableStream.from(content).pipeTo(file);
  };
  const addFiles = async () => {
    const metaText = Buffer.from(`${JSON.stringify(metaJson(meta, size))}\n`);
    await add('meta.json', metaText.length, [metaText]);
    await add('state.bin', size, bytes);
    const sums = Buffer.from(`${sha256Of(metaText)}  meta.json\n${sha256}  state.bin\n`);
    await add('SHA256SUMS', sums.length, [sums]);
    controller.finalize();
  };
  addFiles().catch((error: unknown) => controller.error(error));
  yield* readable;
}

/** The fields of Consul's `meta.json`. */
function metaJson({ index, term, membership, membershipIndex }: SnapshotMeta, Size: number): unknown {
  const servers = (ids: readonly string[], Suffrage: number) =>
    ids.map((ID) => ({ Suffrage, ID, Address: membership.addresses[ID] ?? '' }));
  return {
    Version: 1,
    ID: `${term}-${index}`,
    Index: index,
    Term: term,
    Configuration: { Servers: [...servers(membership.voters, 0), ...servers(membership.learners, 1)] },
    ConfigurationIndex: membershipIndex,
    Size,
  };
}

/**
 * Passes the decompressed chunks through, and throws once they exceed `bytesMax`. A small upload could
 * otherwise decompress to any size.
 */
async function* limitSize(chunks: AsyncIterable<Uint8Array>, bytesMax: number): AsyncGenerator<Uint8Array> {
  let size = 0;
  for await (const chunk of chunks) {
    size += chunk.length;
    if (size > bytesMax) throw tooLarge(bytesMax);
    yield chunk;
  }
}

async function readFiles(
  files: AsyncIterator<ParsedTarEntry>,
  handler: ArchiveHandler,
  bytesMax: number,
): Promise<void> {
  const meta = await readText(files, 'meta.json');
  const { header: file, body } = await nextFile(files, 'state.bin');
  // Check the size before passing any content to the handler, so that no part of an oversized snapshot is
  // written to the Raft log.
  if (file.size > bytesMax) throw tooLarge(bytesMax);
  const state = new StateFile(body, file.size);
  const { reader, header } = await SnapshotReader.from(state);
  await handler.header(header, file.size);
  let plainBytes = 0;
  for (let piece = await reader.next(); piece !== undefined; piece = await reader.next()) {
    plainBytes += plainSizeOf(piece);
    if (plainBytes > bytesMax) throw tooLarge(bytesMax);
    await handler.piece(piece);
  }
  const sums = (await readText(files, 'SHA256SUMS')).toString().split('\n');
  const hashes = { 'meta.json': sha256Of(meta), 'state.bin': state.sha256() };
  for (const [name, hash] of Object.entries(hashes)) {
    const line = sums.find((each) => each.endsWith(` ${name}`));
    if (line?.split(' ')[0] !== hash) throw new Error(`hash check failed for "${name}"`);
  }
  // Read to the end of the archive, so that the gzip checksum is verified too.
  const extra = await files.next();
  if (!extra.done) throw new Error(`unexpected file ${JSON.stringify(extra.value.header.name)}`);
}

async function nextFile(files: AsyncIterator<ParsedTarEntry>, name: string): Promise<ParsedTarEntry> {
  const next = await files.next();
  if (next.done) throw new Error(`${name} is missing`);
  const found = next.value.header.name;
  if (found !== name) throw new Error(`expected ${name}, found ${JSON.stringify(found)}`);
  return next.value;
}

async function readText(files: AsyncIterator<ParsedTarEntry>, name: string): Promise<Buffer> {
  const { header, body } = await nextFile(files, name);
  if (header.size > textBytesMax) throw new Error(`${name} has ${header.size} bytes`);
  return buffer(body);
}

/** `state.bin` inside the archive. It can only be read in order, as `SnapshotReader` does. */
class StateFile implements SnapshotSource {
  readonly #chunks: AsyncIterator<Uint8Array>;
  readonly #size: number;
  readonly #hash: Hash = createHash('sha256');
  #buffered: Uint8Array = new Uint8Array(0);

  constructor(body: AsyncIterable<Uint8Array>, size: number) {
    this.#chunks = body[Symbol.asyncIterator]();
    this.#size = size;
  }

  async read(_position: number, length: number): Promise<Uint8Array> {
    const parts: Uint8Array[] = [];
    for (let missing = length; missing > 0;) {
      if (this.#buffered.length === 0) {
        const next = await this.#chunks.next();
        if (next.done) break;
        this.#buffered = next.value;
      }
      const part = this.#buffered.subarray(0, missing);
      this.#buffered = this.#buffered.subarray(part.length);
      this.#hash.update(part);
      parts.push(part);
      missing -= part.length;
    }
    return parts.length === 1 ? parts[0]! : Buffer.concat(parts);
  }

  async size(): Promise<number> {
    return this.#size;
  }

  async close(): Promise<void> {}

  sha256(): string {
    return this.#hash.digest('hex');
  }
}

function sha256Of(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex');
}

function tooLarge(bytesMax: number): ExpectedError {
  return archiveError(`snapshot is too large: more than ${bytesMax} bytes after decompression`);
}

/** Creates the error for an unreadable archive. Its HTTP status is 500, as in Consul. */
function archiveError(message: string): ExpectedError {
  return new ExpectedError('BAD_REQUEST', message, { status: 500 });
}
