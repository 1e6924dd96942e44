/**
 * Counts votes and acknowledgements. During joint consensus, a quorum needs a majority of the old voters and
 * a majority of the new voters (thesis 4.3).
 */
import { assert } from '../../../proto/assert.ts';
import type { Membership, ServerId } from '../../../proto/raft/raft.ts';

export type VoterSets = Pick<Membership, 'voters' | 'outgoing'>;

export type VoteResult = 'won' | 'lost' | 'open';

/** Returns the size of a majority: 2 of 2 voters, 2 of 3, 3 of 4, 3 of 5. */
export function majority(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

/** The highest index that a quorum has reached: with five voters at 7, 7, 6, 4 and 2 it is 6. */
export function committedIndex(sets: VoterSets, positionOf: (voter: ServerId) => number): number {
  const incoming = reachedByMajority(sets.voters, positionOf);
  return sets.outgoing === null ? incoming : Math.min(incoming, reachedByMajority(sets.outgoing, positionOf));
}

/** Whether the voters for which `has` is true are a quorum. */
export function isQuorum(sets: VoterSets, has: (voter: ServerId) => boolean): boolean {
  return committedIndex(sets, (voter) => (has(voter) ? 1 : 0)) === 1;
}

/**
 * Returns the state of an election. It is lost as soon as the voters that have not rejected the candidate
 * cannot form a quorum.
 */
export function voteResult(sets: VoterSets, votes: ReadonlyMap<ServerId, boolean>): VoteResult {
  if (isQuorum(sets, (voter) => votes.get(voter) === true)) return 'won';
  return isQuorum(sets, (voter) => votes.get(voter) !== false) ? 'open' : 'lost';
}

function reachedByMajority(voters: readonly ServerId[], positionOf: (voter: ServerId) => number): number {
  assert(voters.length > 0, 'there is at least one voter');
  const descending = voters.map(positionOf).sort((a, b) => b - a);
  return descending[majority(voters.length) - 1]!;
}
