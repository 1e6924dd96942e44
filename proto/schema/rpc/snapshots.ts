/** Snapshots for operators. */
import * as z from 'zod';
import type { SnapshotMeta } from '../../raft/raft.ts';
import { restoreId, someBytes } from '../command.ts';
import type { ReadMetadata } from './read.ts';
import { call, type Nothing, stream } from './wire.ts';

export interface RestoreChange {
  /**
   * `returns`: only the snapshot has it. `disappears`: the restore deletes it. `changes`: it gets its content
   * from the snapshot.
   */
  readonly Effect: 'returns' | 'disappears' | 'changes';
  readonly Kind: string;
  readonly Name: string;
  readonly Details: string;
}

export interface RestoreComparison {
  /** Whether the snapshot is of a cluster with another CA. */
  readonly isOtherCa: boolean;
  readonly changes: readonly RestoreChange[];
}

const restoreParams = z.discriminatedUnion('step', [
  z.object({ step: z.literal('begin'), id: restoreId }),
  z.object({
    step: z.literal('piece'),
    id: restoreId,
    number: z.number().int().positive(),
    records: someBytes,
  }),
  z.object({ step: z.literal('finish'), id: restoreId, pieces: z.number().int().positive() }),
]);

export const snapshotRpc = {
  /** A snapshot of the current state from the leader, or with `stale` from any server. */
  'snapshot.save': stream(z.object({ stale: z.boolean() })).yields<
    | (ReadMetadata & { meta: SnapshotMeta; size: number; sha256: string; isCompressed?: boolean })
    | { bytes: Uint8Array }
  >(),
  /**
   * Returns the events from `after + 1` to `until` as JSON lines in gzip, for a backup. `bytes` is null unless
   * this server has all of them, and they fit into one answer.
   */
  'snapshot.events': call(z.object({ after: z.int().nonnegative(), until: z.int().positive() })).returns<{
    bytes: Uint8Array | null;
  }>(),
  /**
   * One step of a restore. Chunks are numbered from 1, a step may be repeated, and only `finish` changes the
   * catalog. Rejects with NOT_FOUND if another restore has started, or if this one was idle for too long.
   */
  'snapshot.restore': call(restoreParams).returns<Nothing>(),
  /**
   * Passes one chunk of a snapshot to the leader, which validates it and keeps it only in its memory. This and
   * the next two methods reject with NOT_FOUND if the leader does not have the earlier chunks.
   */
  'snapshot.upload': call(
    z.object({ id: restoreId, number: z.number().int().positive(), records: someBytes }),
  ).returns<Nothing>(),
  /** Ends an upload, and returns what its restore would change, in several parts. */
  'snapshot.compare': stream(z.object({ id: restoreId })).yields<RestoreComparison>(),
  /** Restores an upload that has ended, with the steps of `snapshot.restore`. Yields after each step. */
  'snapshot.restoreUpload': stream(z.object({ id: restoreId })).yields<{ isRestored: boolean }>(),
};
