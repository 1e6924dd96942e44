/** How a follower handles messages of its own term, and how every server responds to vote requests. */
import { assert } from '../../../proto/assert.ts';
import type {
  AppendRequest,
  Entry,
  Heartbeat,
  RaftMessage,
  SnapshotOffer,
  VoteRequest,
} from '../../../proto/raft/raft.ts';
import { startElection } from './candidate.ts';
import type { RaftState } from './state.ts';

export function stepFollower(state: RaftState, message: RaftMessage): void {
  switch (message.type) {
    case 'append':
      acceptLeader(state, message);
      if (state.mayVote) handleAppend(state, message);
      return;
    case 'heartbeat':
      acceptLeader(state, message);
      if (state.mayVote) handleHeartbeat(state, message);
      return;
    case 'snapshot':
      acceptLeader(state, message);
      if (state.mayVote) handleSnapshotOffer(state, message);
      return;
    case 'timeoutNow':
      // The leader asks this server to take over (leadership transfer). The election therefore needs no
      // pre-vote, and voters do not wait for the leader's lease to end.
      if (state.canCampaign) startElection(state, { transfer: true });
      return;
  }
}

/**
 * Answers a vote or pre-vote request. This server grants one vote per term, and only to a candidate whose log
 * is at least as up to date as its own (paper 5.2, 5.4.1). A learner votes too, because it may have been
 * promoted without knowing it. A granted pre-vote does not reset the election timer.
 */
export function respondToVote(state: RaftState, request: VoteRequest): void {
  if (!state.mayVote) return;
  const complete = state.log.isUpToDate(request.lastIndex, request.lastTerm);
  const granted = complete && (request.pre ? request.term > state.term : hasVoteFor(state, request));
  if (granted && !request.pre) {
    state.vote = request.from;
    state.resetElectionTimer();
  }
  // Two simultaneous pre-votes would both succeed and then split the real vote, so the server with the higher
  // ID gives up its own pre-vote.
  if (granted && request.pre && state.role === 'preCandidate' && request.from < state.id) {
    state.becomeFollower(state.term, null);
  }
  const term = granted ? request.term : state.term;
  state.send({ type: 'voteResponse', to: request.from, pre: request.pre, granted, term });
}

function hasVoteFor(state: RaftState, request: VoteRequest): boolean {
  if (request.term !== state.term) return false;
  return state.vote === request.from || (state.vote === null && state.leader === null);
}

function acceptLeader(state: RaftState, message: AppendRequest | Heartbeat | SnapshotOffer): void {
  assert(
    state.leader === null || state.leader === message.from,
    `term ${state.term} has one leader, not ${state.leader} and ${message.from}`,
  );
  state.setLeader(message.from);
  state.resetElectionTimer();
}

function handleAppend(state: RaftState, request: AppendRequest): void {
  const { log } = state;
  if (state.snapshotFetch !== null) return;
  const verified = request.prevIndex + request.entries.length;
  if (request.prevIndex < log.commit && verified <= log.commit) {
    // This append is outdated: all of its entries are already committed on this server.
    acknowledge(state, request, log.commit);
    return;
  }
  const anchor = Math.max(request.prevIndex, log.commit);
  const anchorTerm =
    anchor === request.prevIndex ? request.prevTerm : request.entries[anchor - request.prevIndex - 1]!.term;
  if (log.term(anchor) !== anchorTerm) {
    assert(anchor === request.prevIndex, `the leader of term ${state.term} has all committed entries`);
    rejectAppend(state, request);
    return;
  }
  state.hasAcceptedAppend = true;
  appendFromLeader(state, request.entries.slice(anchor - request.prevIndex));
  // Commit only up to the last entry that this append has shown to match the leader's log. Later entries in
  // this server's log may come from an older leader.
  log.commitTo(Math.min(request.commit, verified));
  acknowledge(state, request, verified);
}

/**
 * Appends the leader's entries that this server lacks. The log is truncated only from the first entry that
 * conflicts. Otherwise a delayed, shorter append would remove entries that this server has acknowledged in
 * the meantime.
 */
function appendFromLeader(state: RaftState, entries: readonly Entry[]): void {
  const { log, members } = state;
  const firstNew = entries.findIndex((entry) => log.term(entry.index) !== entry.term);
  if (firstNew === -1) return;
  const first = entries[firstNew]!.index;
  if (first <= log.lastIndex) {
    members.truncate(first, log);
    log.truncate(first);
  }
  for (const entry of entries.slice(firstNew)) {
    log.append(entry);
    if (entry.kind === 'membership') members.append(entry);
  }
}

function acknowledge(state: RaftState, request: AppendRequest, index: number): void {
  if (request.isCommitOnly) return;
  const { from: to, session } = request;
  state.send({ type: 'appendResponse', to, rejected: false, index, hintIndex: 0, hintTerm: 0, session });
}

/**
 * Rejects an append. The response names the last index at which the two logs may agree, so that the leader
 * can skip all conflicting entries at once.
 */
function rejectAppend(state: RaftState, request: AppendRequest): void {
  const { from: to, prevIndex, prevTerm, session } = request;
  const hintIndex = state.log.findConflictByTerm(prevIndex, prevTerm);
  const hintTerm = state.log.term(hintIndex) ?? 0;
  state.send({ type: 'appendResponse', to, rejected: true, index: prevIndex, hintIndex, hintTerm, session });
}

function handleHeartbeat(state: RaftState, { from, commit, round }: Heartbeat): void {
  // The leader's `commit` never exceeds what this server has acknowledged. If it is beyond the end of the
  // log, this disk has lost entries or was replaced by an older copy. `lostAfter` tells the leader to send
  // those entries again. An older copy may also end with entries of an earlier term that the leader has
  // replaced since.
  const { log } = state;
  const isVerified = state.hasAcceptedAppend || log.lastTerm === state.term;
  const lastIndex = isVerified ? log.lastIndex : log.commit;
  if (commit <= lastIndex) log.commitTo(commit);
  state.send({
    type: 'heartbeatResponse',
    to: from,
    round,
    ...(commit > lastIndex && { lostAfter: lastIndex }),
  });
}

function handleSnapshotOffer(state: RaftState, offer: SnapshotOffer): void {
  const { log } = state;
  if (state.snapshotFetch !== null) return;
  const { from, meta, term, session } = offer;
  if (meta.index > log.commit && log.term(meta.index) !== meta.term) {
    state.snapshotFetch = { from, meta, term, session, requested: false };
    return;
  }
  // The log already contains what the snapshot covers, so only the commit index changes.
  log.commitTo(meta.index);
  const answer = { rejected: false, index: log.commit, hintIndex: 0, hintTerm: 0, session };
  state.send({ type: 'appendResponse', to: from, ...answer });
}
