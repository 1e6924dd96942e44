/** What a command does with a snapshot when no leader can do it. This needs the code of the state machine. */

import type { Readable } from 'node:stream';
import { runAtOnce } from '../../../proto/runtime/slices/scheduler.ts';
import { recordsOfPiece } from '../../../proto/runtime/store/snapshot-piece.ts';
import type { RestoreComparison } from '../../../proto/schema/rpc/snapshots.ts';
import { compareForRestore, isCompared } from '../../../server/leader/restore-changes.ts';
import type { SavedCluster } from '../../../server/raft/consensus/restore-cluster.ts';
import type { StateRecord } from '../../../server/state/fsm/core-state.ts';
import { StateBuilder } from '../../../server/state/fsm/snapshot.ts';
import type { Api } from '../http-api.ts';
import { downloadSnapshot, inArchive, visitPieces } from './saved-snapshot.ts';

/** Builds the state in an archive. Throws `Exit` with `name` and the reason if it cannot be read. */
export async function loadArchive(name: string, archive: Uint8Array | Readable): Promise<SavedCluster> {
  const builder = new StateBuilder();
  const { header } = await visitPieces(name, inArchive(archive), (piece) => builder.addPiece(piece));
  return { header, state: builder.finish() };
}

/** Downloads the state of the running cluster, and compares it with the archive in `file`. */
export async function compareHere(
  api: Api,
  file: string,
  archive: Uint8Array | Readable,
): Promise<RestoreComparison> {
  const saved = await comparedRecords(file, archive);
  const current = await comparedRecords('the current state of the servers', await downloadSnapshot(api));
  return runAtOnce(compareForRestore(current, saved, Date.now()));
}

async function comparedRecords(name: string, archive: Uint8Array | Readable): Promise<StateRecord[]> {
  const records: StateRecord[] = [];
  await visitPieces(name, inArchive(archive), (piece) => {
    records.push(...recordsOfPiece(piece).filter(isCompared));
  });
  return records;
}
