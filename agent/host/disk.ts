/**
 * The real disk. Node shares four threads between file operations and DNS lookups. At most three disk operations run at
 * the same time, so that a hanging disk does not block the rest of the agent.
 * New files get mode 0600 and new folders 0700, because many contain secrets. This is not done with the umask, because
 * scripts would inherit it.
 */
import * as fs from 'node:fs';
import { dirname, resolve } from 'node:path';
import { promisify } from 'node:util';
import type { Disk, DiskFile, DiskSpace, OpenOptions } from '../../proto/host.ts';
import { Semaphore } from './semaphore.ts';

const operationsMax = 3;
/**
 * The block of zeros that `preallocate` writes per step. It is small because other writes have to wait for each step.
 */
const zeros = Buffer.alloc(256 * 1024);

const open = promisify(fs.open);
const close = promisify(fs.close);
const read = promisify(fs.read);
const write = promisify(fs.write);
const fchmod = promisify(fs.fchmod);
const fsync = promisify(fs.fsync);
const fdatasync = promisify(fs.fdatasync);

export class RealDisk implements Disk {
  readonly #operations = new Semaphore(operationsMax);

  async open(path: string, options: OpenOptions = {}): Promise<DiskFile> {
    let flags = fs.constants.O_RDWR;
    if (options.create) flags |= fs.constants.O_CREAT;
    if (options.create && options.exclusive) flags |= fs.constants.O_EXCL;
    // With O_DSYNC the kernel flushes within the write call, which saves a second trip through the thread pool. A write
    // of 300 bytes took 0.17 ms instead of 0.19 ms, and the difference is larger under load.
    if (options.durable) flags |= fs.constants.O_DSYNC;
    const { mode = 0o600 } = options;
    const fd = await this.#operations.run(() => open(path, flags, mode));
    if (options.create) await this.#setMode(() => fchmod(fd, mode));
    return new RealFile(fd, path, this.#operations);
  }

  async space(folder: string): Promise<DiskSpace> {
    const { bavail, blocks, bsize } = await this.#operations.run(() => fs.promises.statfs(folder));
    return { freeBytes: bavail * bsize, totalBytes: blocks * bsize };
  }

  async list(folder: string): Promise<string[]> {
    const names = await unlessMissing(this.#operations.run(() => fs.promises.readdir(folder)));
    return names?.sort() ?? [];
  }

  readFile(path: string): Promise<Uint8Array | undefined> {
    return unlessMissing(this.#operations.run(() => fs.promises.readFile(path)));
  }

  async makeFolder(folder: string): Promise<void> {
    const path = resolve(folder);
    if (await this.#isFolder(path)) return;
    const parent = dirname(path);
    if (parent !== path) await this.makeFolder(parent);
    // One level at a time, because Node's recursive mkdir never returns for some paths in /proc.
    try {
      await this.#operations.run(() => fs.promises.mkdir(path, 0o700));
      await this.#setMode(() => fs.promises.chmod(path, 0o700));
    } catch (error) {
      // Another process may have created it.
      if (!(await this.#isFolder(path))) throw error;
    }
    // Sync the parent, or a power loss could remove the new folder along with all synced files in it.
    await this.syncFolder(parent);
  }

  /**
   * Sets a mode explicitly, to restore permissions that the umask has removed. Errors are ignored, because some file
   * systems have no modes.
   */
  #setMode(change: () => Promise<void>): Promise<void> {
    return this.#operations.run(change).catch(() => {});
  }

  async #isFolder(path: string): Promise<boolean> {
    const stats = await unlessMissing(this.#operations.run(() => fs.promises.stat(path)));
    return stats?.isDirectory() ?? false;
  }

  rename(from: string, to: string): Promise<void> {
    return this.#operations.run(() => fs.promises.rename(from, to));
  }

  async remove(path: string): Promise<void> {
    await unlessMissing(this.#operations.run(() => fs.promises.unlink(path)));
  }

  async syncFolder(folder: string): Promise<void> {
    const fd = await this.#operations.run(() => open(folder, fs.constants.O_RDONLY));
    try {
      await this.#operations.run(() => fsync(fd));
    } finally {
      await this.#operations.run(() => close(fd));
    }
  }
}

class RealFile implements DiskFile {
  readonly #fd: number;
  readonly #path: string;
  readonly #operations: Semaphore;

  constructor(fd: number, path: string, operations: Semaphore) {
    this.#fd = fd;
    this.#path = path;
    this.#operations = operations;
  }

  async size(): Promise<number> {
    return (await this.#operations.run(() => promisify(fs.fstat)(this.#fd))).size;
  }

  async read(position: number, length: number): Promise<Uint8Array> {
    const buffer = Buffer.allocUnsafeSlow(length);
    let filled = 0;
    while (filled < length) {
      const { bytesRead } = await this.#operations.run(() =>
        read(this.#fd, buffer, filled, length - filled, position + filled),
      );
      if (bytesRead === 0) break;
      filled += bytesRead;
    }
    return buffer.subarray(0, filled);
  }

  async write(position: number, bytes: Uint8Array): Promise<void> {
    const { bytesWritten } = await this.#operations.run(() =>
      write(this.#fd, bytes, 0, bytes.length, position),
    );
    if (bytesWritten === bytes.length) return;
    // Treat a short write as a full disk. The rest is not written, because the caller may already have moved on to
    // another position.
    const text = `${this.#path}: wrote ${bytesWritten} of ${bytes.length} bytes`;
    throw Object.assign(new Error(text), { code: 'ENOSPC' });
  }

  truncate(length: number): Promise<void> {
    return this.#operations.run(() => promisify(fs.ftruncate)(this.#fd, length));
  }

  async preallocate(length: number): Promise<void> {
    for (let at = await this.size(); at < length; at += zeros.length) {
      await this.write(at, zeros.subarray(0, Math.min(zeros.length, length - at)));
      // Flush after each small step, because other writes have to wait for each flush.
      await this.sync();
    }
  }

  sync(): Promise<void> {
    return this.#operations.run(() => fdatasync(this.#fd));
  }

  close(): Promise<void> {
    return this.#operations.run(() => close(this.#fd));
  }
}

/** Awaits a file operation, and returns undefined if the file or folder does not exist. */
async function unlessMissing<Result>(operation: Promise<Result>): Promise<Result | undefined> {
  try {
    return await operation;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}
