/**
 * Snapshot files of a server. The two newest are kept. A snapshot is written under a temporary name and
 * renamed when it is complete. Followers fetch the bytes of the file in chunks and verify the whole file.
 */

import { assert } from '../../../proto/assert.ts';
import { ExpectedError, messageOf } from '../../../proto/errors.ts';
import type { SnapshotMeta } from '../../../proto/raft/raft.ts';
import { closing } from '../../../proto/runtime/closing.ts';
import type { Disk, DiskFile } from '../../../proto/runtime/host.ts';
import { readError, writeError } from '../../../proto/runtime/store/disk-errors.ts';
import {
  CorruptSnapshotError,
  type SnapshotHeader,
  SnapshotReader,
  writeSnapshot,
} from '../../../proto/runtime/store/snapshot-file.ts';

export interface StoredSnapshot {
  readonly path: string;
  readonly header: SnapshotHeader;
  /** Size of the file in bytes. */
  readonly size: number;
}

/** A corrupt snapshot file. It was renamed to `.damaged` and is ignored. */
export interface SnapshotCorruption {
  readonly file: string;
  readonly reason: string;
}

const kept = 2;

export class SnapshotStore {
  readonly #disk: Disk;
  readonly #folder: string;
  /** The stored snapshots, newest first. */
  #stored: StoredSnapshot[] = [];
  readonly #damage: SnapshotCorruption[] = [];
  /** Counter that makes the names of temporary files unique. */
  #attempts = 0;

  private constructor(disk: Disk, folder: string) {
    this.#disk = disk;
    this.#folder = folder;
  }

  /**
   * Opens or creates the folder and verifies the newest snapshot. If it is corrupt, the one before it is
   * used. Rejects with CANNOT_WRITE, or with DISK_DAMAGED for a read error of the disk.
   */
  static async open(disk: Disk, folder: string): Promise<SnapshotStore> {
    const snapshots = new SnapshotStore(disk, folder);
    try {
      await disk.makeFolder(folder);
    } catch (error) {
      throw writeError(folder, error);
    }
    try {
      await snapshots.#find();
    } catch (error) {
      throw readError(folder, error);
    }
    return snapshots;
  }

  get newest(): StoredSnapshot | null {
    return this.#stored[0] ?? null;
  }

  get damage(): readonly SnapshotCorruption[] {
    return this.#damage;
  }

  /** The snapshot with this index and term, or null when it is no longer stored. */
  find({ index, term }: Pick<SnapshotMeta, 'index' | 'term'>): StoredSnapshot | null {
    return (
      this.#stored.find(({ header }) => header.meta.index === index && header.meta.term === term) ?? null
    );
  }

  /**
   * Stores a snapshot. Each chunk of `content` may have up to 64 MiB. Resolves when the snapshot is durable.
   * Rejects with CANNOT_WRITE.
   */
  async write(
    header: SnapshotHeader,
    content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  ): Promise<StoredSnapshot> {
    const temporary = this.#temporaryPath();
    try {
      const file = await this.#disk.open(temporary, { create: true });
      let size: number;
      try {
        size = await writeSnapshot(file, header, content);
      } finally {
        await file.close();
      }
      return await this.#adopt(temporary, header, size);
    } catch (error) {
      await this.#disk.remove(temporary).catch(() => {});
      throw writeError(temporary, error);
    }
  }

  /**
   * Reads and verifies the content of a snapshot, and yields it in the same chunks in which it was written.
   * Throws DISK_DAMAGED.
   */
  async *content(snapshot: StoredSnapshot): AsyncGenerator<Uint8Array> {
    try {
      const { reader } = await SnapshotReader.open(this.#disk, snapshot.path);
      await using _ = closing(reader);
      for (let piece = await reader.next(); piece; piece = await reader.next()) yield piece;
    } catch (error) {
      throw damagedSnapshot(snapshot.path, error);
    }
  }

  /**
   * Reads raw bytes from a snapshot file. The result is empty past the end of the file. Rejects with
   * NOT_FOUND if the snapshot has been deleted.
   */
  async readBytes(snapshot: StoredSnapshot, position: number, length: number): Promise<Uint8Array> {
    let file: DiskFile;
    try {
      file = await this.#disk.open(snapshot.path);
    } catch {
      const { index, term } = snapshot.header.meta;
      throw new ExpectedError(
        'NOT_FOUND',
        `the snapshot at index ${index}, term ${term} is no longer stored`,
      );
    }
    try {
      return await file.read(position, length);
    } catch (error) {
      throw readError(snapshot.path, error);
    } finally {
      await file.close();
    }
  }

  /** Starts to receive a snapshot from another server. */
  async receive(meta: SnapshotMeta): Promise<SnapshotReceiver> {
    const temporary = this.#temporaryPath();
    try {
      const file = await this.#disk.open(temporary, { create: true });
      return new SnapshotReceiver(this.#disk, file, temporary, meta, (header, size) =>
        this.#adopt(temporary, header, size),
      );
    } catch (error) {
      throw writeError(temporary, error);
    }
  }

  async #adopt(temporary: string, header: SnapshotHeader, size: number): Promise<StoredSnapshot> {
    const { index, term } = header.meta;
    const name = `${String(index).padStart(16, '0')}-${String(term).padStart(16, '0')}.snapshot`;
    const path = `${this.#folder}/${name}`;
    await this.#disk.rename(temporary, path);
    await this.#disk.syncFolder(this.#folder);
    const snapshot = { path, header, size };
    this.#stored = [snapshot, ...this.#stored.filter((other) => other.path !== path)].sort(newestFirst);
    await this.#reap();
    return snapshot;
  }

