/** Saves and restores snapshots for operators. */

import { createHash } from 'node:crypto';
import { encode } from '../../../../proto/encoding/codec.ts';
import type { ParamsOf, RpcStreams } from '../../../../proto/rpc/rpc.ts';
import { iterateSliced, startRead } from '../../../../proto/runtime/slices/scheduler.ts';
import { snapshotBytes } from '../../../../proto/runtime/store/snapshot-file.ts';
import { snapshotRpc } from '../../../../proto/schema/rpc/snapshots.ts';
import { timeAt } from '../../../state/fsm/availability/read.ts';
import type { CommandBody } from '../../../state/fsm/command.ts';
import type { StateRecord } from '../../../state/fsm/core-state.ts';
import { clientIndex } from '../../../state/fsm/events/skipped-indexes.ts';
import { isRestored, recordsIn } from '../../../state/fsm/restore-snapshot.ts';
import { encodeState } from '../../../state/fsm/snapshot.ts';
import { defineMethods, idempotentWrite, type MethodRequest } from '../method.ts';

type Save = RpcStreams['snapshot.save'];

const keptBytesMax = 128 * 1024 * 1024;

export const snapshotMethods = defineMethods(snapshotRpc, {
  'snapshot.save': {
    access: 'acl:write',
    runsOn: ({ stale }) => (stale ? 'any' : 'leader'),
    readBarrier: 'consistent',
    handle: (_, request, signal) => save(request, signal),
  },
  'snapshot.restore': {
    access: 'acl:write',
    ...idempotentWrite,
    handle: async (params, { consensus }) => {
      await consensus.raftNode.propose(commandOf(params, consensus.fsm.state.level));
      return {};
    },
  },
});

/**
 * Streams a snapshot: first its metadata, then its bytes. The size and checksum must be sent before the content, so a state
 * that is too large to keep is encoded twice. The encoding pauses now and then, so that other work can run in
 * between.
 */
async function* save(
  { context, consensus }: MethodRequest,
  signal: AbortSignal,
): AsyncGenerator<Save['item'], void, undefined> {
  const { raftNode, snapshotter } = consensus;
  await context.leaderTasks()?.responseTimes.save();
  const { header, view, index, time } = await startRead(context.clock, () => ({
    ...snapshotter.capture(),
    index: clientIndex(consensus.fsm.state),
    time: timeAt(consensus.fsm.state, consensus.now()),
  }));
  function* records(): Generator<StateRecord, void, undefined> {
    for (const record of view.records) {
      // `recordTime` is the time up to which the availability history is known. Save the current time there,
      // because the history is known up to now even if the last Raft command is old.
      if (isRestored(record)) yield record[0] === 'recordTime' ? ['recordTime', time] : record;
    }
  }
  const bytes = () =>
    snapshotBytes(header, iterateSliced(context.clock, encodeState({ ...view, records: records() })));
  const hash = createHash('sha256');
  let size = 0;
  let kept: Uint8Array[] | null = [];
  for await (const part of bytes()) {
    hash.update(part);
    size += part.length;
    if (size > keptBytesMax) kept = null;
    kept?.push(part);
    if (signal.aborted) return;
  }
  yield {
    meta: header.meta,
    size,
    sha256: hash.digest('hex'),
    index: Math.max(1, index),
    offset: view.events.last,
    logId: view.events.logId,
    knownLeader: raftNode.softState.leader !== null,
    lastContactMs: Math.round(raftNode.lastContactMs),
  };
  for await (const part of kept ?? bytes()) yield { bytes: part };
}

function commandOf(params: ParamsOf<'snapshot.restore'>, level: number): CommandBody {
  const { id } = params;
  switch (params.step) {
    case 'begin':
      return { kind: 'restore.begin', id };
    case 'piece': {
      const records = encode(recordsIn(params.number, params.records, level));
      return { kind: 'restore.piece', id, number: params.number, records };
    }
    case 'finish':
      return { kind: 'restore.finish', id, pieces: params.pieces };
  }
}
