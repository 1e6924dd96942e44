/** Finds a folder in memory for files that must outlast the process, but not a boot. */

import { constants, fstatSync, mkdirSync, openSync, rmSync } from 'node:fs';
import { hasLinuxProc } from '../../../proto/runtime/linux.ts';

/**
 * Creates a folder in `parent`, which all users may write to, or opens the folder of the previous process.
 * Returns null if that fails, or if another user could have prepared the folder. The folder is removed when
 * the process exits with code 0.
 */
export function openSharedMemoryFolder(name: string, parent = '/dev/shm'): string | null {
  if (!hasLinuxProc) return null;
  const path = `${parent}/${name}`;
  try {
    mkdirSync(path, { recursive: true, mode: 0o700 });
    const fd = openSync(path, constants.O_DIRECTORY | constants.O_NOFOLLOW);
    const { uid, mode } = fstatSync(fd);
    if (uid !== process.geteuid?.() || (mode & 0o077) !== 0) return null;
    process.once('exit', (code) => {
      if (code === 0 && fstatSync(fd).nlink > 0) rmSync(path, { recursive: true, force: true });
    });
    // systemd-logind deletes the folder when its user logs out, and anybody could then take its name.
    return `/proc/self/fd/${fd}`;
  } catch {
    return null;
  }
}
