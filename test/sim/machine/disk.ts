/**
 * A simulated disk. Writes are visible at once and durable after a sync; file names are durable after
 * `syncFolder`. A crash loses all other changes, random sectors of them, or the end of the last write. Faults
 * can be injected: a full disk, errors of operations, flipped bits, a slow disk, a disk that hangs.
 */
import type { Clock, Disk, DiskFile, DiskSpace, OpenOptions, Random } from '../../../proto/runtime/host.ts';
import { SimFile } from './disk-file.ts';

export interface SimDiskOptions {
  readonly random: Random;
  /** Default: operations take no time. */
  readonly clock?: Clock;
  /** Minimum and maximum duration of an operation. Default 0.02–0.1; 0.2–1 for durable writes and syncs. */
  readonly latencyMs?: {
    readonly plain: readonly [number, number];
    readonly durable: readonly [number, number];
  };
  /** Size of the disk. Default: unlimited. */
  readonly bytesMax?: number;
}

/**
 * Which unsynced changes a crash loses: `all`; `some`, chosen at random for each 512-byte sector and each
 * file name; or, with `torn`, the end of the last write and the last changes of file names.
 */
export type CrashKind = 'all' | 'some' | 'torn';

/** For `onOperation`. `name` is `write`, `sync`, `rename` … */
export interface SimOperation {
  readonly number: number;
  readonly name: string;
  readonly path: string;
}

type NameChange = { readonly folder: string; apply(names: Map<string, SimFile>): void };

const defaultLatency = { plain: [0.02, 0.1], durable: [0.2, 1] } as const;
/** For operations of a killed process. A new promise each time, so that no callbacks accumulate. */
const never = (): Promise<never> => new Promise<never>(() => {});

export class SimDisk implements Disk {
  /** Called before each operation. If it crashes the disk, the operation has no effect. */
  onOperation: ((operation: SimOperation) => void) | null = null;
  /** Each entry makes the next operation with this name (`write`, `sync`, `read` …) fail with this code. */
  readonly injectedErrors: { readonly name: string; readonly code: string }[] = [];
  /** Added to the duration of each operation. */
  slowMs = 0;
  /** Added to the duration of each flush. */
  slowFlushMs = 0;
  /** Every write fails, also into preallocated space, as on a full copy-on-write file system. */
  isFull = false;
  /** What the file system reports. It does not limit writes. */
  reportedSpace: DiskSpace = { freeBytes: 2 ** 36, totalBytes: 2 ** 37 };

  readonly #random: Random;
  readonly #clock: Clock | undefined;
  readonly #latency: NonNullable<SimDiskOptions['latencyMs']>;
  readonly #bytesMax: number;
  #names = new Map<string, SimFile>();
  #durableNames = new Map<string, SimFile>();
  #nameChanges: NameChange[] = [];
  #operations = 0;
  #openFiles = 0;
  #generation = 0;
  #hanging: (() => void)[] | null = null;

  constructor(options: SimDiskOptions) {
    this.#random = options.random;
    this.#clock = options.clock;
    this.#latency = options.latencyMs ?? defaultLatency;
    this.#bytesMax = options.bytesMax ?? Number.POSITIVE_INFINITY;
  }

  /** Number of operations so far. Tests use it to crash at each operation in turn. */
  get operations(): number {
    return this.#operations;
  }

  /** Number of files that the process has open. */
  get openFiles(): number {
    return this.#openFiles;
  }

  /**
   * The disk for the current process: after that process has ended, its operations have no effect and never
   * resolve.
   */
  ofProcess(): Disk {
    const generation = this.#generation;
    const ifRunning = <T>(operation: () => Promise<T>): Promise<T> =>
      generation === this.#generation ? operation() : never();
    return {
      open: (path, options) => ifRunning(() => this.open(path, options)),
      space: () => ifRunning(async () => ({ ...this.reportedSpace, ...(this.isFull && { freeBytes: 0 }) })),
      list: (folder) => ifRunning(() => this.list(folder)),
      readFile: (path) => ifRunning(() => this.readFile(path)),
      makeFolder: () => ifRunning(() => this.makeFolder()),
      rename: (from, to) => ifRunning(() => this.rename(from, to)),
      remove: (path) => ifRunning(() => this.remove(path)),
      syncFolder: (folder) => ifRunning(() => this.syncFolder(folder)),
    };
  }

