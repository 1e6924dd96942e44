/**
 * Finds the writes of a restore that can reach beyond rollcall's own folders, and asks the operator about
 * them.
 *
 * A restore runs as root, and somebody else may have changed the backup. So the own folders come only from
 * the command line and its defaults. What the backup calls its data directory or a file of the service gives
 * no permission.
 */
import { lstat, readlink } from 'node:fs/promises';
import { dirname } from 'node:path';
import { isInside } from '../enrollment/host-files.ts';
import { Exit, exitFailed, exitUsage, type Io, stripControlChars } from '../terminal.ts';
import { Accounts } from './accounts.ts';
import { canAsk, isConfirmed } from './confirm.ts';
import type { FileAccess, FileChange, FilePlan } from './file-plan.ts';

/** The user and the group of the systemd service. */
const serviceAccount = 'rollcall';

export interface RestoreFolders {
  /** `--config` or its default. */
  readonly configDir: string;
  /** `--data-dir` or its default. */
  readonly ownDataDir: string;
  /** The data directory that the restore will fill, which may come from the backup. */
  readonly dataDir: string;
}

/** Returns one line for each write that needs the operator's permission. */
export async function outsideWrites(plan: FilePlan, folders: RestoreFolders): Promise<string[]> {
  const { configDir, dataDir, ownDataDir } = folders;
  const lines = dataDir === ownDataDir ? [] : [`use ${dataDir} as the data directory (see --data-dir)`];
  const accounts = new Accounts();
  for (const change of plan.changes.values()) {
    const { path, content, access } = change;
    const isFolder = content === null;
    // The configuration directory and its missing parents may only become folders.
    const isOwn = isInside(configDir, path) ? isFolder : isInside(path, configDir);
    const link = await firstLink(path, isOwn ? configDir : '/');
    if (link !== null) lines.push(`${describe(change)}, where ${link} is a link to ${await readlink(link)}`);
    else if (!isOwn) lines.push(describe(change));
    // Such a user could put a link into the folder while root is writing there.
    else if (isFolder && access !== undefined && letsOthersWrite(access, accounts))
      lines.push(`${describe(change)}, which lets another user write there`);
  }
  return lines.map(stripControlChars);
}

/** Returns a paragraph with the lines of `outsideWrites`, or '' if there are none. */
export function outsideWritesText(lines: readonly string[]): string {
  if (lines.length === 0) return '';
  return `These changes can reach outside of rollcall's own folders, and need your permission:\n\n${lines.map((line) => `  ${line}\n`).join('')}\n`;
}

/**
 * Lists the writes and asks. Throws `Exit` if the operator says no or cannot be asked. Does nothing for an
 * empty list.
 */
export async function confirmOutsideWrites(lines: readonly string[], format: string, io: Io): Promise<void> {
  if (lines.length === 0) return;
  if (!canAsk(format, io)) {
    await io.printError(outsideWritesText(lines));
    throw new Exit(exitUsage, 'nothing was changed: if you expect these changes, add --allow-outside-writes');
  }
  await io.print(outsideWritesText(lines));
  if (!(await isConfirmed('Make these changes?'))) throw new Exit(exitFailed, 'nothing was changed');
}

function describe({ action, path, content, access }: FileChange): string {
  const details =
    access && ` (${access.user || 'root'}:${access.group || 'root'}, mode ${access.mode.toString(8)})`;
  return `${action} ${path}${content === null ? '/' : ''}${details ?? ''}`;
}

/**
 * Returns the first symbolic link on the way from `folder` down to `path`, or null. `folder` itself may be a
 * link.
 */
async function firstLink(path: string, folder: string): Promise<string | null> {
  if (isInside(folder, path)) return null;
  const isLink = (await lstat(path).catch(() => null))?.isSymbolicLink();
  return (await firstLink(dirname(path), folder)) ?? (isLink ? path : null);
}

/**
 * Whether anybody but root, the user of this command and the service could write to a folder with this owner
 * and mode.
 */
function letsOthersWrite({ mode, user, group }: FileAccess, accounts: Accounts): boolean {
  if ((mode & 0o002) !== 0) return true;
  // Only root restores owners, and root takes the place of an account that this host lacks.
  if (process.geteuid?.() !== 0) return false;
  const isOther = (database: 'passwd' | 'group', name: string) =>
    name !== serviceAccount && (accounts.idOf(database, name) ?? 0) !== 0;
  return isOther('passwd', user) || ((mode & 0o020) !== 0 && isOther('group', group));
}
