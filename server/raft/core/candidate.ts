/** Elections: a pre-vote first (thesis 9.6), then the vote (paper 5.2). */
import type { RaftMessage, ServerId, VoteResponse } from '../../../proto/raft/raft.ts';
import { becomeLeader } from './leader.ts';
import { isVoter, memberIds } from './membership.ts';
import { voteResult } from './quorum.ts';
import type { RaftState } from './state.ts';

/**
 * Starts a pre-vote. It does not raise the term, so a server that was cut off does not depose a healthy
 * leader when it returns.
 */
export function startPreVote(state: RaftState): void {
  state.becomePreCandidate();
  requestVotes(state, { pre: true, transfer: false });
  recordVote(state, state.id, true);
}

/**
 * Starts an election in a new term. The server's own vote is counted only once it is on disk; see
 * `countOwnVote`.
 */
export function startElection(state: RaftState, { transfer }: { transfer: boolean }): void {
  state.becomeCandidate();
  requestVotes(state, { pre: false, transfer });
}

/** Counts a candidate's vote for itself, once its term and vote are durable. */
export function countOwnVote(state: RaftState): void {
  if (state.role === 'candidate' && state.ownVoteIsDurable) recordVote(state, state.id, true);
}

/**
 * Handles a message while this server is a candidate or pre-candidate. Messages from a leader of this term
 * never arrive here, because `raft.ts` first turns the server into a follower.
 */
export function stepCandidate(state: RaftState, message: RaftMessage): void {
  if (message.type !== 'voteResponse' || !isForThisElection(state, message)) return;
  recordVote(state, message.from, message.granted);
}

/**
 * Whether a response belongs to the current election. A pre-vote response never counts in a real election, or
 * vice versa.
 */
function isForThisElection(state: RaftState, answer: VoteResponse): boolean {
  if (answer.pre !== (state.role === 'preCandidate')) return false;
  const askedTerm = answer.pre && answer.granted ? state.term + 1 : state.term;
  return answer.term === askedTerm;
}

/**
 * Records a vote and acts on the result if the election is decided. Only the first response of each voter
 * counts, and `voteResult` ignores servers that are not voters.
 */
function recordVote(state: RaftState, voter: ServerId, granted: boolean): void {
  const { current } = state.members;
  if (!state.votes.has(voter)) state.votes.set(voter, granted);
  const result = voteResult(current, state.votes);
  if (result === 'lost') state.becomeFollower(state.term, null);
  if (result !== 'won') return;
  if (state.role === 'preCandidate') startElection(state, { transfer: false });
  else if (state.ownVoteIsDurable) becomeLeader(state);
}

function requestVotes(state: RaftState, { pre, transfer }: { pre: boolean; transfer: boolean }): void {
  const { lastIndex, lastTerm } = state.log;
  const term = pre ? state.term + 1 : state.term;
  const { current } = state.members;
  for (const to of memberIds(current)) {
    if (to === state.id || !isVoter(current, to)) continue;
    state.send({ type: 'vote', to, term, pre, transfer, lastIndex, lastTerm });
  }
}
