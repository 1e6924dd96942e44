/** Opens the data directory of a stopped server, for the commands that repair it. */
import { stat } from 'node:fs/promises';
import { messageOf } from '../../proto/errors.ts';
import { RealDisk } from '../../proto/runtime/disk/disk.ts';
import { hostClock } from '../../proto/runtime/host-clock.ts';
import { hostRandom } from '../../proto/runtime/host-random.ts';
import { DataFolder } from '../../proto/runtime/store/data-dir.ts';
import { folderLock } from '../run/host/folder-lock.ts';
import { Exit, exitFailed, exitUsage } from './terminal.ts';

/**
 * Opens and locks the data directory, which the caller must release. Throws `Exit` if the path is not a data
 * directory, is in use, or belongs to another user.
 */
export async function openStoppedServer(dataDir: string): Promise<DataFolder> {
  const { uid } = await stat(`${dataDir}/meta.json`).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT' && error.code !== 'ENOTDIR') throw new Exit(exitFailed, messageOf(error));
    throw new Exit(exitUsage, `${dataDir} is not a data directory: it has no meta.json`);
  });
  if (uid !== (process.getuid?.() ?? uid)) {
    throw new Exit(
      exitUsage,
      `${dataDir} belongs to another user, who could not read the files that this command writes: run it with \`sudo -u '#${uid}'\``,
    );
  }
  const ports = { disk: new RealDisk(), random: hostRandom(), clock: hostClock(), lock: folderLock };
  return DataFolder.open(dataDir, ports).catch((error: unknown) => {
    throw new Exit(exitFailed, messageOf(error));
  });
}
