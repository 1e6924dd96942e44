/**
 * Leadership transfer (thesis 3.10). The leader brings the log of its chosen successor up to date, and then
 * tells that server to start an election at once.
 */
import type { ServerId } from '../../../proto/raft/raft.ts';
import type { LeaderState } from './leader-state.ts';
import type { RaftState } from './state.ts';

export type TransferResult = 'started' | 'notLeader' | 'self' | 'notVoter';

/**
 * Starts transferring leadership to the server `to`. This replaces a running transfer to another server.
 * Repeating the request for the same server does not extend the timeout.
 */
export function startTransfer(state: RaftState, to: ServerId): TransferResult {
  const { leaderState } = state;
  if (leaderState === null) return 'notLeader';
  if (to === state.id) return 'self';
  if (!state.members.current.voters.includes(to)) return 'notVoter';
  if (leaderState.transfer?.to === to) return 'started';
  leaderState.transfer = { to, sinceTicks: state.ticks };
  sendTimeoutNow(state, leaderState);
  return 'started';
}

/**
 * Tells the chosen successor to start an election, if its log is up to date. This is called again on each
 * response from the successor, because the message may be lost.
 */
export function sendTimeoutNow(state: RaftState, leaderState: LeaderState): void {
  const { transfer } = leaderState;
  const target = transfer === null ? undefined : leaderState.peer(transfer.to);
  if (target === undefined || target.match !== state.log.lastIndex) return;
  leaderState.sentTimeoutNow = true;
  state.send({ type: 'timeoutNow', to: target.id });
}

/**
 * Gives up a leadership transfer that has not succeeded within an election timeout, so that the leader
 * accepts proposals again.
 */
export function endTransferWhenLate(state: RaftState, leaderState: LeaderState): void {
  const { transfer } = leaderState;
  if (transfer === null || state.ticks - transfer.sinceTicks < state.config.electionTicks) return;
  leaderState.transfer = null;
}
