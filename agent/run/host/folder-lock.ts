/**
 * Makes sure that only one process uses a data folder. Node has no `flock`, so the lock is a Unix socket that
 * is named after the folder, on which only one process can listen. On Linux the socket is in the abstract
 * namespace, so the kernel frees it when the process ends for any reason. On other systems it is a file,
 * which is removed if no process answers on it.
 * Processes in another container do not see the lock, so containers must not share a data folder.
 */
import { once } from 'node:events';
import { rm, stat } from 'node:fs/promises';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { text } from 'node:stream/consumers';
import { ExpectedError } from '../../../proto/errors.ts';
import type { FolderLock } from '../../../proto/runtime/store/data-dir.ts';
import { writeError } from '../../../proto/runtime/store/disk-errors.ts';

/**
 * Maximum number of attempts to take the lock. More than two are only needed when several processes start and
 * end at the same moment.
 */
const attemptsMax = 10;
/** How long to wait for the lock's owner to send its process id. A suspended process never answers. */
const answerTimeoutMs = 1_000;

export const folderLock: FolderLock = { acquire };

async function acquire(folder: string): Promise<() => Promise<void>> {
  const path = await socketPath(folder);
  for (let attempt = 1; ; attempt++) {
    // Answer each connection with this process's id, so that a process that wants the folder can name the
    // owner. Any local user can connect, so close the connection without waiting for the other side.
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

/**
 * Returns the path of a folder's lock socket. It is derived from the device and inode, because one folder can
 * have several paths.
 */
export async function socketPath(folder: string): Promise<string> {
  const { dev, ino } = await stat(folder).catch((error: unknown) => {
    throw writeError(`data_dir ${folder}`, error);
  });
  const name = `rollcall-data:${dev}:${ino}`;
  return process.platform === 'linux' ? `\0${name}` : `${tmpdir()}/${name}`;
}

/**
 * Returns the id of the process that has locked the folder, without taking the lock: 0 if the owner does not
 * answer, and null if there is no owner or no such folder.
 */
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
