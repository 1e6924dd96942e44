/** Snapshots for operators. */
import * as z from 'zod';
import type { SnapshotMeta } from '../../raft/raft.ts';
import { restoreId, someBytes } from '../command.ts';
import type { ReadMetadata } from './read.ts';
import { call, type Nothing, stream } from './wire.ts';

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
    (ReadMetadata & { meta: SnapshotMeta; size: number; sha256: string }) | { bytes: Uint8Array }
  >(),
  /**
   * One step of a restore. Chunks are numbered from 1, a step may be repeated, and only `finish` changes the
   * catalog. Rejects with NOT_FOUND if another restore has started, or if this one was idle for too long.
   */
  'snapshot.restore': call(restoreParams).returns<Nothing>(),
};
