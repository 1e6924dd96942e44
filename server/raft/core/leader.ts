/** How a leader handles responses and ticks, and how it commits entries. */
import { assert } from '../../../proto/assert.ts';
import type {
  AppendResponse,
  EntryKind,
  HeartbeatResponse,
  RaftMessage,
  ServerId,
} from '../../../proto/raft/raft.ts';
import { LeaderState } from './leader-state.ts';
import { endTransferWhenLate, sendTimeoutNow } from './leadership-transfer.ts';
import { sizeOf } from './log.ts';
import { encodeMembership, isVoter, leaveJoint } from './membership.ts';
import { committedIndex, isQuorum } from './quorum.ts';
import type { RaftState } from './state.ts';
import type { Progress } from './tracker/progress.ts';
import { replicate, retrySnapshots, sendHeartbeats } from './tracker/replication.ts';

const noData = new Uint8Array();

/**
 * Number of election timeouts for which the leader keeps sending messages to a removed server, so that the
 * server learns of its removal.
 */
const removedPeerTimeouts = 2;

/**
 * Makes this server the leader. It first appends an empty entry of its own term, because committing that
 * entry also commits the entries of earlier leaders (paper 5.4.2, 8).
 */
export function becomeLeader(state: RaftState): void {
  const { id, config, log, members } = state;
  const start = {
    id,
    config,
    membership: members.latest,
    nextIndex: log.lastIndex + 1,
    nowTicks: state.ticks,
  };
  state.becomeLeader(new LeaderState(start));
  appendEntries(state, 'noop', [noData]);
}

export function leaderStateOf(state: RaftState): LeaderState {
  assert(state.leaderState !== null, 'this server leads');
  return state.leaderState;
}

export function stepLeader(state: RaftState, message: RaftMessage): void {
  if (message.type !== 'appendResponse' && message.type !== 'heartbeatResponse') return;
  const peer = leaderStateOf(state).peer(message.from);
  if (peer === undefined) return;
  peer.lastActiveTicks = state.ticks;
  if (message.type === 'heartbeatResponse') handleHeartbeatResponse(state, peer, message);
  else handleAppendResponse(state, peer, message);
}

export function tickLeader(state: RaftState, graceTicks: number): void {
  const leaderState = leaderStateOf(state);
  // Step down without a quorum or with a stuck disk. If a leader that cannot write kept sending heartbeats,
  // no other leader would be elected, and nothing could be committed.
  const timeoutTicks = state.config.electionTicks + graceTicks;
  if (state.isDiskStuck(timeoutTicks) || !isQuorumActive(state, leaderState, timeoutTicks)) {
    state.becomeFollower(state.term, null);
    return;
  }
  endTransferWhenLate(state, leaderState);
  leaderState.dropRemoved(state.ticks, removedPeerTimeouts * state.config.electionTicks);
  retrySnapshots(state, leaderState);
  leaveJointPhase(state);
  if (state.ticks - leaderState.lastHeartbeatTicks < state.config.heartbeatTicks) return;
  leaderState.lastHeartbeatTicks = state.ticks;
  sendHeartbeats(state, leaderState);
}

/**
 * Sends the heartbeats that new reads are waiting for, and the entries that followers can take. Called once
 * for each `Ready` batch.
 */
export function flushLeader(state: RaftState): void {
  const leaderState = leaderStateOf(state);
  if (leaderState.reads.needsRound) sendHeartbeats(state, leaderState);
  if (isSingleVoter(state)) confirmReads(state, leaderState.reads.round);
  replicate(state, leaderState);
}

/** Whether this server alone is a quorum, and so needs no responses from other servers. */
function isSingleVoter(state: RaftState): boolean {
  return isQuorum(state.members.current, (voter) => voter === state.id);
}

function confirmReads(state: RaftState, round: number): void {
  for (const { context, index } of leaderStateOf(state).reads.confirm(round)) {
    state.reads.push({ context, index });
  }
}

/** Appends one entry of the current term for each of `data` and returns the index of the first. */
export function appendEntries(state: RaftState, kind: EntryKind, data: readonly Uint8Array[]): number {
  const { log, members, term } = state;
  const leaderState = leaderStateOf(state);
  const first = log.lastIndex + 1;
  let bytes = 0;
  for (const each of data) {
    const entry = { index: log.lastIndex + 1, term, kind, data: each };
    log.append(entry);
    bytes += sizeOf(entry);
    if (kind !== 'membership') continue;
    members.append(entry);
    leaderState.updatePeers(members.latest, log.lastIndex + 1, state.ticks);
  }
  leaderState.uncommitted.add(log.lastIndex, bytes);
  return first;
}

/**
 * Whether the leader has committed an entry of its own term. Until then, it does not know which earlier
 * entries are committed (paper 8).
 */
export function hasCommittedInTerm({ log, term }: RaftState): boolean {
  return log.term(log.commit) === term;
}

/**
 * Commits the entries that a quorum has on disk. The leader counts itself like any voter. Only entries of the
 * current term are committed by counting; all earlier entries are committed with them (paper 5.4.2, figure
 * 8).
 */
