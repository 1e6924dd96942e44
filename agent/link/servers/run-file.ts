/**
 * The file of `run-history.ts`. When a save fails, for example on a full disk, the file keeps saying that the
 * agent ran until some earlier time and did not stop. The next run would take that for a crash. So a failed
 * save renames the file, which needs no free space, and the new name tells the next run that the content is
 * outdated.
 */
import type { Disk } from '../../../proto/runtime/host.ts';
import { readJson, writeJsonAtomically } from '../../../proto/runtime/store/atomic-file.ts';
import { verifiedContent, withChecksum } from '../../../proto/runtime/store/json-checksum.ts';

export interface RunFile<Run> {
  /** What the previous run saved last; null if there is no file, or the file is damaged. */
  readonly found: { readonly run: Run; readonly isOutdated: boolean } | null;
  /**
   * Saves the record of this run of the agent. Resolves when the record is on disk, when the write has
   * failed, or when the disk hangs. Never rejects, because other parts of the agent report a failing disk.
   */
  save(run: Run): Promise<void>;
}

/** Reads the file in `folder`. Never rejects. */
export async function openRunFile<Run extends object>(disk: Disk, folder: string): Promise<RunFile<Run>> {
  const path = `${folder}/run-history.json`;
  const outdatedPath = `${folder}/run-history.outdated.json`;
  const read = async (from: string) =>
    verifiedContent(await readJson(disk, from).catch(() => undefined)) as Run | undefined;
  const [current, outdated] = [await read(path), await read(outdatedPath)];
  const run = current ?? outdated;
  let hasOutdatedFile = outdated !== undefined;
  const write = async (next: Run) => {
    try {
      await writeJsonAtomically(disk, path, withChecksum(next));
    } catch {
      hasOutdatedFile = true;
      await disk.rename(path, outdatedPath);
      await disk.syncFolder(folder);
      return;
    }
    if (hasOutdatedFile) await disk.remove(outdatedPath);
    hasOutdatedFile = false;
  };
  let writing = Promise.resolve();
  return {
    found: run === undefined ? null : { run, isOutdated: current === undefined },
    save: (next) => {
      writing = writing.then(() => write(next)).catch(() => {});
      return disk.unlessHanging?.(writing) ?? writing;
    },
  };
}
