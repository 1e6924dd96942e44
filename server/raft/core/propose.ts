/** Proposals to the leader: commands and membership changes. */
import { assert } from '../../../proto/assert.ts';
import type { ServerId } from '../../../proto/raft/raft.ts';
import { advanceCommit, appendEntries, hasCommittedInTerm } from './leader.ts';
import { sizeOf } from './log.ts';
import { encodeMembership, enterJoint, type MembershipTarget, validateMembership } from './membership.ts';
import type { RaftState } from './state.ts';

/**
 * Index and term of the first appended entry. The proposal has succeeded if the entry that is later committed
 * at this index has this term.
 */
export interface Appended {
  readonly index: number;
  readonly term: number;
}

export interface ProposeRefused {
  readonly refused: 'notLeader' | 'transferring' | 'full';
  readonly leader: ServerId | null;
}

export interface ChangeRefused {
  /**
   * `notReady`: the leader has not yet committed an entry of its own term, so it does not know whether an
   * earlier change is complete. `pending`: another change is in progress. `ambiguous`: a server is named
   * twice.
   */
  readonly refused: 'notLeader' | 'transferring' | 'notReady' | 'pending' | 'noVoters' | 'ambiguous';
  readonly leader: ServerId | null;
}

export type ProposeResult = Appended | ProposeRefused;
export type ChangeResult = Appended | ChangeRefused;

/**
 * Appends each element of `data` as one command entry, in order. Either all of them are appended, or none.
 */
export function proposeCommands(state: RaftState, data: readonly Uint8Array[]): ProposeResult {
  const { leaderState, leader, config, term } = state;
  assert(data.length > 0, 'a proposal has at least one command');
  if (leaderState === null) return { refused: 'notLeader', leader };
  if (leaderState.transfer !== null) return { refused: 'transferring', leader };
  const bytes = data.reduce((sum, each) => sum + sizeOf({ data: each }), 0);
  const { uncommitted } = leaderState;
  // If nothing else is uncommitted, accept a proposal even if it exceeds the limit. It could otherwise never
  // be accepted.
  if (uncommitted.bytes > 0 && uncommitted.bytes + bytes > config.uncommittedBytesMax)
    return { refused: 'full', leader };
  return { index: appendEntries(state, 'command', data), term };
}

/**
 * Starts a membership change. If the change needs joint consensus, the leader later appends the entry that
 * ends it, without another call.
 */
export function proposeMembership(state: RaftState, target: MembershipTarget): ChangeResult {
  const { leader, leaderState, log, members, term } = state;
  if (leaderState === null) return { refused: 'notLeader', leader };
  if (leaderState.transfer !== null) return { refused: 'transferring', leader };
  const fault = validateMembership(target);
  if (fault !== null) return { refused: fault, leader };
  if (!hasCommittedInTerm(state)) return { refused: 'notReady', leader };
  if (members.current.outgoing !== null || members.latest.index > log.commit)
    return { refused: 'pending', leader };
  const index = appendEntries(state, 'membership', [encodeMembership(enterJoint(members.current, target))]);
  advanceCommit(state);
  return { index, term };
}
