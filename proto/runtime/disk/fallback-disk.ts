/**
 * Lets an agent keep running when its disk is full or read-only. After the first failed write, changes are
 * kept in memory. Every ten seconds this class tries to write them to the real disk, and switches back once
 * that succeeds. A restart before then loses the changes.
 */
import { fullDiskText, systemCodeOf } from '../../errors.ts';
import type { Clock, Disk, DiskFile, OpenOptions } from '../host.ts';
import { writeFileAtomically } from '../store/atomic-file.ts';
import { MemoryDisk } from './memory-disk.ts';

const retryMs = 10_000;

const reasons: Readonly<Record<string, string>> = {
  EROFS: 'the file system is mounted read-only',
  EIO: 'the device reports an error',
};

/** Why the disk cannot be written to; undefined for errors that are not a problem of the disk. */
function unwritableReason(error: unknown): string | undefined {
  return fullDiskText(error) ?? reasons[systemCodeOf(error)];
}

export class FallbackDisk implements Disk {
  readonly #real: Disk;
  readonly #clock: Pick<Clock, 'after'>;
  readonly #dataDir: string;
  readonly #listeners = new Set<(problem: string | null) => void>();
  readonly #files = new Set<FallbackFile>();
  /** The files that have changed since the real disk failed. */
  #memory = new MemoryDisk();
  readonly #inMemory = new Set<string>();
  readonly #removed = new Set<string>();
  readonly #folders = new Set<string>();
  #problem: string | null = null;
  /** The last queued operation on the memory disk. These operations run one after another. */
  #last: Promise<unknown> = Promise.resolve();

  constructor(real: Disk, clock: Pick<Clock, 'after'>, dataDir: string) {
    this.#real = real;
    this.#clock = clock;
    this.#dataDir = dataDir;
  }

  /**
   * Subscribes to disk problems. The listener is called with a description when the disk fails, or at once if
   * it has already failed, and with null when the disk works again.
   */
  onProblem(listener: (problem: string | null) => void): void {
    this.#listeners.add(listener);
    if (this.#problem !== null) listener(this.#problem);
  }

  get problem(): string | null {
    return this.#problem;
  }

  async open(path: string, options: OpenOptions = {}): Promise<DiskFile> {
    const inner = await this.#perform(
      () => this.#real.open(path, options),
      async () => {
        await this.#copy(path);
        const file = await this.#memory.open(path, options);
        this.#markInMemory(path);
        return file;
      },
    );
    const file = new FallbackFile(this, inner, path, options.durable ?? false);
    this.#files.add(file);
    return file;
  }

  list(folder: string): Promise<string[]> {
    return this.#perform(
      () => this.#real.list(folder),
      async () => {
        const names = await this.#real.list(folder);
        const kept = names.filter((name) => !this.#removed.has(`${folder}/${name}`));
        return [...new Set([...kept, ...(await this.#memory.list(folder))])].sort();
      },
    );
  }

  readFile(path: string): Promise<Uint8Array | undefined> {
    return this.#perform(
      () => this.#real.readFile(path),
      async () => {
        if (this.#inMemory.has(path)) return this.#memory.readFile(path);
        return this.#removed.has(path) ? undefined : this.#real.readFile(path);
      },
    );
  }

  makeFolder(folder: string): Promise<void> {
    return this.#perform(
      () => this.#real.makeFolder(folder),
      async () => void this.#folders.add(folder),
    );
  }

  async rename(from: string, to: string): Promise<void> {
    await this.#perform(
      () => this.#real.rename(from, to),
      async () => {
        await this.#copy(from);
        await this.#memory.rename(from, to);
        this.#markRemoved(from);
        this.#markInMemory(to);
      },
    );
    for (const file of this.#files) if (file.path === from) file.path = to;
  }

  remove(path: string): Promise<void> {
    return this.#perform(
      () => this.#real.remove(path),
      async () => {
        await this.#memory.remove(path);
        this.#markRemoved(path);
      },
    );
  }

  syncFolder(folder: string): Promise<void> {
    return this.#perform(
      () => this.#real.syncFolder(folder),
      async () => {},
    );
  }

  unlessHanging(writing: Promise<void>): Promise<void> {
    return this.#real.unlessHanging?.(writing) ?? writing;
  }

  /** Runs a write operation on an open file, or on its copy in memory if the disk has failed. */
  change<Result>(file: FallbackFile, act: (inner: DiskFile) => Promise<Result>): Promise<Result> {
    return this.#perform(
      () => act(file.inner),
      async () => {
        await this.#copy(file.path);
        return act(file.inner);
      },
    );
  }

