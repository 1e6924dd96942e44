/** When the file system of a data directory is nearly full. */
import type { DiskSpace } from '../host.ts';

const mebibyte = 2 ** 20;

/**
 * A tenth of the disk. At most 2 GiB, because a tenth of a large disk is far more than a server needs. At least 64 MiB, because log
 * segments of 16 MiB are allocated at once, but not more than half of a tiny disk.
 */
export function freeBytesMin({ totalBytes }: DiskSpace): number {
  return Math.min(Math.max(totalBytes / 10, 64 * mebibyte), 2_048 * mebibyte, totalBytes / 2);
}
