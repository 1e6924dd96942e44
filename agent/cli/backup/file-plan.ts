/**
 * Decides what a restore on a new host does with each file of a backup, and writes nothing. The question to
 * the operator and the writes use the same plan, so that the restore touches no path that the question has
 * not considered.
 */
import type { Stats } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { basename, dirname, join, relative } from 'node:path';
import type { Backup, SavedFile } from '../../../proto/runtime/store/backup-file.ts';
import { writeError } from '../../../proto/runtime/store/disk-errors.ts';
import { enrollmentFileName } from '../../config/enrollment-paths.ts';
import { withoutHostSettings } from '../../config/host-settings.ts';
import { isConfigName } from '../../config/sources/files.ts';
import type { AgentFlags } from '../../config/sources/flags.ts';
import { thisHost } from '../../config/sources/host-addresses.ts';
import { isInside } from '../enrollment/host-files.ts';
import { Accounts } from './accounts.ts';

export type FileAccess = Pick<SavedFile, 'mode' | 'user' | 'group'>;

export interface FileChange {
  /** The absolute path on this host. */
  readonly path: string;
  readonly action: 'create' | 'replace' | 'set owner and mode of';
  /** Null for a folder. */
  readonly content: Uint8Array | null;
  /** Undefined for a folder that is not in the backup. */
  readonly access: FileAccess | undefined;
}

export interface FilePlanRequest {
  readonly backup: Pick<Backup, 'configDir' | 'files' | 'serviceFiles'>;
  /** The configuration directory of this host. */
  readonly configDir: string;
  readonly flags: AgentFlags;
  /** Whether this host keeps its own files, and only `enrollment.yaml` is restored. */
  readonly keepsConfig: boolean;
}

/**
 * Returns where an absolute path of the old server is on this host, which may have another configuration
 * directory.
 */
export function restoredPath(path: string, oldConfigDir: string, configDir: string): string {
  return isInside(path, oldConfigDir) ? join(configDir, relative(oldConfigDir, path)) : path;
}

export class FilePlan {
  /** The changes by path. Each folder comes before its content. */
  readonly changes = new Map<string, FileChange>();
  /** Sentences about each file that will not be as on the old server. */
  readonly notes: string[] = [];
  readonly #request: FilePlanRequest;
  readonly #saved: ReadonlyMap<string, SavedFile>;
  readonly #accounts = new Accounts();

  private constructor(request: FilePlanRequest) {
    this.#request = request;
    this.#saved = new Map(request.backup.files.map((file) => [file.path, file]));
  }

  /**
   * Places the files of the old configuration directory in the new one, and all others at their old paths.
   * Rejects with CANNOT_WRITE.
   */
  static async of(request: FilePlanRequest): Promise<FilePlan> {
    const plan = new FilePlan(request);
    for (const file of plan.#saved.values()) {
      const isEnrollment = file.path === join(request.backup.configDir, enrollmentFileName);
      if (file.content === null || (request.keepsConfig && !isEnrollment)) continue;
      await plan.#addFile(file, file.content).catch((error: unknown) => {
        throw writeError(plan.#targetOf(file.path), error);
      });
    }
    return plan;
  }

  async #addFile(file: SavedFile, savedContent: Uint8Array): Promise<void> {
    const { backup } = this.#request;
    const path = this.#targetOf(file.path);
    const isConfig = dirname(file.path) === backup.configDir && isConfigName(basename(file.path));
    const content = isConfig ? this.#adapted(savedContent, path) : savedContent;
    const add = (action: FileChange['action']) => {
      this.changes.set(path, { path, action, content, access: file });
    };
    await this.#addFolder(dirname(path), this.#saved.get(dirname(file.path)));
    const found = await stat(path).catch(() => null);
    if (found === null) return add('create');
    if (!found.isFile()) throw new Error('it is not a regular file on this host');
    const isSame = found.size === content.length && (await readFile(path)).equals(content);
    // Another program of this host may use the file too, such as a list of CA certificates.
    if (!isInside(file.path, backup.configDir) && !backup.serviceFiles.includes(file.path)) {
      if (!isSame) this.notes.push(`${path} differs from the backup, and was left as it is.`);
    } else if (!isSame) add('replace');
    // An interrupted restore may have written the file, but not set its mode.
    else if (!this.#hasAccess(found, file)) add('set owner and mode of');
  }

  async #addFolder(path: string, saved: SavedFile | undefined): Promise<void> {
    if (this.changes.has(path)) return;
    const { configDir, keepsConfig } = this.#request;
    const found = await stat(path).catch(() => null);
    // The package has made the configuration directory readable for everybody. On the old server, the mode of
    // that directory may have been all that protected the passwords in its files.
    if (found !== null && (keepsConfig || saved === undefined || !isInside(path, configDir))) return;
    const parent = saved && dirname(saved.path);
    const hasSameParent = parent !== undefined && this.#targetOf(parent) === dirname(path);
    await this.#addFolder(dirname(path), hasSameParent ? this.#saved.get(parent) : undefined);
    if (found !== null && this.#hasAccess(found, saved!)) return;
    const action = found === null ? 'create' : 'set owner and mode of';
    this.changes.set(path, { path, action, content: null, access: saved });
  }

  #targetOf(path: string): string {
    return restoredPath(path, this.#request.backup.configDir, this.#request.configDir);
  }

  #hasAccess(found: Stats, { mode, user, group }: FileAccess): boolean {
    return (
      (found.mode & 0o777) === mode &&
      found.uid === this.#accounts.idOf('passwd', user) &&
      found.gid === this.#accounts.idOf('group', group)
    );
  }

  #adapted(content: Uint8Array, path: string): Uint8Array {
    const { backup, flags } = this.#request;
    const moved = Buffer.from(content)
      .toString()
      .replaceAll(`${backup.configDir}/`, () => `${dirname(path)}/`);
    const { text, removed } = withoutHostSettings({ path, text: moved }, flags, thisHost());
    // `enrollment.yaml` always has the name and the data directory, and the restore writes the new ones into
    // it.
    const named = removed.filter((line) => basename(path) !== enrollmentFileName || /^\w+_addr:/.test(line));
    if (named.length > 0)
      this.notes.push(`Settings of the old server were removed from ${path}: ${named.join(', ')}.`);
    return Buffer.from(text);
  }
}
