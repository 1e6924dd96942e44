/**
 * Restores a snapshot through the Raft log, in pieces. The last command merges it into all tables:
 *
 *     begin ──▶ piece 1 ──▶ piece 2 ──▶ … ──▶ finish
 *
 * The received records are part of the state, so that a restore survives a new leader, a restart and a
 * snapshot. There is one restore at a time: a new `begin` replaces an unfinished one, and an idle one is
 * deleted.
 */
import * as z from 'zod';
import { assert } from '../../../proto/assert.ts';
import type { KeyRow } from '../../../proto/rpc/rpc.ts';
import { recordsOfPiece } from '../../../proto/runtime/store/snapshot-piece.ts';
import { boundedBytes } from '../../../proto/schema/bounded.ts';
import { restoreId } from '../../../proto/schema/command.ts';
import { keyRow } from '../../../proto/schema/rpc/kv.ts';
import type { Change } from './change.ts';
import type { StateHead, StateRecord } from './core-state.ts';
import { KeyStore } from './kv/key-store.ts';
import { type ApplyResult, reject, unchanged } from './outcome.ts';
import { count, defineTable } from './table.ts';

export interface PendingRestore {
  readonly id: string;
  /** Number of chunks of the snapshot that have been received so far. */
  pieces: number;
  /** Cluster time at which the newest chunk of the snapshot arrived, in milliseconds. */
  clusterMs: number;
  /** The snapshot's records that have been received so far, except the keys of the KV store. */
  readonly records: StateRecord[];
  /**
   * The KV store's keys received so far. They are added to a `KeyStore` as each chunk of the snapshot
   * arrives, because adding all of them in the final command could take too long.
   */
  readonly keys: KeyStore;
}

export interface RestoreState {
  pendingRestore: PendingRestore | null;
  /** Id of the last completed restore; '' before the first. */
  lastRestoreId: string;
}

export const restoredPieceBytesMax = 8 * 1024 * 1024;

const restoreBeginBody = z.object({ id: restoreId });
const restorePieceBody = z.object({
  id: restoreId,
  number: count,
  /** Opaque bytes, because `recordsIn` has already validated the records with the schemas of their tables. */
  records: boundedBytes(restoredPieceBytesMax),
});
const restoreFinishBody = z.object({ id: restoreId, pieces: count });

export const restoreTable = defineTable({
  name: 'restore',
  empty: (): RestoreState => ({ pendingRestore: null, lastRestoreId: '' }),
  records: {
    restored: {
      schema: z.string(),
      save: ({ lastRestoreId }) => (lastRestoreId === '' ? [] : [lastRestoreId]),
      load(state, id) {
        state.lastRestoreId = id;
      },
    },
    restoring: {
      schema: z.object({ id: z.string(), pieces: count, clusterMs: count }),
      save({ pendingRestore }) {
        if (pendingRestore === null) return [];
        const { id, pieces, clusterMs } = pendingRestore;
        return [{ id, pieces, clusterMs }];
      },
      load(state, row) {
        state.pendingRestore = { ...row, records: [], keys: new KeyStore() };
      },
    },
    staged: {
      schema: z.custom<StateRecord>(Array.isArray),
      save: ({ pendingRestore }) => pendingRestore?.records ?? [],
      load({ pendingRestore }, record) {
        assert(pendingRestore !== null, 'a staged record belongs to a restore');
        pendingRestore.records.push(record);
      },
    },
    stagedKey: {
      schema: keyRow,
      save: ({ pendingRestore }) => pendingRestore?.keys.frozenRows() ?? [],
      isImmutable: true,
      load({ pendingRestore }, row) {
        assert(pendingRestore !== null, 'a staged key belongs to a restore');
        pendingRestore.keys.load(row);
      },
    },
  },
  restore: null,
  commands: {
    'restore.begin': { schema: restoreBeginBody, apply: applyRestoreBegin },
    'restore.piece': { schema: restorePieceBody, apply: applyRestorePiece },
    'restore.finish': { schema: restoreFinishBody, apply: applyRestoreFinish },
  },
});

/** An unfinished restore is deleted if no further chunk of the snapshot arrives for this long. */
export const restoreIdleMs = 10 * 60 * 1000;

/** Starts a restore. Repeating `begin` with the same id changes nothing. */
function applyRestoreBegin(
  { state }: Change<RestoreState>,
  { id }: z.infer<typeof restoreBeginBody>,
): ApplyResult {
  if (state.pendingRestore?.id === id || state.lastRestoreId === id) return unchanged;
  state.pendingRestore = { id, pieces: 0, clusterMs: state.clusterMs, records: [], keys: new KeyStore() };
  return {};
}

/**
 * Adds one chunk (piece) of the snapshot that is being restored. Chunks are numbered from 1 and must arrive
 * in order; duplicates are ignored.
 */
function applyRestorePiece(
  { state }: Change<RestoreState>,
  body: z.infer<typeof restorePieceBody>,
): ApplyResult {
  const { pendingRestore } = state;
  if (state.lastRestoreId === body.id) return unchanged;
  if (pendingRestore?.id !== body.id) return abandoned;
  if (body.number > pendingRestore.pieces + 1) {
    return reject('BAD_REQUEST', `piece ${pendingRestore.pieces + 1} of the snapshot is missing`);
  }
  if (body.number <= pendingRestore.pieces) return unchanged;
  for (const record of recordsOfPiece(body.records)) {
    if (record[0] === 'key') pendingRestore.keys.load(record[1] as KeyRow);
    else pendingRestore.records.push(record);
  }
  pendingRestore.pieces = body.number;
  pendingRestore.clusterMs = state.clusterMs;
  return {};
}

/**
 * Completes the restore, so that the snapshot is merged into all tables. The command is rejected unless all
 * chunks of the snapshot have arrived.
 */
function applyRestoreFinish(
  change: Change<RestoreState>,
  body: z.infer<typeof restoreFinishBody>,
): ApplyResult {
  const { state } = change;
  if (state.lastRestoreId === body.id) return unchanged;
  const { pendingRestore } = state;
  if (pendingRestore?.id !== body.id) return abandoned;
  if (pendingRestore.pieces !== body.pieces || pendingRestore.records.length === 0) {
    return reject(
      'BAD_REQUEST',
      `only ${pendingRestore.pieces} of ${body.pieces} pieces of the snapshot have arrived`,
    );
  }
  change.restored = pendingRestore;
  state.pendingRestore = null;
  state.lastRestoreId = body.id;
  return {};
}

/**
 * Deletes an unfinished restore that has been idle for too long. Called for every command, so that all
 * servers delete it at the same Raft entry.
 */
export function forgetIdleRestore(state: StateHead & RestoreState): void {
  const { pendingRestore, clusterMs } = state;
  if (pendingRestore !== null && clusterMs - pendingRestore.clusterMs > restoreIdleMs)
    state.pendingRestore = null;
}

const abandoned = reject(
  'NOT_FOUND',
  'this restore has expired or was replaced by another one: start it again',
);