  async closeFile(file: FallbackFile): Promise<void> {
    this.#files.delete(file);
    await file.inner.close();
  }

  /** Tries a last time to write the changes to the real disk. */
  async close(): Promise<void> {
    this.#listeners.clear();
    if (this.#problem === null) return;
    await this.unlessHanging(this.#exclusively(() => this.#writeBack())).catch(() => {});
  }

  /** Uses the real disk, or memory after the disk has failed. */
  async #perform<Result>(real: () => Promise<Result>, memory: () => Promise<Result>): Promise<Result> {
    for (;;) {
      if (this.#problem === null) {
        try {
          return await real();
        } catch (error) {
          const reason = unwritableReason(error);
          if (reason === undefined) throw error;
          if (this.#problem === null) {
            this.#setProblem(`cannot write to ${this.#dataDir}: ${reason}`);
            this.#retryLater();
          }
        }
      }
      const done = await this.#exclusively(async () =>
        this.#problem === null ? null : { result: await memory() },
      );
      if (done !== null) return done.result;
    }
  }

  #exclusively<Result>(act: () => Promise<Result>): Promise<Result> {
    const result = this.#last.then(act);
    this.#last = result.catch(() => {});
    return result;
  }

  #setProblem(problem: string | null): void {
    this.#problem = problem;
    for (const listener of this.#listeners) listener(problem);
  }

  #retryLater(): void {
    this.#clock.after(retryMs, () => {
      this.#exclusively(() => this.#writeBack()).catch(() => this.#retryLater());
    });
  }

  /** Copies a file into memory before it changes. Open files use the copy from then on. */
  async #copy(path: string): Promise<void> {
    if (this.#inMemory.has(path) || this.#removed.has(path)) return;
    const bytes = await this.#real.readFile(path);
    if (bytes === undefined) return;
    const copy = await this.#memory.open(path, { create: true });
    await copy.write(0, bytes);
    this.#markInMemory(path);
    for (const file of this.#files) {
      if (file.path !== path) continue;
      const before = file.inner;
      file.inner = copy;
      await before.close().catch(() => {});
    }
  }

  #markInMemory(path: string): void {
    this.#inMemory.add(path);
    this.#removed.delete(path);
  }

  #markRemoved(path: string): void {
    this.#inMemory.delete(path);
    this.#removed.add(path);
  }

  async #writeBack(): Promise<void> {
    for (const folder of this.#folders) await this.#real.makeFolder(folder);
    for (const path of this.#inMemory) {
      const bytes = (await this.#memory.readFile(path)) ?? new Uint8Array(0);
      try {
        await writeFileAtomically(this.#real, path, bytes);
      } catch (error) {
        await this.#real.remove(`${path}.tmp`).catch(() => {});
        throw error;
      }
    }
    for (const path of this.#removed) await this.#real.remove(path);
    for (const file of this.#files) {
      if (this.#inMemory.has(file.path)) {
        file.inner = await this.#real.open(file.path, { durable: file.durable });
      }
    }
    this.#memory = new MemoryDisk();
    for (const paths of [this.#inMemory, this.#removed, this.#folders]) paths.clear();
    this.#setProblem(null);
  }
}

class FallbackFile implements DiskFile {
  /** The file on the real disk, or its copy in memory. */
  inner: DiskFile;
  path: string;
  readonly durable: boolean;
  readonly #disk: FallbackDisk;

  constructor(disk: FallbackDisk, inner: DiskFile, path: string, durable: boolean) {
    this.#disk = disk;
    this.inner = inner;
    this.path = path;
    this.durable = durable;
  }

  size(): Promise<number> {
    return this.inner.size();
  }

  read(position: number, length: number): Promise<Uint8Array> {
    return this.inner.read(position, length);
  }

  write(position: number, bytes: Uint8Array): Promise<void> {
    return this.#disk.change(this, (inner) => inner.write(position, bytes));
  }

  truncate(length: number): Promise<void> {
    return this.#disk.change(this, (inner) => inner.truncate(length));
  }

  preallocate(length: number): Promise<void> {
    return this.#disk.change(this, (inner) => inner.preallocate(length));
  }

  sync(): Promise<void> {
    return this.#disk.change(this, (inner) => inner.sync());
  }

  close(): Promise<void> {
    return this.#disk.closeFile(this);
  }
}
