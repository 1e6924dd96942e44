/** When the file system of a data directory is nearly full. */
import { ExpectedError } from '../errors.ts';
import type { Disk, DiskSpace } from '../host.ts';

const mebibyte = 2 ** 20;

/**
 * A tenth of the disk. At most 2 GiB, because a tenth of a large disk is far more than a server needs. At least 64 MiB, because log
 * segments of 16 MiB are allocated at once, or half of a tiny disk, but always one segment. 0 if the size is unknown.
 */
export function freeBytesMin({ totalBytes }: DiskSpace): number {
  if (totalBytes === 0) return 0;
  const ofTinyDisk = Math.max(totalBytes / 2, 16 * mebibyte);
  return Math.min(Math.max(totalBytes / 10, 64 * mebibyte), 2_048 * mebibyte, ofTinyDisk);
}

/** Rejects with CANNOT_WRITE when less than 1 MiB is free. Resolves if the file system does not report its size. */
export async function requireFreeSpace(disk: Disk, folder: string): Promise<void> {
  const space = await disk.space?.(folder).catch(() => undefined);
  if (space === undefined || space.totalBytes === 0 || space.freeBytes >= mebibyte) return;
  throw new ExpectedError('CANNOT_WRITE', `cannot write to ${folder}: the disk is full`);
}
