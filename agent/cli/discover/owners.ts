/** Tells the programs and files of the system from those that any user of the host can start or change. */
import { lstat, realpath } from 'node:fs/promises';
import { dirname } from 'node:path';
import { isSystemUser } from '../../../proto/runtime/linux.ts';

/** Returns the file and each folder above it. Links are not followed, and a missing file is undefined. */
async function upwards(path: string) {
  const paths = [path];
  for (let at = path; at !== dirname(at); at = dirname(at)) paths.push(dirname(at));
  return Promise.all(paths.map(async (at) => ({ at, stats: await lstat(at).catch(() => undefined) })));
}

/** Throws unless only root can change or replace the file or folder at this absolute path. */
export async function requireOnlyRoot(path: string): Promise<void> {
  for (const { at, stats } of [...(await upwards(path)), ...(await upwards(await realpath(path)))])
    if (stats?.uid !== 0 || (!stats.isSymbolicLink() && (stats.mode & 0o022) !== 0))
      throw new Error(`root does not use ${path}, because another user can change ${at}`);
}

/** Whether the file and its folders belong to the user `uid` or to the system. */
export async function isOfUserOrSystem(path: string, uid: number): Promise<boolean> {
  return (await upwards(path)).every(({ stats }) => stats && (stats.uid === uid || isSystemUser(stats.uid)));
}
