/**
 * Makes an existing data directory private, because it contains keys, tokens and the passwords in checks
 * distributed with `rollcall apply`. `RealDisk` creates new files and folders with the right modes, but the
 * directory may come from `mkdir`, a backup or `chmod -R`.
 */
import { constants, type Stats } from 'node:fs';
import { lstat, open, readdir, realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { enrollmentFolder } from '../../../proto/enrollment/folder.ts';
import { messageOf } from '../../../proto/errors.ts';
import { subfolders } from '../../../proto/runtime/store/data-dir.ts';

const ownFolders: readonly string[] = [...subfolders, enrollmentFolder];

/**
 * Sets the mode of folders to 0700 and of files to 0600. Call it only for a directory that is known to be a
 * data directory.
 * The directory is also the home directory of scripts. Folders that rollcall did not create are therefore not
 * entered, and a program directly in the directory stays executable for its owner. Symbolic links in the
 * directory are not followed. It never rejects, but returns a warning if a mode could not be changed, and
 * null otherwise.
 */
export async function makeDataDirPrivate(dataDir: string): Promise<string | null> {
  let warning: string | null = null;
  const attempt = (path: string, work: () => Promise<void>) =>
    work().catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return;
      warning ??= `cannot make ${path} private (${error.code ?? messageOf(error)}): give it to the user of the agent with chown, so that other users cannot read it`;
    });
  const visitFolder = async (folder: string, isTop: boolean): Promise<void> => {
    for (const name of await readdir(folder)) {
      // `lost+found` belongs to root. It exists if the data directory is a file system of its own.
      if (name === 'lost+found') continue;
      const path = join(folder, name);
      await attempt(path, async () => {
        const stats = await lstat(path);
        const mayBeProgram = isTop && !name.includes('.json');
        if (stats.isFile()) await setMode(path, stats, mayBeProgram ? 0o600 | (stats.mode & 0o100) : 0o600);
        if (!stats.isDirectory()) return;
        await attempt(path, () => setMode(path, stats, 0o700));
        if (!isTop || ownFolders.includes(name)) await visitFolder(path, false);
      });
    }
  };
  await attempt(dataDir, async () => {
    // Resolve the path first, because the configured data directory may itself be a symbolic link.
    const top = await realpath(dataDir);
    const stats = await lstat(top);
    if (!isGivenToGroup(stats)) await attempt(dataDir, () => setMode(top, stats, 0o700));
    await visitFolder(top, true);
  });
  return warning;
}

/** Whether another user owns the folder and lets only a group of the agent in, as with a container's volume. */
function isGivenToGroup({ uid, gid, mode }: Stats): boolean {
  const isMember = process.getgroups?.().includes(gid) === true;
  return uid !== process.getuid?.() && isMember && (mode & 0o777) === 0o770;
}

/**
 * Changes the mode of a file or folder. Unlike `chmod`, it fails if the file was replaced by a symbolic link
 * after `lstat`.
 */
async function setMode(path: string, stats: Stats, mode: number): Promise<void> {
  if ((stats.mode & 0o777) === mode) return;
  await using file = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  await file.chmod(mode);
}
