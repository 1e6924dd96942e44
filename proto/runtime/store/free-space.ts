/** Decides when the file system of a data directory counts as nearly full. */
import { ExpectedError } from '../../errors.ts';
import type { Disk, DiskSpace } from '../host.ts';

const mebibyte = 2 ** 20;

/**
 * Returns the free space below which a disk counts as nearly full, or 0 if its size is unknown.
 *
 * The threshold is a tenth of the disk. It is at most 2 GiB, which is more than a server needs. It is at
 * least 64 MiB, because log segments of 16 MiB are allocated whole. For a disk under 128 MiB, the threshold
 * is half of the disk instead, but at least 16 MiB.
 */
export function freeBytesMin({ totalBytes }: DiskSpace): number {
  if (totalBytes === 0) return 0;
  const ofTinyDisk = Math.max(totalBytes / 2, 16 * mebibyte);
  return Math.min(Math.max(totalBytes / 10, 64 * mebibyte), 2_048 * mebibyte, ofTinyDisk);
}

/**
 * Rejects with CANNOT_WRITE when less than 1 MiB is free. Resolves if the file system does not report its
 * size.
 */
export async function requireFreeSpace(disk: Disk, folder: string): Promise<void> {
  const space = await disk.space?.(folder).catch(() => undefined);
  if (space === undefined || space.totalBytes === 0 || space.freeBytes >= mebibyte) return;
  throw new ExpectedError('CANNOT_WRITE', `cannot write to ${folder}: the disk is full`);
}
