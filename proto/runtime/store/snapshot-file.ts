/**
 * Format of a snapshot, on disk and between servers (integers are little endian):
 *
 *   "RCSNAP", u16 format
 *   frames: u32 length, u32 checksum, body      the first frame is the header, the others are the content
 *   u32 0, then 32 bytes: SHA-256 of everything before
 *
 * Each checksum continues the previous one, so a missing or moved frame is detected.
 */
import { createHash, type Hash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { assert } from '../../assert.ts';
import { decode, encode } from '../../encoding/codec.ts';
import type { SnapshotMeta } from '../../raft/raft.ts';
import type { Disk, DiskFile } from '../host.ts';

export interface SnapshotHeader {
  readonly meta: SnapshotMeta;
  /**
   * ID of the event log. `firstOffset` and `lastOffset` are the offsets of its first and last event. The log
   * is empty if `lastOffset` is less than `firstOffset`.
   */
  readonly logId: string;
  readonly firstOffset: number;
  readonly lastOffset: number;
  /** Time of the newest command in Unix milliseconds. */
  readonly wallMs: number;
  /** The cluster and node that created the snapshot. For information only. */
  readonly clusterId: string;
  readonly nodeId: string;
}

const magic = Buffer.from('RCSNAP');
/** Version of the snapshot file format. Increase it when the format changes. */
const snapshotFormat = 1;
const prefaceBytes = magic.length + 2;
const frameHeaderBytes = 8;
const hashBytes = 32;
/** Maximum size of a frame. A frame that claims to be larger is treated as damage. */
const frameBytesMax = 64 * 1024 * 1024;
/**
 * While a snapshot is written, the file is flushed after every this many bytes. One large flush at the end
 * would delay the writes of the logs on the same disk.
 */
const bytesBetweenSyncs = 4 * 1024 * 1024;

/** The snapshot is damaged; the message says where. */
export class CorruptSnapshotError extends Error {
  override readonly name = 'SnapshotFault';
}

/** The bytes of a snapshot. The same header and content always give the same bytes. */
export async function* snapshotBytes(
  header: SnapshotHeader,
  content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void, undefined> {
  const hash = createHash('sha256');
  let checksum = 0;
  const frameOf = (body: Uint8Array): Uint8Array => {
    assert(body.length > 0 && body.length <= frameBytesMax, 'a frame has a valid size');
    const frame = Buffer.allocUnsafe(frameHeaderBytes + body.length);
    checksum = crc32(body, checksum);
    frame.writeUInt32LE(body.length, 0);
    frame.writeUInt32LE(checksum, 4);
    frame.set(body, frameHeaderBytes);
    return frame;
  };
  const hashed = (bytes: Uint8Array): Uint8Array => {
    hash.update(bytes);
    return bytes;
  };
  const preface = Buffer.alloc(prefaceBytes);
  preface.set(magic);
  preface.writeUInt16LE(snapshotFormat, magic.length);
  yield hashed(preface);
  yield hashed(frameOf(encode(header)));
  for await (const piece of content) yield hashed(frameOf(piece));
  yield hashed(Buffer.alloc(4));
  yield hash.digest();
}

/** Writes a snapshot; durable when it resolves. Returns the size of the file. */
export async function writeSnapshot(
  file: DiskFile,
  header: SnapshotHeader,
  content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): Promise<number> {
  let position = 0;
  let unsynced = 0;
  for await (const bytes of snapshotBytes(header, content)) {
    await file.write(position, bytes);
    position += bytes.length;
    unsynced += bytes.length;
    if (unsynced < bytesBetweenSyncs) continue;
    await file.sync();
    unsynced = 0;
  }
  await file.sync();
  return position;
}

/** A snapshot file, or another source that can be read in order. */
export type SnapshotSource = Pick<DiskFile, 'read' | 'size' | 'close'>;

/** Reads and verifies a snapshot. Only one frame is in memory at a time. */
export class SnapshotReader {
  readonly #file: SnapshotSource;
  readonly #hash: Hash = createHash('sha256');
  #position = 0;
  #checksum = 0;

  private constructor(file: SnapshotSource) {
    this.#file = file;
  }

  /**
   * Opens a snapshot file and reads its header. The caller must close the reader. Throws
   * `CorruptSnapshotError`, or the error of the disk.
   */
  static async open(disk: Disk, path: string): Promise<{ reader: SnapshotReader; header: SnapshotHeader }> {
    return SnapshotReader.from(await disk.open(path));
  }

  /** Like `open`, for a source that is not a file. */
  static async from(source: SnapshotSource): Promise<{ reader: SnapshotReader; header: SnapshotHeader }> {
    const reader = new SnapshotReader(source);
    try {
      await reader.#readPreface();
      const header = await reader.next();
      if (!header) throw new CorruptSnapshotError('the header is missing');
      return { reader, header: decode(header) as SnapshotHeader };
    } catch (error) {
      await reader.close();
      throw error;
    }
  }

  /** The next piece of content; undefined at the end, when everything has been verified. */
  async next(): Promise<Uint8Array | undefined> {
    const at = this.#position;
    const length = (await this.#take(4, 'a frame')).readUInt32LE(0);
    if (length === 0) {
      await this.#checkEnd();
      return undefined;
    }
    if (length > frameBytesMax)
      throw new CorruptSnapshotError(`the frame at byte ${at} has an invalid length (${length} bytes)`);
    const checksum = (await this.#take(4, 'a frame')).readUInt32LE(0);
    const body = await this.#take(length, 'a frame');
    this.#checksum = crc32(body, this.#checksum);
    if (this.#checksum !== checksum)
      throw new CorruptSnapshotError(`the frame at byte ${at} has a wrong checksum`);
    return body;
  }

  /** Size of the file. */
  async size(): Promise<number> {
    return this.#file.size();
  }

  async close(): Promise<void> {
    await this.#file.close();
  }

  async #readPreface(): Promise<void> {
    const preface = await this.#take(prefaceBytes, 'the preface');
    if (!preface.subarray(0, magic.length).equals(magic))
      throw new CorruptSnapshotError('not a snapshot file');
    const format = preface.readUInt16LE(magic.length);
    if (format !== snapshotFormat) {
      throw new CorruptSnapshotError(
        `format ${format} is not supported, this version supports ${snapshotFormat}`,
      );
    }
  }

  async #checkEnd(): Promise<void> {
    const found = this.#hash.digest();
    const expected = await this.#read(hashBytes, 'the hash');
    if (!found.equals(expected)) throw new CorruptSnapshotError('wrong SHA-256');
    if ((await this.#file.size()) !== this.#position)
      throw new CorruptSnapshotError('unexpected data after the end');
  }

  async #take(length: number, what: string): Promise<Buffer> {
    const bytes = await this.#read(length, what);
    this.#hash.update(bytes);
    return bytes;
  }

  async #read(length: number, what: string): Promise<Buffer> {
    const bytes = await this.#file.read(this.#position, length);
    if (bytes.length < length) {
      throw new CorruptSnapshotError(
        `the file ends at byte ${this.#position + bytes.length}, inside ${what}`,
      );
    }
    this.#position += length;
    return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }
}
