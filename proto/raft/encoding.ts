/**
 * The form in which servers send each other Raft messages. Each write takes an append and a response for each
 * follower, so these two are sent as lists of values without their keys. All other messages are sent as they
 * are.
 */
import type { AppendRequest, AppendResponse, HistorySummary, RaftMessage } from './raft.ts';

export type PackedMessage = RaftMessage | ReturnType<typeof packAppend | typeof packResponse>;

export function packMessage(message: RaftMessage): PackedMessage {
  const { history, skipped, type } = message;
  if (history === undefined || skipped !== undefined) return message;
  if (type === 'append') return packAppend(message, history);
  return type === 'appendResponse' ? packResponse(message, history) : message;
}

export function unpackMessage(packed: PackedMessage): RaftMessage {
  if (!isList(packed)) return packed;
  const history = unpackHistory(packed[1]);
  if (packed[0] === 'appendResponse') {
    const [type, , from, to, term, session, rejected, index, hintIndex, hintTerm, hasReaders] = packed;
    return { type, history, from, to, term, session, rejected, index, hintIndex, hintTerm, hasReaders };
  }
  const [type, , from, to, term, session, prevIndex, prevTerm, commit, isCommitOnly, list] = packed;
  const entries = list.map(([index, term, kind, data]) => ({ index, term, kind, data }));
  return { type, history, from, to, term, session, prevIndex, prevTerm, commit, isCommitOnly, entries };
}

function isList(packed: PackedMessage): packed is Exclude<PackedMessage, RaftMessage> {
  return Array.isArray(packed);
}

function packAppend(message: AppendRequest, summary: HistorySummary) {
  const { type, from, to, term, session, prevIndex, prevTerm, commit, isCommitOnly = false } = message;
  const history = packHistory(summary);
  const list = message.entries.map(({ index, term, kind, data }) => [index, term, kind, data] as const);
  return [type, history, from, to, term, session, prevIndex, prevTerm, commit, isCommitOnly, list] as const;
}

function packResponse(message: AppendResponse, summary: HistorySummary) {
  const { type, from, to, term, session, rejected, index, hintIndex, hintTerm, hasReaders = false } = message;
  const history = packHistory(summary);
  return [type, history, from, to, term, session, rejected, index, hintIndex, hintTerm, hasReaders] as const;
}

function packHistory({ index, skippedIndexes, votersIndex, hasLeader, hasCaughtUp, log }: HistorySummary) {
  const end = log && ([log.commit, log.lastIndex, log.lastTerm] as const);
  return [index, skippedIndexes, votersIndex, hasLeader, hasCaughtUp, end] as const;
}

function unpackHistory(packed: ReturnType<typeof packHistory>): HistorySummary {
  const [index, skippedIndexes, votersIndex, hasLeader, hasCaughtUp, end] = packed;
  const log = end && { commit: end[0], lastIndex: end[1], lastTerm: end[2] };
  return { index, skippedIndexes, votersIndex, hasLeader, hasCaughtUp, log };
}
