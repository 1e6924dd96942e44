/**
 * Makes sure that only one process uses a data folder. Node has no `flock`, so the lock is a Unix socket with the name of the
 * folder: the kernel gives it to one process. On Linux the socket is in the abstract namespace, and the kernel frees it when its
 * process ends for any reason. On other systems it is a file, which is removed when no process answers any more.
 *
 * Processes in another container are not visible here, so containers must not share a data folder.
 */
import { once } from 'node:events';
import { rm, stat } from 'node:fs/promises';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { text } from 'node:stream/consumers';
import { ExpectedError } from '../../proto/errors.ts';
import type { FolderLock } from '../../proto/store/data-dir.ts';
import { writeError } from '../../proto/store/disk-errors.ts';

/** More than two attempts are needed only when several processes start and end at the same moment. */
const attemptsMax = 10;
/** A stopped process does not answer. */
const answerTimeoutMs = 1_000;

export const folderLock: FolderLock = { acquire };

async function acquire(folder: string): Promise<() => Promise<void>> {
  const path = await socketPath(folder);
  for (let attempt = 1; ; attempt++) {
    // Other processes that want the folder get the id of this one.
    // Every local user can connect, so the connection is closed without waiting for the other side.
    const server = createServer((connection) =>
      connection.on('error', () => {}).end(`${process.pid}`, () => connection.destroy()),
    );
    try {
      server.listen({ path });
      await once(server, 'listening');
      server.unref();
      return async () => void server.close();
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE')
        throw writeError(`data_dir ${folder}`, error);
      const pid = await ownerOf(path);
      if (pid !== null || attempt === attemptsMax) throw inUse(folder, pid);
      if (!path.startsWith('\0')) await rm(path, { force: true });
    }
  }
}

/** Device and inode, because a folder may have several paths. */
export async function socketPath(folder: string): Promise<string> {
  const { dev, ino } = await stat(folder).catch((error: unknown) => {
    throw writeError(`data_dir ${folder}`, error);
  });
  const name = `rollcall-data:${dev}:${ino}`;
  return process.platform === 'linux' ? `\0${name}` : `${tmpdir()}/${name}`;
}

/** As `ownerOf`, without taking the lock. Null if the folder does not exist. */
export function lockOwner(folder: string): Promise<number | null> {
  return socketPath(folder).then(ownerOf, () => null);
}

/** The process id of the owner, 0 when it does not answer, or null when it has ended. */
async function ownerOf(path: string): Promise<number | null> {
  const socket = connect({ path });
  socket.setTimeout(answerTimeoutMs, () => socket.destroy(new Error('timeout')));
  try {
    return Number(await text(socket));
  } catch (error) {
    return ['ECONNREFUSED', 'ENOENT'].includes((error as NodeJS.ErrnoException).code ?? '') ? null : 0;
  }
}

function inUse(folder: string, pid: number | null): ExpectedError {
  const owner = pid ? `process ${pid}` : 'another process';
  const message = `${folder} is in use by ${owner}: stop it first, or choose another data_dir`;
  return new ExpectedError('DISK_IN_USE', message, { data: { pid: pid || null } });
}
