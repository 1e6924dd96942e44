/** Finds and reads configuration files. */

import { isUtf8 } from 'node:buffer';
import { existsSync } from 'node:fs';
import { readdir, readFile, readlink, stat } from 'node:fs/promises';
import { userInfo } from 'node:os';
import { extname, join } from 'node:path';
import { messageOf } from '../../../proto/errors.ts';
import { quoted } from '../../../proto/text/shell-word.ts';
import { Problems } from '../problems.ts';
import { placeOfSource } from './source-tree.ts';

export const configExtensions = ['.yaml', '.yml', '.json', '.hcl'];
/** Maximum size of a configuration file. A larger file is refused without being read. */
const fileBytesMax = 16 * 1024 * 1024;
/** Maximum number of attempts to read a folder that changes while it is read. */
const readsMax = 5;
const tooLarge = `is larger than ${fileBytesMax / 1024 / 1024} MiB`;
/** What messages call standard input, in place of a path. */
export const standardInput = 'standard input';

export interface ConfigFile {
  readonly path: string;
  readonly text: string;
  /**
   * True if the file was found in a folder instead of being named directly. It may then belong to another
   * program.
   */
  readonly isInFolder: boolean;
}

/**
 * Reads a file that the configuration refers to, such as a key. `rollcall validate` uses its own
 * implementation, which handles systemd credentials.
 */
export type ReadText = (path: string) => Promise<string>;

export const readText: ReadText = (path) => readFile(path, 'utf8');

export function isConfigName(name: string): boolean {
  return configExtensions.includes(extname(name));
}

/**
 * Reads configuration files and folders. In a folder, every `.yaml`, `.yml`, `.json` and `.hcl` file is read,
 * ordered by name. Subfolders are skipped. Names that start with a dot are skipped too, because editors use
 * them for temporary files and Kubernetes for the data behind ConfigMap symlinks. An unreadable file is
 * reported as an error.
 */
export async function readConfigFiles(paths: readonly string[], problems: Problems): Promise<ConfigFile[]> {
  const files: ConfigFile[] = [];
  for (const path of paths) {
    // Only folders are re-read after a change. A single file may be a pipe, which can be read only once.
    files.push(...(await ((await isFolder(path)) ? readFolder : readPath)(path, problems)));
  }
  return files;
}

/** Reads standard input to its end, as one file. Reports an error and returns no file if that fails. */
export async function readStandardInput(problems: Problems): Promise<ConfigFile[]> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of process.stdin as AsyncIterable<Buffer>) {
    size += chunk.length;
    if (size > fileBytesMax) break;
    chunks.push(chunk);
  }
  const bytes = Buffer.concat(chunks);
  if (size <= fileBytesMax && isUtf8(bytes))
    return [{ path: standardInput, text: new TextDecoder().decode(bytes), isInFolder: false }];
  problems.error(placeOfSource(standardInput), [], size > fileBytesMax ? tooLarge : 'is not UTF-8 text');
  return [];
}

/**
 * Reads the configuration files of a folder. If the folder changes during the read, it is read again, so that
 * old and new files are not mixed.
 */
async function readFolder(path: string, problems: Problems): Promise<ConfigFile[]> {
  let signature = await signatureOf([path]);
  for (let reads = 1; ; reads++) {
    const found = new Problems();
    const files = await readPath(path, found);
    const after = await signatureOf([path]);
    if (after === signature || reads === readsMax) {
      problems.addAll(found);
      return files;
    }
    signature = after;
  }
}

async function readPath(path: string, problems: Problems): Promise<ConfigFile[]> {
  const files: ConfigFile[] = [];
  for (const file of await filesOf(path, problems)) {
    const text = await readConfigText(file, problems);
    if (text !== undefined) files.push({ path: file, text, isInFolder: file !== path });
  }
  return files;
}

/**
 * Returns a fingerprint of the configuration files in `paths`, which changes when a file is added, removed or
 * written.
 */
export async function signatureOf(paths: readonly string[]): Promise<string> {
  const parts: string[] = [];
  for (const path of paths) {
    for (const file of await filesOf(path, new Problems())) {
      const signature = await stat(file).then(
        ({ ino, size, mtimeMs }) => `${ino} ${size} ${mtimeMs}`,
        (error: unknown) => reason(error),
      );
      parts.push(`${file} ${signature}`);
    }
  }
  return parts.join('\n');
}

async function filesOf(path: string, problems: Problems): Promise<string[]> {
  try {
    if (!(await stat(path)).isDirectory()) return [path];
    const found: string[] = [];
    for (const name of (await readdir(path)).filter((name) => !name.startsWith('.')).sort()) {
      const file = join(path, name);
      if (isConfigName(name) && !(await isFolder(file))) found.push(file);
    }
    if (found.length === 0) {
      problems.warning(placeOfSource(path), [], `the folder holds no ${configExtensions.join(', ')} file`);
    }
    return found;
  } catch (error) {
    problems.error(placeOfSource(path), [], `cannot be read: ${reason(error)}`);
    return [];
  }
}

/** Whether `path` is a folder. A broken link counts as a file, so that reading it reports the error. */
export function isFolder(path: string): Promise<boolean> {
  return stat(path).then(
    (facts) => facts.isDirectory(),
    () => false,
  );
}

async function readConfigText(path: string, problems: Problems): Promise<string | undefined> {
  try {
    if ((await stat(path)).size > fileBytesMax) {
      problems.error(placeOfSource(path), [], tooLarge);
      return undefined;
    }
    const bytes = await readFile(path);
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes);
  } catch (error) {
    const undecodable = error instanceof TypeError;
    const target = undecodable ? '' : await readlink(path).catch(() => '');
    const why = target === '' ? reason(error) : `it is a link to ${target}: ${reason(error)}`;
    problems.error(placeOfSource(path), [], undecodable ? 'is not UTF-8 text' : `cannot be read: ${why}`);
    return undefined;
  }
}

const reasons: Readonly<Record<string, string>> = {
  ENOENT: 'there is no such file or folder',
  EACCES:
    'permission denied: let the user who runs rollcall read it (chown, chmod). The systemd service runs as the user rollcall',
  EISDIR: 'it is a folder',
  ENOTDIR: 'part of the path is not a folder',
};

function reason(error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException;
  return reasons[code ?? ''] ?? message;
}

/** Says why the file of a secret or key cannot be read. For a missing right, it gives the command that helps. */
export function unreadableText(error: unknown, path: string): string {
  const { code } = error as NodeJS.ErrnoException;
  if (code !== undefined && path.startsWith('/run/credentials/') && !existsSync(path))
    return 'the service has no such credential. If you have just added it, run `sudo systemctl daemon-reload`, and restart the agent';
  if (code !== 'EACCES') return messageOf(error);
  const user = userName();
  const group = user === 'rollcall' ? user : process.getgid?.();
  const command = (file: string) => `\`sudo chgrp ${group} ${file} && sudo chmod g+r ${file}\``;
  const runs =
    user === 'rollcall'
      ? 'The agent runs as that user, also if you use sudo. To allow it'
      : 'If the agent runs as that user';
  return existsSync(path)
    ? `permission denied for the user ${user}. ${runs}, run ${command(quoted(path))}`
    : `the user ${user} may not open its folder. ${runs}, move the file to /etc or another open folder, write the new path here, and run ${command('FILE')}`;
}

function userName(): string {
  try {
    return userInfo().username;
  } catch {
    // A container may run with a user id that has no name.
    return String(process.getuid?.());
  }
}