export function advanceCommit(state: RaftState): void {
  const leaderState = leaderStateOf(state);
  const { log, members } = state;
  const committed = committedIndex(members.current, (voter) => matchOf(state, leaderState, voter));
  if (committed > log.commit && log.term(committed) === state.term) {
    log.commitTo(committed);
    if (hasCommittedInTerm(state)) leaderState.reads.addPostponed(log.commit);
    leaveJointPhase(state);
    stepDownWhenRemoved(state);
  }
  leaderState.uncommitted.removeTo(Math.min(log.commit, log.storedIndex));
}

/**
 * Handles a read at the leader. The read is answered immediately if `mode` is `lease` and the leader's lease
 * is valid, or if this server is the only voter. Otherwise the read waits until a quorum has answered a new
 * heartbeat.
 */
export function readIndex(state: RaftState, context: number, mode: 'index' | 'lease'): void {
  const { reads, sentTimeoutNow } = leaderStateOf(state);
  const known = hasCommittedInTerm(state);
  const leased = mode === 'lease' && !sentTimeoutNow && reads.leaseHolds(state.ticks);
  if (known && (isSingleVoter(state) || leased)) state.reads.push({ context, index: state.log.commit });
  else if (reads.isFull) state.reads.push({ context, index: null });
  else if (known) reads.add(context, state.log.commit);
  else reads.postpone(context);
}

function handleHeartbeatResponse(
  state: RaftState,
  peer: Progress,
  { round, lostAfter }: HeartbeatResponse,
): void {
  const leaderState = leaderStateOf(state);
  const { reads } = leaderState;
  peer.resume();
  if (lostAfter !== undefined && lostAfter < peer.match) peer.reset();
  if (peer.match < state.log.lastIndex) peer.mayHaveLost = true;
  if (leaderState.transfer?.to === peer.id) sendTimeoutNow(state, leaderState);
  if (round <= peer.round || round > reads.round) return;
  peer.round = round;
  const answered = committedIndex(state.members.current, (voter) =>
    voter === state.id ? reads.round : (leaderState.peer(voter)?.round ?? 0),
  );
  confirmReads(state, answered);
}

function handleAppendResponse(state: RaftState, peer: Progress, answer: AppendResponse): void {
  if (answer.session !== undefined && answer.session !== peer.session) return;
  if (answer.rejected) {
    const { hintIndex, hintTerm, index } = answer;
    peer.reject(index, state.log.findConflictByTerm(hintIndex, hintTerm));
    return;
  }
  handleAcknowledgement(state, peer, answer.index);
}

function handleAcknowledgement(state: RaftState, peer: Progress, index: number): void {
  assert(index <= state.log.lastIndex, `${peer.id} has no entry that its leader does not have`);
  if (index < peer.match) return;
  peer.acknowledge(index);
  if (peer.state === 'probe' || (peer.state === 'snapshot' && hasCaughtUp(state, peer)))
    peer.becomeReplicate();
  const leaderState = leaderStateOf(state);
  if (leaderState.transfer?.to === peer.id) sendTimeoutNow(state, leaderState);
  advanceCommit(state);
}

/**
 * Whether the follower has the snapshot, or can continue without it because the leader still has the entries
 * it needs.
 */
function hasCaughtUp({ log }: RaftState, { match, pendingSnapshot }: Progress): boolean {
  return (
    match + 1 >= log.view.firstIndex() || (pendingSnapshot !== null && match >= pendingSnapshot.meta.index)
  );
}

/** Whether a quorum responded within the last `ticks` (thesis 6.2). */
export function isQuorumActive(state: RaftState, leaderState: LeaderState, ticks: number): boolean {
  return isQuorum(state.members.current, (voter) => {
    const lastActiveTicks = leaderState.peer(voter)?.lastActiveTicks ?? Number.NEGATIVE_INFINITY;
    return voter === state.id || state.ticks - lastActiveTicks < ticks;
  });
}

function matchOf(state: RaftState, leaderState: LeaderState, voter: ServerId): number {
  return voter === state.id ? state.log.storedIndex : (leaderState.peer(voter)?.match ?? 0);
}

/**
 * Appends the entry that ends joint consensus, once the joint membership is committed. The leader does this
 * even if an earlier leader started the change.
 */
function leaveJointPhase(state: RaftState): void {
  const { latest, current } = state.members;
  if (current.outgoing === null || latest.index > state.log.commit || !hasCommittedInTerm(state)) return;
  if (leaderStateOf(state).transfer !== null) return;
  appendEntries(state, 'membership', [encodeMembership(leaveJoint(current))]);
}

/**
 * Steps down once the entry that removes this leader from the voters is committed (thesis 4.2.2). Before
 * that, the leader sends the new commit index and tells an up-to-date voter to start an election, so that no
 * server has to wait for an election timeout.
 */
function stepDownWhenRemoved(state: RaftState): void {
  const { latest, current } = state.members;
  if (latest.index > state.log.commit || isVoter(current, state.id)) return;
  const leaderState = leaderStateOf(state);
  replicate(state, leaderState);
  const voters = leaderState.peers.filter((peer) => current.voters.includes(peer.id));
  const successor = voters.find((peer) => peer.match === state.log.lastIndex);
  if (successor !== undefined) state.send({ type: 'timeoutNow', to: successor.id });
  state.becomeFollower(state.term, null);
}
