/** Saves and restores snapshots for operators. */

import { createHash } from 'node:crypto';
import type { ParamsOf, RpcStreams } from '../../../../proto/rpc/rpc.ts';
import { iterateSliced, runSliced, runStep, startRead } from '../../../../proto/runtime/slices/scheduler.ts';
import { snapshotBytes } from '../../../../proto/runtime/store/snapshot-file.ts';
import { isCompressedPiece } from '../../../../proto/runtime/store/snapshot-piece.ts';
import { type RestoreComparison, snapshotRpc } from '../../../../proto/schema/rpc/snapshots.ts';
import { packEvents } from '../../../events/packed-events.ts';
import { compareForRestore } from '../../../leader/restore-changes.ts';
import { timeAt } from '../../../state/fsm/availability/read.ts';
import type { CommandBody } from '../../../state/fsm/command.ts';
import type { StateRecord } from '../../../state/fsm/core-state.ts';
import { clientIndex } from '../../../state/fsm/events/skipped-indexes.ts';
import { checkedPiece, isRestored } from '../../../state/fsm/restore-snapshot.ts';
import { captureState, encodeState } from '../../../state/fsm/snapshot.ts';
import type { State } from '../../../state/fsm/state.ts';
import { defineMethods, idempotentWrite, localRead, type MethodRequest } from '../method.ts';
import { uploadOf } from './snapshot-upload.ts';

type Save = RpcStreams['snapshot.save'];

const keptBytesMax = 128 * 1024 * 1024;
const changesAtOnce = 1_000;

export const snapshotMethods = defineMethods(snapshotRpc, {
  'snapshot.save': {
    access: 'acl:write',
    runsOn: ({ stale }) => (stale ? 'any' : 'leader'),
    readBarrier: 'consistent',
    handle: (_, request, signal) => save(request, signal),
  },
  'snapshot.events': {
    access: 'acl:write',
    ...localRead,
    handle: async ({ after, until }, { context, consensus }) => ({
      bytes: await packEvents(consensus.events, context.clock, after, until),
    }),
  },
  'snapshot.restore': {
    access: 'acl:write',
    ...idempotentWrite,
    handle: async (params, { consensus }) => {
      await consensus.raftNode.propose(commandOf(params, consensus.fsm.state));
      return {};
    },
  },
  'snapshot.upload': {
    access: 'acl:write',
    ...idempotentWrite,
    handle: async ({ id, number, records }, { context, consensus }) => {
      const check = () => checkedPiece(consensus.fsm.state, number, records);
      // The agent of this server passes many pieces on without a turn of the event loop between them.
      await runStep(context.clock, () => uploadOf(context).add(id, number, check));
      return {};
    },
  },
  'snapshot.compare': {
    access: 'acl:write',
    runsOn: 'leader',
    readBarrier: 'default',
    handle: ({ id }, request) => compare(id, request),
  },
  'snapshot.restoreUpload': {
    access: 'acl:write',
    runsOn: 'leader',
    handle: ({ id }, request, signal) => restoreUpload(id, request, signal),
  },
});

async function* compare(
  id: string,
  { context, consensus }: MethodRequest,
): AsyncGenerator<RestoreComparison, void, undefined> {
  const saved = uploadOf(context).end(id);
  const work = compareForRestore(captureState(consensus.fsm.state).records, saved, consensus.now().wallMs);
  const { isOtherCa, changes } = await runSliced(context.clock, work);
  for (let at = 0; at === 0 || at < changes.length; at += changesAtOnce)
    yield { isOtherCa, changes: changes.slice(at, at + changesAtOnce) };
}

async function* restoreUpload(
  id: string,
  request: MethodRequest,
  signal: AbortSignal,
): AsyncGenerator<{ isRestored: boolean }, void, undefined> {
  const { raftNode } = request.consensus;
  const pieces = uploadOf(request.context).take(id);
  await raftNode.propose({ kind: 'restore.begin', id });
  for (const [at, records] of pieces.entries()) {
    await raftNode.propose({ kind: 'restore.piece', id, number: at + 1, records });
    yield { isRestored: false };
    if (signal.aborted) return;
  }
  request.authorize();
  await raftNode.propose({ kind: 'restore.finish', id, pieces: pieces.length });
  yield { isRestored: true };
}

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
  let isCompressed = false;
  function* pieces(): Generator<Uint8Array, void, undefined> {
    for (const piece of encodeState({ ...view, records: records() })) {
      isCompressed ||= isCompressedPiece(piece);
      yield piece;
    }
  }
  const bytes = () => snapshotBytes(header, iterateSliced(context.clock, pieces()));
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
    isCompressed,
    index: Math.max(1, index),
    offset: view.events.last,
    logId: view.events.logId,
    knownLeader: raftNode.softState.leader !== null,
    lastContactMs: Math.round(raftNode.lastContactMs),
  };
  for await (const part of kept ?? bytes()) yield { bytes: part };
}

function commandOf(params: ParamsOf<'snapshot.restore'>, state: Readonly<State>): CommandBody {
  const { id } = params;
  switch (params.step) {
    case 'begin':
      return { kind: 'restore.begin', id };
    case 'piece': {
      const records = checkedPiece(state, params.number, params.records).bytes;
      return { kind: 'restore.piece', id, number: params.number, records };
    }
    case 'finish':
      return { kind: 'restore.finish', id, pieces: params.pieces };
  }
}