  /** Power loss. Operations on files that were open never resolve. */
  crash(kind: CrashKind): void {
    this.#generation++;
    this.#openFiles = 0;
    this.#hanging = null;
    const files = new Set([...this.#durableNames.values(), ...this.#names.values()]);
    for (const change of this.#persistedNameChanges(kind)) change.apply(this.#durableNames);
    this.#nameChanges = [];
    this.#names = new Map(this.#durableNames);
    for (const file of files) file.crash(kind, this.#random);
  }

  /** Ends the process only: all writes survive, synced or not. */
  killProcess(): void {
    this.#generation++;
    this.#openFiles = 0;
    this.#hanging = null;
  }

  /** As the kernel does with old dirty pages: written content becomes durable, file names do not. */
  writeBack(): void {
    for (const file of this.#names.values()) file.persistAll(file.changes());
  }

  /** No operation finishes until `release`. */
  hang(): void {
    this.#hanging ??= [];
  }

  release(): void {
    const waiting = this.#hanging ?? [];
    this.#hanging = null;
    for (const resume of waiting) resume();
  }

  /** Flips one bit of the durable content. */
  flipBit(path: string, position: number, bit = 0): void {
    this.#names.get(path)?.flipBit(position, bit);
  }

  /** Replaces durable bytes, as a lost or misdirected write does. */
  overwrite(path: string, position: number, bytes: Uint8Array): void {
    this.#names.get(path)?.overwrite(position, bytes);
  }

  /**
   * Copies the visible content of another disk, as for a cloned virtual machine. Files that match `except`
   * stay as they are.
   */
  copyFrom(source: SimDisk, except?: RegExp): void {
    const kept = [...this.#names].filter(([path]) => except?.test(path));
    const copied = source.paths().filter((path) => !except?.test(path));
    this.#names = new Map([
      ...kept,
      ...copied.map((path) => [path, source.#names.get(path)!.copy()] as const),
    ]);
    this.#durableNames = new Map(this.#names);
    this.#nameChanges = [];
  }

  /** Paths of all files, sorted. */
  paths(): string[] {
    return [...this.#names.keys()].sort();
  }

  /** The visible content of a file. */
  content(path: string): Uint8Array | undefined {
    const file = this.#names.get(path);
    return file?.read(0, file.length);
  }

  /** Total size of all files. */
  bytes(): number {
    let sum = 0;
    for (const file of this.#names.values()) sum += file.length;
    return sum;
  }

  async open(path: string, options: OpenOptions = {}): Promise<DiskFile> {
    await this.#operation('open', path);
    const file = this.#names.get(path);
    if (file && options.create && options.exclusive) throw failure('EEXIST', path);
    if (file) return this.#handle(file, path, options.durable ?? false);
    if (!options.create) throw failure('ENOENT', path);
    const created = new SimFile();
    this.#rename(path, (names) => names.set(path, created));
    return this.#handle(created, path, options.durable ?? false);
  }

  async list(folder: string): Promise<string[]> {
    await this.#operation('list', folder);
    const prefix = `${folder}/`;
    const names = new Set<string>();
    for (const path of this.#names.keys()) {
      if (path.startsWith(prefix)) names.add(path.slice(prefix.length).split('/')[0]!);
    }
    return [...names].sort();
  }

  async readFile(path: string): Promise<Uint8Array | undefined> {
    await this.#operation('readFile', path);
    return this.content(path);
  }

  async makeFolder(): Promise<void> {}

  async rename(from: string, to: string): Promise<void> {
    await this.#operation('rename', to);
    const file = this.#names.get(from);
    if (!file) throw failure('ENOENT', from);
    this.#rename(to, (names) => {
      // If a crash persists the rename but not the creation before it, the file exists under its new name.
      names.delete(from);
      names.set(to, file);
    });
  }

  async remove(path: string): Promise<void> {
    await this.#operation('remove', path);
    this.#rename(path, (names) => names.delete(path));
  }

  async syncFolder(folder: string): Promise<void> {
    const due = this.#nameChanges.filter((change) => change.folder === folder);
    await this.#operation('syncFolder', folder, this.#latency.durable);
    // A later sync that finished earlier has already applied some: a second time they would undo newer
    // changes.
    for (const change of due) if (this.#nameChanges.includes(change)) change.apply(this.#durableNames);
    this.#nameChanges = this.#nameChanges.filter((change) => !due.includes(change));
  }

  #freeBytes(file: SimFile, position: number): number {
    if (this.isFull) return 0;
    if (this.#bytesMax === Number.POSITIVE_INFINITY) return this.#bytesMax;
    return Math.max(0, this.#bytesMax - this.bytes() + file.length - position);
  }

  #persistedNameChanges(kind: CrashKind): NameChange[] {
    if (kind === 'all') return [];
    if (kind === 'some') return this.#nameChanges.filter(() => this.#random.unit() < 0.5);
    return this.#nameChanges.slice(0, Math.floor(this.#random.unit() * (this.#nameChanges.length + 1)));
  }

  #rename(path: string, apply: NameChange['apply']): void {
    apply(this.#names);
    this.#nameChanges.push({ folder: path.slice(0, path.lastIndexOf('/')), apply });
  }

  #handle(file: SimFile, path: string, durable: boolean): DiskFile {
    const generation = this.#generation;
    this.#openFiles++;
    const operation = (name: string, latency = this.#latency.plain): Promise<void> =>
      generation === this.#generation ? this.#operation(name, path, latency) : never();
    return {
      size: async () => {
        await operation('size');
        return file.length;
      },
      read: async (position, length) => {
        await operation('read');
        return file.read(position, length);
      },
      write: async (position, bytes) => {
        if (generation !== this.#generation) return never();
        this.#countOperation('write', path);
        if (generation !== this.#generation) return never();
        const free = this.#freeBytes(file, position);
        const written = file.write(position, bytes.subarray(0, Math.min(bytes.length, free)));
        try {
          await this.#delay(durable ? this.#latency.durable : this.#latency.plain);
          this.#throwInjectedError('write', path);
          if (durable) this.#throwInjectedError('sync', path);
        } catch (error) {
          file.discard(written);
          throw error;
        }
        if (bytes.length > free) throw failure('ENOSPC', path);
        if (durable) file.persist(written);
      },
      truncate: async (length) => {
        await operation('truncate');
        file.truncate(length);
      },
      preallocate: async (length) => {
        await operation('preallocate');
        if (this.isFull || this.bytes() + Math.max(0, length - file.length) > this.#bytesMax)
          throw failure('ENOSPC', path);
        if (length > file.length) file.truncate(length);
        file.persistAll(file.changes());
      },
      sync: async () => {
        const due = file.changes();
        try {
          await operation('sync', this.#latency.durable);
        } catch (error) {
          // As on Linux: the kernel marks the pages as clean although they were not written, and the next
          // fsync succeeds.
          for (const change of due) file.discard(change);
          throw error;
        }
        file.persistAll(due);
      },
      close: async () => {
        await operation('close');
        this.#openFiles--;
      },
    };
  }

  async #operation(name: string, path: string, latency = this.#latency.plain): Promise<void> {
    const generation = this.#generation;
    this.#countOperation(name, path);
    if (generation !== this.#generation) return never();
    await this.#delay(latency);
    this.#throwInjectedError(name, path);
  }

  #countOperation(name: string, path: string): void {
    this.#operations++;
    this.onOperation?.({ number: this.#operations, name, path });
  }

  async #delay(latency: readonly [number, number]): Promise<void> {
    const [min, max] = latency;
    const generation = this.#generation;
    const clock = this.#clock;
    if (clock) {
      const flushMs = latency === this.#latency.durable ? this.slowFlushMs : 0;
      const delayMs = min + this.#random.unit() * (max - min) + this.slowMs + flushMs;
      await new Promise<void>((resolve) => clock.after(delayMs, resolve));
    }
    if (generation === this.#generation && this.#hanging)
      await new Promise<void>((resume) => this.#hanging?.push(resume));
    if (generation !== this.#generation) await never();
  }

  #throwInjectedError(name: string, path: string): void {
    const at = this.injectedErrors.findIndex((each) => each.name === name);
    if (at < 0) return;
    const [injected] = this.injectedErrors.splice(at, 1);
    throw failure(injected!.code, path);
  }
}

function failure(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${path}`), { code });
}
