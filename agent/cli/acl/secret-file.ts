/**
 * `--secret-file` of `rollcall acl token create`: keeps a new secret out of the terminal and the shell's
 * history.
 */
import { chmod, type FileHandle, mkdir, open, rm } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { messageOf } from '../../../proto/errors.ts';
import type { Token } from '../../api/http/consul/acl-schemas.ts';
import { Exit, exitFailed } from '../terminal.ts';

/**
 * Calls `create` and writes the secret of its token to a new file with mode 0600. The file is opened first,
 * so that no token is created whose secret cannot be saved. Rejects with `Exit` if the file exists or cannot
 * be created.
 */
export async function createWithSecretFile(path: string, create: () => Promise<Token>): Promise<Token> {
  await using file = await openNew(path).catch((error: NodeJS.ErrnoException) => {
    const reason =
      error.code === 'EEXIST'
        ? `${path} exists: delete it first if it is no longer needed`
        : messageOf(error);
    throw new Exit(exitFailed, `--secret-file: ${reason}${error.code === 'EACCES' ? ': use sudo' : ''}`);
  });
  try {
    const token = await create();
    await save(file, token);
    return token;
  } catch (error) {
    await rm(path, { force: true });
    throw error;
  }
}

async function save(file: FileHandle, { AccessorID, SecretID }: Token): Promise<void> {
  try {
    await file.writeFile(`${SecretID}\n`);
    await file.sync();
  } catch (error) {
    const advice = `The token ${AccessorID} was created, but its secret is not saved: delete that token, and repeat the command`;
    throw new Exit(exitFailed, `--secret-file: ${messageOf(error)}. ${advice}`);
  }
}

async function openNew(path: string): Promise<FileHandle> {
  const folder = dirname(resolve(path));
  const firstCreated = await mkdir(folder, { recursive: true });
  // Whatever the umask is, other users must be able to enter new folders: a subscriber's script is next to
  // its token.
  for (let each = folder; firstCreated !== undefined && each.startsWith(firstCreated); each = dirname(each))
    await chmod(each, 0o755);
  return open(path, 'wx', 0o600);
}
