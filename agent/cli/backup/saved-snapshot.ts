/** Verifies a snapshot by its checksums, and reads the little that the commands need. It builds no state. */

import { Readable } from 'node:stream';
import { messageOf } from '../../../proto/errors.ts';
import { type ArchiveHandler, readArchive } from '../../../proto/runtime/store/snapshot-archive.ts';
import type { SnapshotHeader } from '../../../proto/runtime/store/snapshot-file.ts';
import { type SnapshotRecord, skimPiece } from '../../../proto/runtime/store/snapshot-piece.ts';
import type { StateHead } from '../../../server/state/fsm/core-state.ts';
import { isTooOld, oldDataText } from '../../../server/state/upgrade/old-levels.ts';
import type { Api } from '../http-api.ts';
import { Exit, exitFailed } from '../terminal.ts';

/**
 * How long a snapshot download may receive no data before it fails. The servers need some time before they
 * send the first bytes.
 */
const idleTimeoutMs = 60_000;

/** Passes the content of a snapshot to the handler. Rejects if the snapshot is damaged. */
export type SnapshotReading = (handler: ArchiveHandler) => Promise<void>;

export interface SnapshotSummary {
  readonly header: SnapshotHeader;
  /** Size of the snapshot in bytes, without the archive around it. */
  readonly size: number;
  /** The number of records of each kind. */
  readonly counts: ReadonlyMap<string, number>;
  readonly head: StateHead;
  /** These three are as in the state. */
  readonly caFingerprint: string;
  readonly appliedNotify: string;
  readonly cursors: readonly string[];
}

const summaryKinds = ['head', 'caFingerprint', 'appliedNotify', 'cursor'];

/**
 * Returns the archive with the current state of the servers. With `stale`, any server answers, also without a
 * leader.
 */
export function downloadSnapshot(api: Api, stale = false): Promise<Readable> {
  return api.download('/v1/snapshot', stale ? { stale: '' } : {}, idleTimeoutMs);
}

export function inArchive(archive: Uint8Array | Readable): SnapshotReading {
  return (handler) =>
    readArchive(archive instanceof Uint8Array ? Readable.from([archive]) : archive, handler);
}

/** Passes each piece to `visit`. Throws `Exit` with `name` and the reason if the snapshot is damaged. */
export async function visitPieces(
  name: string,
  read: SnapshotReading,
  visit: (piece: Uint8Array) => void,
): Promise<Pick<SnapshotSummary, 'header' | 'size'>> {
  let start: Pick<SnapshotSummary, 'header' | 'size'> | undefined;
  try {
    await read({
      header: (header, size) => {
        start = { header, size };
      },
      piece: visit,
    });
    return start!;
  } catch (error) {
    throw new Exit(exitFailed, `${name}: ${messageOf(error)}`);
  }
}

/** Throws `Exit` with `name` and the reason if the snapshot is damaged. */
export async function summarize(name: string, read: SnapshotReading): Promise<SnapshotSummary> {
  const counts = new Map<string, number>();
  const records: SnapshotRecord[] = [];
  const start = await visitPieces(name, read, (piece) => {
    const found = skimPiece(piece, summaryKinds);
    for (const [kind, count] of Object.entries(found.counts))
      counts.set(kind, (counts.get(kind) ?? 0) + count);
    records.push(...found.records);
  });
  const rowsOf = <Row>(wanted: string) =>
    records.flatMap(([kind, row]) => (kind === wanted ? [row as Row] : []));
  const [head] = rowsOf<StateHead>('head');
  if (!head) throw new Exit(exitFailed, `${name}: the snapshot has no header`);
  return {
    ...start,
    counts,
    head,
    caFingerprint: rowsOf<string>('caFingerprint')[0] ?? '',
    appliedNotify: rowsOf<string>('appliedNotify')[0] ?? '',
    cursors: rowsOf<[string, unknown]>('cursor').map(([cursor]) => cursor),
  };
}

/** Returns the metadata and the counts of a snapshot, as the commands print them. */
export function factsOf({ header, counts, size }: SnapshotSummary): Record<string, string | number> {
  const { meta, clusterId, nodeId, logId, firstOffset, lastOffset } = header;
  return {
    Index: meta.index,
    Term: meta.term,
    Cluster: clusterId,
    TakenBy: nodeId,
    Log: logId,
    FirstOffset: firstOffset,
    LastOffset: lastOffset,
    Voters: meta.membership.voters.length,
    Nodes: counts.get('node') ?? 0,
    Checks: counts.get('check') ?? 0,
    Keys: counts.get('key') ?? 0,
    Sessions: counts.get('session') ?? 0,
    Bytes: size,
  };
}

/** Throws `Exit` if the snapshot in `file` has a command level whose rules this version lacks. */
export function requireRestorable(file: string, { head }: SnapshotSummary): void {
  if (isTooOld(head.level)) throw new Exit(exitFailed, `${oldDataText(file)}. Nothing was changed.`);
}