  async #reap(): Promise<void> {
    for (const { path } of this.#stored.splice(kept)) await this.#disk.remove(path);
    await this.#disk.syncFolder(this.#folder);
  }

  async #find(): Promise<void> {
    const found: { path: string; index: number; term: number }[] = [];
    for (const name of await this.#disk.list(this.#folder)) {
      const path = `${this.#folder}/${name}`;
      const match = /^(\d+)-(\d+)\.snapshot$/.exec(name);
      if (match) found.push({ path, index: Number(match[1]), term: Number(match[2]) });
      else if (name.endsWith('.tmp')) await this.#disk.remove(path);
    }
    found.sort((a, b) => b.index - a.index || b.term - a.term);
    for (const { path, index, term } of found) {
      try {
        const { header, size } = await checkSnapshot(this.#disk, path, this.#stored.length === 0);
        if (header.meta.index !== index || header.meta.term !== term)
          throw new CorruptSnapshotError('index and term differ from the file name');
        this.#stored.push({ path, header, size });
      } catch (error) {
        if (!(error instanceof CorruptSnapshotError)) throw error;
        this.#damage.push({ file: path, reason: error.message });
        await this.#disk.rename(path, `${path}.damaged`);
      }
    }
    await this.#disk.syncFolder(this.#folder);
  }

  #temporaryPath(): string {
    this.#attempts++;
    return `${this.#folder}/${this.#attempts}.tmp`;
  }
}

/** Writes the received bytes to a file and verifies them at the end. Not usable after `finish` or `abort`. */
export class SnapshotReceiver {
  readonly #disk: Disk;
  readonly #path: string;
  readonly #meta: SnapshotMeta;
  readonly #adopt: (header: SnapshotHeader, size: number) => Promise<StoredSnapshot>;
  #file: DiskFile | null;
  #position = 0;

  constructor(
    disk: Disk,
    file: DiskFile,
    path: string,
    meta: SnapshotMeta,
    adopt: (header: SnapshotHeader, size: number) => Promise<StoredSnapshot>,
  ) {
    this.#disk = disk;
    this.#file = file;
    this.#path = path;
    this.#meta = meta;
    this.#adopt = adopt;
  }

  /** Number of bytes received so far. After a connection error, the transfer continues from this offset. */
  get position(): number {
    return this.#position;
  }

  /** Appends bytes. Rejects with CANNOT_WRITE. */
  async write(bytes: Uint8Array): Promise<void> {
    assert(this.#file, 'the receiver is open');
    const position = this.#position;
    this.#position += bytes.length;
    try {
      await this.#file.write(position, bytes);
    } catch (error) {
      throw writeError(this.#path, error);
    }
  }

  /**
   * Verifies the received snapshot and stores it durably. If the snapshot is corrupt or is not the expected
   * snapshot, deletes it and rejects with PROTOCOL.
   */
  async finish(): Promise<void> {
    const { index, term } = this.#meta;
    try {
      await this.#file?.sync();
      await this.#close();
      const { header, size } = await checkSnapshot(this.#disk, this.#path, true);
      if (header.meta.index !== index || header.meta.term !== term) {
        throw new CorruptSnapshotError(
          `expected index ${index}, term ${term}, got index ${header.meta.index}, term ${header.meta.term}`,
        );
      }
      await this.#adopt(header, size);
    } catch (error) {
      await this.abort();
      if (!(error instanceof CorruptSnapshotError)) throw writeError(this.#path, error);
      const text = `received a corrupt snapshot (index ${index}, term ${term}): ${error.message}`;
      throw new ExpectedError('PROTOCOL', text, { cause: error });
    }
  }

  /** Deletes the received bytes. Does nothing after `finish`. */
  async abort(): Promise<void> {
    await this.#close();
    await this.#disk.remove(this.#path).catch(() => {});
  }

  async #close(): Promise<void> {
    const file = this.#file;
    this.#file = null;
    await file?.close();
  }
}

/**
 * Returns header and size of a snapshot file. With `whole`, verifies all of it. Throws
 * `CorruptSnapshotError`.
 */
export async function checkSnapshot(
  disk: Disk,
  path: string,
  whole: boolean,
): Promise<{ header: SnapshotHeader; size: number }> {
  const { reader, header } = await SnapshotReader.open(disk, path);
  await using _ = closing(reader);
  while (whole && (await reader.next())) {
    // Nothing to do here: `next` verifies each frame as it reads it.
  }
  return { header, size: await reader.size() };
}

function newestFirst(a: StoredSnapshot, b: StoredSnapshot): number {
  return b.header.meta.index - a.header.meta.index || b.header.meta.term - a.header.meta.term;
}

function damagedSnapshot(path: string, error: unknown): unknown {
  if (!(error instanceof CorruptSnapshotError)) return error;
  return new ExpectedError('DISK_DAMAGED', `${path} is corrupt: ${messageOf(error)}`, { cause: error });
}
