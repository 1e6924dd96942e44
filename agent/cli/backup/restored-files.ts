/**
 * Puts the files of a backup on a new host, and can take that back if the configuration turns out not to work
 * there.
 */
import { chmod, chown, mkdir, rename, rm, rmdir, stat } from 'node:fs/promises';
import { RealDisk } from '../../../proto/runtime/disk/disk.ts';
import { writeFileAtomically } from '../../../proto/runtime/store/atomic-file.ts';
import { writeError } from '../../../proto/runtime/store/disk-errors.ts';
import { Accounts } from './accounts.ts';
import type { FileAccess, FileChange, FilePlan } from './file-plan.ts';

export class RestoredFiles {
  /** The paths of the files that were written. */
  readonly written: string[] = [];
  /** Sentences about each file that is not as on the old server. */
  readonly notes: string[] = [];
  readonly #undoSteps: Array<() => Promise<void>> = [];
  readonly #accounts = new Accounts();

  /** Makes the changes of the plan. Rejects with CANNOT_WRITE. */
  async write(plan: FilePlan): Promise<void> {
    this.notes.push(...plan.notes);
    for (const change of plan.changes.values()) {
      await this.#apply(change, plan).catch((error: unknown) => {
        throw writeError(change.path, error);
      });
    }
  }

  /** Removes what `write` has created, and puts back the files that it has replaced. */
  async undo(): Promise<void> {
    for (const step of this.#undoSteps.splice(0).reverse()) await step();
  }

  async #apply({ path, action, content, access }: FileChange, plan: FilePlan): Promise<void> {
    if (action === 'set owner and mode of') return this.#changeAccess(path, access);
    if (content === null) {
      await mkdir(path, { mode: 0o700 });
      this.#undoSteps.push(() => rmdir(path));
      return this.#setAccess(path, access);
    }
    if (action === 'replace') {
      const aside = await unusedName(path, plan);
      await rename(path, aside);
      this.#undoSteps.push(() => rename(aside, path));
      this.notes.push(`${path} was replaced. The file of this host is now ${aside}.`);
    }
    await writeFileAtomically(new RealDisk(), path, content, { mode: 0o600 });
    this.#undoSteps.push(() => rm(path, { force: true }));
    await this.#setAccess(path, access);
    this.written.push(path);
  }

  /** Like `#setAccess`, for a file or folder that this host already had. */
  async #changeAccess(path: string, saved: FileAccess | undefined): Promise<void> {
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
  async #setAccess(path: string, saved: FileAccess | undefined): Promise<void> {
    if (saved !== undefined && process.geteuid?.() === 0) {
      const [uid, gid] = [
        this.#accounts.idOf('passwd', saved.user),
        this.#accounts.idOf('group', saved.group),
      ];
      // With root in place of a missing account, nobody can read a secret who could not read it on the old
      // server.
      await chown(path, uid ?? 0, gid ?? 0);
      const owner = [saved.user, saved.group].map((name) => name || '(an id without a name)').join(':');
      const note = `${path} belonged to ${owner}, but this host lacks that user or group, so root takes its place. If the agent cannot read it, change its owner with chown.`;
      if ((uid === undefined || gid === undefined) && !this.notes.includes(note)) this.notes.push(note);
    }
    await chmod(path, saved?.mode ?? 0o755);
  }
}

/**
 * Returns `PATH.orig`, or `PATH.2.orig` and so on if that exists or is in the plan. The agent reads no files
 * with such names.
 */
async function unusedName(path: string, plan: FilePlan): Promise<string> {
  for (let number = 1; ; number++) {
    const name = `${path}${number === 1 ? '' : `.${number}`}.orig`;
    if (!plan.changes.has(name) && (await stat(name).catch(() => null)) === null) return name;
  }
}
