/**
 * The real disk. `disk-operations.ts` limits how many of its operations run at the same time, and notices
 * when they hang. New files get mode 0600 and new folders 0700, because many contain secrets. This is not
 * done with the umask, because scripts would inherit it.
 */
import * as fs from 'node:fs';
import { dirname, resolve } from 'node:path';
import { promisify } from 'node:util';
import type { Disk, DiskFile, DiskSpace, OpenOptions } from '../host.ts';
import { diskOperations } from './disk-operations.ts';

/**
 * The block of zeros that `preallocate` writes per step. It is small because other writes have to wait for
 * each step.
 */
let zeros: Buffer | undefined;

const open = promisify(fs.open);
const close = promisify(fs.close);
const read = promisify(fs.read);
const write = promisify(fs.write);
const fchmod = promisify(fs.fchmod);
const fsync = promisify(fs.fsync);
const fdatasync = promisify(fs.fdatasync);

export class RealDisk implements Disk {
  unlessHanging(writing: Promise<void>): Promise<void> {
    return diskOperations.unlessHanging(writing);
  }

  async open(path: string, options: OpenOptions = {}): Promise<DiskFile> {
    let flags = fs.constants.O_RDWR;
    if (options.create) flags |= fs.constants.O_CREAT;
    if (options.create && options.exclusive) flags |= fs.constants.O_EXCL;
    // With O_DSYNC the kernel flushes within the write call, which saves a second trip through the thread
    // pool. A write of 300 bytes took 0.17 ms instead of 0.19 ms, and the difference is larger under load.
    if (options.durable) flags |= fs.constants.O_DSYNC;
    const { mode = 0o600 } = options;
    const fd = await diskOperations.run(() => open(path, flags, mode));
    if (options.create) await this.#setMode(() => fchmod(fd, mode));
    return new RealFile(fd, path);
  }

  async space(folder: string): Promise<DiskSpace> {
    const { bavail, blocks, bsize } = await diskOperations.run(() => fs.promises.statfs(folder));
    return { freeBytes: bavail * bsize, totalBytes: blocks * bsize };
  }

  async list(folder: string): Promise<string[]> {
    const names = await unlessMissing(diskOperations.run(() => fs.promises.readdir(folder)));
    return names?.sort() ?? [];
  }

  readFile(path: string): Promise<Uint8Array | undefined> {
    return unlessMissing(diskOperations.run(() => fs.promises.readFile(path)));
  }

  async makeFolder(folder: string): Promise<void> {
    const path = resolve(folder);
    if (await this.#isFolder(path)) return;
    const parent = dirname(path);
    if (parent !== path) await this.makeFolder(parent);
    // One level at a time, because Node's recursive mkdir never returns for some paths in /proc.
    try {
      await diskOperations.run(() => fs.promises.mkdir(path, 0o700));
      await this.#setMode(() => fs.promises.chmod(path, 0o700));
    } catch (error) {
      // Ignore the error if the folder exists now, because another process may have created it.
      if (!(await this.#isFolder(path))) throw error;
    }
    // Sync the parent, or a power loss could remove the new folder along with all synced files in it.
    await this.syncFolder(parent);
  }

  /**
   * Sets a mode explicitly, to restore permissions that the umask has removed. Errors are ignored, because
   * some file systems have no modes.
   */
  #setMode(change: () => Promise<void>): Promise<void> {
    return diskOperations.run(change).catch(() => {});
  }

  async #isFolder(path: string): Promise<boolean> {
    const stats = await unlessMissing(diskOperations.run(() => fs.promises.stat(path)));
    return stats?.isDirectory() ?? false;
  }

  rename(from: string, to: string): Promise<void> {
    return diskOperations.run(() => fs.promises.rename(from, to));
  }

  async remove(path: string): Promise<void> {
    await unlessMissing(diskOperations.run(() => fs.promises.unlink(path)));
  }

  async syncFolder(folder: string): Promise<void> {
    const fd = await diskOperations.run(() => open(folder, fs.constants.O_RDONLY));
    try {
      await diskOperations.run(() => fsync(fd));
    } finally {
      await diskOperations.run(() => close(fd));
    }
  }
}

class RealFile implements DiskFile {
  readonly #fd: number;
  readonly #path: string;

  constructor(fd: number, path: string) {
    this.#fd = fd;
    this.#path = path;
  }

  async size(): Promise<number> {
    return (await diskOperations.run(() => promisify(fs.fstat)(this.#fd))).size;
  }

  async read(position: number, length: number): Promise<Uint8Array> {
    const buffer = Buffer.allocUnsafeSlow(length);
    let filled = 0;
    while (filled < length) {
      const { bytesRead } = await diskOperations.run(() =>
        read(this.#fd, buffer, filled, length - filled, position + filled),
      );
      if (bytesRead === 0) break;
      filled += bytesRead;
    }
    return buffer.subarray(0, filled);
  }

  async write(position: number, bytes: Uint8Array): Promise<void> {
    const { bytesWritten } = await diskOperations.run(() =>
      write(this.#fd, bytes, 0, bytes.length, position),
    );
    if (bytesWritten === bytes.length) return;
    // Treat a short write as a full disk. The rest is not written, because the caller may already have moved
    // on to another position.
    const text = `${this.#path}: the disk is full: wrote ${bytesWritten} of ${bytes.length} bytes`;
    throw Object.assign(new Error(text), { code: 'ENOSPC' });
  }

  truncate(length: number): Promise<void> {
    return diskOperations.run(() => promisify(fs.ftruncate)(this.#fd, length));
  }

  async preallocate(length: number): Promise<void> {
    zeros ??= Buffer.alloc(256 * 1024);
    for (let at = await this.size(); at < length; at += zeros.length) {
      await this.write(at, zeros.subarray(0, Math.min(zeros.length, length - at)));
      // Flush after each small step, because other writes have to wait for each flush.
      await this.sync();
    }
  }

  sync(): Promise<void> {
    return diskOperations.run(() => fdatasync(this.#fd));
  }

  close(): Promise<void> {
    return diskOperations.run(() => close(this.#fd));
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
