/**
 * Stores small values that must survive a restart, such as API registrations and check states. Each value is
 * a JSON file that is replaced atomically. A value that changes often is written at most once per interval,
 * unless a caller forces the write with `saved`. If the disk fails, the agent keeps running and retries once
 * per interval. While the disk hangs, callers do not wait for it, and the newest values are written when it
 * responds again.
 */
import { assert } from '../../proto/assert.ts';
import type { ExpectedError } from '../../proto/errors.ts';
import type { Clock, Disk, StoredValue, Timer } from '../../proto/runtime/host.ts';
import { readJson, writeFileAtomically } from '../../proto/runtime/store/atomic-file.ts';
import { readError, writeError } from '../../proto/runtime/store/disk-errors.ts';
import {
  partsWithChecksum,
  verifiedContent,
  wrongChecksumText,
} from '../../proto/runtime/store/json-checksum.ts';

export interface PersistedValuesOptions {
  /** Minimum time between two writes of a value, in milliseconds. Default 1,000. */
  readonly intervalMs?: number;
  /** Called when a write fails. It is not called again until a write has succeeded. */
  readonly onError?: (error: ExpectedError) => void;
}

const suffix = '.state.json';

interface Entry {
  value: unknown;
  /** Whether the value has changed and still needs to be written. */
  isDue: boolean;
  timer: Timer | null;
  writing: Promise<void> | null;
}

/** A file with invalid JSON or a wrong checksum. It was renamed to `.damaged`. */
export interface CorruptFile {
  readonly file: string;
  readonly reason: string;
}

export class PersistedValues {
  readonly #disk: Disk;
  readonly #folder: string;
  readonly #clock: Clock;
  readonly #intervalMs: number;
  readonly #onError: (error: ExpectedError) => void;
  /** The values that were read from the files at startup. */
  readonly #found = new Map<string, unknown>();
  readonly #entries = new Map<string, Entry>();
  readonly corruptFiles: CorruptFile[] = [];
  #failing = false;
  #closed = false;

  constructor(disk: Disk, folder: string, clock: Clock, options: PersistedValuesOptions) {
    this.#disk = disk;
    this.#folder = folder;
    this.#clock = clock;
    this.#intervalMs = options.intervalMs ?? 1_000;
    this.#onError = options.onError ?? (() => {});
  }

  /** Reads all values. Rejects with CANNOT_WRITE or DISK_DAMAGED when the disk reports an error. */
  static async open(
    { disk, clock }: { readonly disk: Disk; readonly clock: Clock },
    folder: string,
    options: PersistedValuesOptions = {},
  ): Promise<PersistedValues> {
    const store = new PersistedValues(disk, folder, clock, options);
    try {
      await disk.makeFolder(folder);
    } catch (error) {
      throw writeError(folder, error);
    }
    try {
      await store.#readAll();
    } catch (error) {
      throw readError(folder, error);
    }
    return store;
  }

  /**
   * Returns the handle for reading and writing one value. `key` becomes the file name, and may only contain
   * lower-case letters, digits and dashes.
   */
  value<T>(key: string): StoredValue<T> {
    assert(/^[a-z0-9-]+$/.test(key), `"${key}" is a file name`);
    assert(!this.#entries.has(key), `"${key}" has one owner`);
    const entry: Entry = { value: this.#found.get(key), isDue: false, timer: null, writing: null };
    this.#entries.set(key, entry);
    return {
      read: () => entry.value as T | undefined,
      write: (value: T) => {
        entry.value = value;
        entry.isDue = true;
        this.#writeSoon(key, entry);
      },
      saved: () => this.#unlessHanging(this.#save(key, entry)),
    };
  }

  /** Resolves when all values have been written, or could not be written. */
  async flush(): Promise<void> {
    for (const [key, entry] of this.#entries) {
      await entry.writing;
      if (entry.isDue) await this.#write(key, entry);
    }
  }

  async close(): Promise<void> {
    this.#closed = true;
    for (const entry of this.#entries.values()) entry.timer?.cancel();
    await this.#unlessHanging(this.flush());
  }

  #unlessHanging(writing: Promise<void>): Promise<void> {
    return this.#disk.unlessHanging?.(writing) ?? writing;
  }

  async #save(key: string, entry: Entry): Promise<void> {
    // A write in progress may contain an older value, so wait for it and then write again. Concurrent callers
    // share that next write.
    if (entry.isDue) await entry.writing;
    if (entry.isDue && entry.writing === null) void this.#write(key, entry);
    await entry.writing;
  }

  #writeSoon(key: string, entry: Entry): void {
    if (this.#closed || entry.timer || entry.writing) return;
    void this.#write(key, entry);
  }

  #write(key: string, entry: Entry): Promise<void> {
    entry.isDue = false;
    const path = `${this.#folder}/${key}${suffix}`;
    entry.writing = writeFileAtomically(this.#disk, path, partsWithChecksum(entry.value))
      .then(
        () => {
          this.#failing = false;
        },
        (error: unknown) => {
          entry.isDue = !this.#closed;
          this.#report(writeError(path, error));
        },
      )
      .then(() => {
        entry.writing = null;
        this.#writeAfterInterval(key, entry);
      });
    return entry.writing;
  }

  #writeAfterInterval(key: string, entry: Entry): void {
    if (this.#closed) return;
    entry.timer?.cancel();
    entry.timer = this.#clock.after(this.#intervalMs, () => {
      entry.timer = null;
      if (entry.isDue) this.#writeSoon(key, entry);
    });
  }

  #report(error: ExpectedError): void {
    if (this.#failing) return;
    this.#failing = true;
    this.#onError(error);
  }

  async #readAll(): Promise<void> {
    for (const name of await this.#disk.list(this.#folder)) {
      const path = `${this.#folder}/${name}`;
      if (!name.endsWith(suffix)) continue;
      const key = name.slice(0, -suffix.length);
      try {
        const content = verifiedContent(await readJson(this.#disk, path));
        if (content === undefined) throw new SyntaxError(wrongChecksumText);
        this.#found.set(key, content.value);
      } catch (error) {
        if (!(error instanceof SyntaxError)) throw error;
        this.corruptFiles.push({ file: path, reason: error.message });
        await this.#disk.rename(path, `${path}.damaged`);
      }
    }
  }
}
