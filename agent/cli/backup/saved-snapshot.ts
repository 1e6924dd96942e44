/** Loads a snapshot into memory, which verifies all of it. */

import { Readable } from 'node:stream';
import { messageOf } from '../../../proto/errors.ts';
import { type ArchiveHandler, readArchive } from '../../../proto/runtime/store/snapshot-archive.ts';
import type { SnapshotHeader } from '../../../proto/runtime/store/snapshot-file.ts';
import type { SavedCluster } from '../../../server/raft/consensus/restore-cluster.ts';
import { StateBuilder } from '../../../server/state/fsm/snapshot.ts';
import { isTooOld, oldDataText } from '../../../server/state/upgrade/old-levels.ts';
import type { Api } from '../http-api.ts';
import { Exit, exitFailed } from '../terminal.ts';

/**
 * How long a snapshot download may receive no data before it fails. The servers need some time before they
 * send the first bytes.
 */
const idleTimeoutMs = 60_000;

export interface LoadedSnapshot extends SavedCluster {
  /** Size of the uncompressed snapshot in bytes. */
  readonly size: number;
}

/**
 * Returns the archive with the current state of the servers. With `stale`, any server answers, also without a
 * leader.
 */
export function downloadSnapshot(api: Api, stale = false): Promise<Readable> {
  return api.download('/v1/snapshot', stale ? { stale: '' } : {}, idleTimeoutMs);
}

/**
 * Builds the state from what `read` passes to its handler. Throws `Exit` with `name` and the reason if the
 * snapshot is damaged.
 */
export async function loadSnapshot(
  name: string,
  read: (handler: ArchiveHandler) => Promise<void>,
): Promise<LoadedSnapshot> {
  const builder = new StateBuilder();
  let start: { readonly header: SnapshotHeader; readonly size: number } | undefined;
  try {
    await read({
      header: (header, size) => {
        start = { header, size };
      },
      piece: (piece) => builder.addPiece(piece),
    });
    return { ...start!, state: builder.finish() };
  } catch (error) {
    throw new Exit(exitFailed, `${name}: ${messageOf(error)}`);
  }
}

/** Like `loadSnapshot`, for an archive of the API. */
export function loadArchive(name: string, archive: Uint8Array | Readable): Promise<LoadedSnapshot> {
  const bytes = archive instanceof Uint8Array ? Readable.from([archive]) : archive;
  return loadSnapshot(name, (handler) => readArchive(bytes, handler));
}

/** Throws `Exit` if the snapshot in `file` has a command level whose rules this version lacks. */
export function requireRestorable(file: string, { state }: LoadedSnapshot): void {
  if (isTooOld(state.level)) throw new Exit(exitFailed, `${oldDataText(file)}. Nothing was changed.`);
}
