/** Puts the files of a backup on a new host, and can take that back if the configuration turns out not to work there. */
import { chmod, chown, mkdir, readFile, rename, rm, rmdir, stat } from 'node:fs/promises';
import { basename, dirname, join, relative } from 'node:path';
import { writeFileAtomically } from '../../../proto/store/atomic-file.ts';
import type { Backup, SavedFile } from '../../../proto/store/backup-file.ts';
import { writeError } from '../../../proto/store/disk-errors.ts';
import { withoutHostSettings } from '../../config/host-settings.ts';
import { isConfigName } from '../../config/sources/files.ts';
import type { AgentFlags } from '../../config/sources/flags.ts';
import { thisHost } from '../../config/sources/host-addresses.ts';
import { enrollmentFileName } from '../../enrollment/files.ts';
import { RealDisk } from '../../host/disk.ts';
import { isInside } from '../enrollment/host-files.ts';
import { Accounts } from './accounts.ts';

export class RestoredFiles {
  /** The paths of the files that were written. */
  readonly written: string[] = [];
  /** Sentences about each file that is not as on the old server. */
  readonly notes: string[] = [];
  readonly #undoSteps: Array<() => Promise<void>> = [];
  readonly #accounts = new Accounts();

  /**
   * Writes the files of the old configuration directory to `configDir`, and all other files to their old paths. With `keepsConfig`, the
   * files that this host has in `configDir` are used instead, and only `enrollment.yaml` is written. Rejects with CANNOT_WRITE.
   */
  async write(backup: Backup, configDir: string, flags: AgentFlags, keepsConfig: boolean): Promise<void> {
    const byPath = new Map(backup.files.map((file) => [file.path, file]));
    const targetOf = (path: string) =>
      isInside(path, backup.configDir) ? join(configDir, relative(backup.configDir, path)) : path;
    const makeFolder = async (target: string, saved: SavedFile | undefined): Promise<void> => {
      const exists = (await stat(target).catch(() => null)) !== null;
      // The package has made the configuration directory readable for everybody. On the old server, the mode of that directory may have
      // been all that protected the passwords in its files.
      if (exists && (keepsConfig || saved === undefined || !isInside(target, configDir))) return;
      const parent = saved && dirname(saved.path);
      await makeFolder(
        dirname(target),
        parent && targetOf(parent) === dirname(target) ? byPath.get(parent) : undefined,
      );
      if (exists) return this.#changeAccess(target, saved);
      await mkdir(target, { mode: 0o700 });
      this.#undoSteps.push(() => rmdir(target));
      await this.#setAccess(target, saved);
    };
    for (const file of backup.files) {
      const isEnrollment = file.path === join(backup.configDir, enrollmentFileName);
      if (file.content === null || (keepsConfig && !isEnrollment)) continue;
      const target = targetOf(file.path);
      const isConfig = dirname(file.path) === backup.configDir && isConfigName(basename(file.path));
      const content = isConfig ? this.#adapted(backup, file.content, target, flags) : file.content;
      try {
        await makeFolder(dirname(target), byPath.get(dirname(file.path)));
        const belongsToRollcall =
          isInside(file.path, backup.configDir) || backup.serviceFiles.includes(file.path);
        await this.#writeFile(target, { ...file, content }, belongsToRollcall);
      } catch (error) {
        throw writeError(target, error);
      }
    }
  }

  /** Removes what `write` has created, and puts back the files that it has replaced. */
  async undo(): Promise<void> {
    for (const step of this.#undoSteps.splice(0).reverse()) await step();
  }

  #adapted(backup: Backup, content: Uint8Array, path: string, flags: AgentFlags): Uint8Array {
    const moved = Buffer.from(content)
      .toString()
      .replaceAll(`${backup.configDir}/`, () => `${dirname(path)}/`);
    const { text, removed } = withoutHostSettings({ path, text: moved }, flags, thisHost());
    // `enrollment.yaml` always has the name and the data directory, and the restore writes the new ones into it.
    const named = removed.filter((line) => basename(path) !== enrollmentFileName || /^\w+_addr:/.test(line));
    if (named.length > 0)
      this.notes.push(`Settings of the old server were removed from ${path}: ${named.join(', ')}.`);
    return Buffer.from(text);
  }

  async #writeFile(
    path: string,
    file: SavedFile & { content: Uint8Array },
    mayReplace: boolean,
  ): Promise<void> {
    const exists = (await stat(path).catch(() => null)) !== null;
    // An interrupted restore may have written the file, but not set its mode.
    if (exists && (await readFile(path)).equals(file.content))
      return mayReplace ? this.#changeAccess(path, file) : undefined;
    // Another program of this host may use the file too, such as a list of CA certificates.
    if (exists && !mayReplace) {
      this.notes.push(`${path} differs from the backup, and was left as it is.`);
      return;
    }
    if (exists) {
      const aside = await unusedName(path);
      await rename(path, aside);
      this.#undoSteps.push(() => rename(aside, path));
      this.notes.push(`${path} was replaced. The file of this host is now ${aside}.`);
    }
    await writeFileAtomically(new RealDisk(), path, file.content, { mode: 0o600 });
    this.#undoSteps.push(() => rm(path));
    await this.#setAccess(path, file);
    this.written.push(path);
  }

  /** Like `#setAccess`, for a file or folder that this host already had. */
  async #changeAccess(path: string, saved: SavedFile | undefined): Promise<void> {
    const { mode, uid, gid } = await stat(path);
    const isRoot = process.geteuid?.() === 0;
    // Only root and the owner may change a mode.
    if (!isRoot && uid !== process.geteuid?.()) {
      const note = `${path} keeps its owner and mode, which may differ from those on the old server: check who may read it.`;
      if (!this.notes.includes(note)) this.notes.push(note);
      return;
    }
    this.#undoSteps.push(async () => {
      if (isRoot) await chown(path, uid, gid);
      await chmod(path, mode);
    });
    await this.#setAccess(path, saved);
  }

  /** Gives a new file or folder the mode and, as root, the owner that it had on the old server. */
  async #setAccess(path: string, saved: SavedFile | undefined): Promise<void> {
    if (saved !== undefined && process.geteuid?.() === 0) {
      const [uid, gid] = [
        this.#accounts.idOf('passwd', saved.user),
        this.#accounts.idOf('group', saved.group),
      ];
      // With root in place of a missing account, nobody can read a secret who could not read it on the old server.
      await chown(path, uid ?? 0, gid ?? 0);
      const owner = [saved.user, saved.group].map((name) => name || '(an id without a name)').join(':');
      const note = `${path} belonged to ${owner}, but this host lacks that user or group, so root takes its place. If the agent cannot read it, change its owner with chown.`;
      if ((uid === undefined || gid === undefined) && !this.notes.includes(note)) this.notes.push(note);
    }
    await chmod(path, saved?.mode ?? 0o755);
  }
}

/** Returns `PATH.orig`, or `PATH.2.orig` and so on if that exists. The agent reads no files with such names. */
async function unusedName(path: string): Promise<string> {
  for (let number = 1; ; number++) {
    const name = `${path}${number === 1 ? '' : `.${number}`}.orig`;
    if ((await stat(name).catch(() => null)) === null) return name;
  }
}
