/**
 * State that all roles share, and the transitions between roles. Only the files in this folder read and
 * change it.
 *
 * On a disk that is always slow, a server adds twice the time of a write to its timeouts, so that such a disk
 * causes no elections.
 */
import { assert } from '../../../proto/assert.ts';
import type { HardState, RaftMessage, ServerId, SnapshotMeta } from '../../../proto/raft/raft.ts';
import type { Random } from '../../../proto/runtime/host.ts';
import type { RaftConfig } from './config.ts';
import type { LeaderState } from './leader-state.ts';
import type { RaftLog } from './log.ts';
import { isVoter, type MembershipHistory } from './membership.ts';
import { MessageBuffer } from './message-buffer.ts';
import type { ReadState, Role } from './ready.ts';

/**
 * A message without the fields that `send` adds. `term` is given only when it differs from the current one.
 */
export type MessageDraft<M = RaftMessage> = M extends RaftMessage
  ? Omit<M, 'from' | 'term'> & { term?: number }
  : never;

export interface SnapshotFetch {
  readonly from: ServerId;
  readonly meta: SnapshotMeta;
  readonly term: number;
  readonly session: number | undefined;
  /** Whether the fetch was requested through `Ready.fetchSnapshot`. */
  requested: boolean;
}

export interface RaftStateOptions {
  readonly id: ServerId;
  readonly random: Random;
  readonly config: RaftConfig;
  readonly hardState: HardState;
  readonly log: RaftLog;
  readonly members: MembershipHistory;
  readonly mayVote: boolean;
  readonly noVoteTicks: number;
}

/** A write that takes fewer ticks than this is not slow: two such writes fit into an election timeout. */
const slowWriteTicksMin = 3;
/** The timeouts grow for writes of up to this many ticks. A disk that is even slower counts as stuck. */
const slowWriteTicksMax = 100;
/**
 * Number of elections in a row that may fail, as after a split vote, before a candidate waits longer for the
 * votes.
 */
const quickElections = 2;

export class RaftState {
  readonly id: ServerId;
  readonly config: RaftConfig;
  readonly log: RaftLog;
  readonly members: MembershipHistory;
  readonly mayVote: boolean;
  readonly messages = new MessageBuffer();
  role: Role = 'follower';
  term: number;
  vote: ServerId | null;
  leader: ServerId | null = null;
  /** Term and vote on disk. */
  durableHardState: HardState;
  /** First response of each voter in the current election, including the server's own vote. */
  readonly votes = new Map<ServerId, boolean>();
  /** The state that only a leader has, or null while this server is not the leader. */
  leaderState: LeaderState | null = null;
  /**
   * The snapshot that this server is fetching, if any. During the fetch, the log does not change and this
   * server starts no elections.
   */
  snapshotFetch: SnapshotFetch | null = null;
  /** Whether the next `Ready` must cancel a snapshot fetch that was already requested. */
  cancelsFetch = false;
  /** Whether an append of a leader has matched this server's log since the start. */
  hasAcceptedAppend = false;
  reads: ReadState[] = [];
  /** Ticks since the start. */
  ticks = 0;
  /** Ticks since the election timer was reset. */
  electionElapsed = 0;
  /** Value of `electionElapsed` at which an election starts. */
  electionTimeout = 0;
  /** How many ticks the recent writes of this server took, or 0 if they were not slow. */
  #slowWriteTicks = 0;
  /** Number of elections that this server has started since it last knew a leader. */
  #elections = 0;
  readonly #random: Random;
  readonly #noVoteTicks: number;

  constructor(start: RaftStateOptions) {
    this.id = start.id;
    this.config = start.config;
    this.log = start.log;
    this.members = start.members;
    this.mayVote = start.mayVote;
    this.#random = start.random;
    this.#noVoteTicks = start.noVoteTicks;
    this.term = start.hardState.term;
    this.vote = start.hardState.vote;
    this.durableHardState = start.hardState;
    this.#randomizeElectionTimeout();
  }

  /**
   * Makes this server a follower. Its vote is cleared only if the term changes, because a second vote in the
   * same term could elect two leaders (paper 5.2).
   */
  becomeFollower(term: number, leader: ServerId | null): void {
    assert(term >= this.term, 'terms do not decrease');
    assert(Number.isSafeInteger(term), 'a term is a safe integer');
    if (term > this.term) {
      this.setLeader(null);
      this.messages.dropAfterWrite();
      this.term = term;
      this.vote = null;
    }
    if (this.role !== 'follower') this.#leaveRole();
    this.setLeader(leader);
  }

  /** Makes this server a pre-candidate, without changing its term or vote. */
  becomePreCandidate(): void {
    assert(this.role !== 'leader', 'a leader does not campaign');
    this.role = 'preCandidate';
    this.#startCampaign();
  }

  becomeCandidate(): void {
    assert(this.role !== 'leader', 'a leader does not campaign');
    this.role = 'candidate';
    this.messages.dropAfterWrite();
    this.term++;
    this.vote = this.id;
    this.#elections++;
    this.#startCampaign();
  }

  becomeLeader(leaderState: LeaderState): void {
    assert(this.role === 'candidate', 'only a candidate becomes leader');
    assert(this.ownVoteIsDurable, 'the vote for itself is on disk');
    this.role = 'leader';
    this.leaderState = leaderState;
    this.votes.clear();
    this.setLeader(this.id);
  }

  setLeader(leader: ServerId | null): void {
    if (leader === this.leader) return;
    this.leader = leader;
    if (leader !== null) this.#elections = 0;
    if (leader === null || this.snapshotFetch === null || this.snapshotFetch.from === leader) return;
    // Abandon the snapshot fetch from the old leader, which may be down and would block the fetch until it
    // times out. The new leader will send entries or offer its own snapshot.
    this.cancelsFetch = this.snapshotFetch.requested;
    this.snapshotFetch = null;
  }

  resetElectionTimer(): void {
    this.electionElapsed = 0;
  }

  send(draft: MessageDraft): void {
    const message = { from: this.id, term: this.term, ...draft } as RaftMessage;
    this.messages.add(message, this.durableHardState.term === this.term);
  }

  /**
   * Whether this server must refuse to vote, because a leader may still be answering reads from its lease.
   * This is the case if this server is the leader, has recently heard from a leader, or has just restarted
   * and may have answered a heartbeat before that.
   */
  get isInLease(): boolean {
    if (this.role === 'leader' || this.ticks < this.#noVoteTicks) return true;
    return this.leader !== null && this.electionElapsed < this.config.electionTicks;
  }

  get canCampaign(): boolean {
    if (!this.mayVote || this.role === 'leader' || this.snapshotFetch !== null || this.isDiskStuck())
      return false;
    return isVoter(this.members.current, this.id) || this.#wasVoter;
  }

  /**
   * Whether a membership change that may not be committed yet has removed this server from the voters. Such a
   * server still starts elections, without counting its own vote. It may be needed as the leader, because it
   * can have entries that none of the new voters have yet (thesis 4.2.2).
   */
  get #wasVoter(): boolean {
    const { latest } = this.members;
    if (latest.index <= this.log.commit) return false;
    return isVoter(this.members.previous(this.log).membership, this.id);
  }

  /** Whether this server's vote for itself in the current term is on disk. */
  get ownVoteIsDurable(): boolean {
    return this.durableHardState.term === this.term && this.durableHardState.vote === this.id;
  }

  /**
   * Whether a disk write has been pending for a whole election timeout longer than this disk needs. Such a
   * server must not be the leader. A write may have to wait for the previous write, so it may need the time
   * of two.
   */
  isDiskStuck(timeoutTicks = this.config.electionTicks): boolean {
    return this.log.oldestWriteAge(this.ticks) >= timeoutTicks + 2 * this.#slowWriteTicks;
  }

  /**
   * Records how many ticks a write took. A slow write counts at once, and each faster write halves its
   * effect.
   */
  noteWriteTime(ticks: number): void {
    const recentTicks = Math.max(Math.min(ticks, slowWriteTicksMax), Math.floor(this.#slowWriteTicks / 2));
    this.#slowWriteTicks = recentTicks < slowWriteTicksMin ? 0 : recentTicks;
  }

  /**
   * Ticks that are added to the election timeout while there is no leader, so that an election can finish on
   * slow disks. An election needs two writes in a row: the candidate's vote, then the vote of another server.
   * For example, writes of 2 s add 4 s. A candidate cannot measure the disks of the other servers, so it also
   * waits longer with each election that has failed. With fast disks, nothing is added.
   */
  get slowElectionTicks(): number {
    if (this.leader !== null) return 0;
    const failed = this.role === 'candidate' ? Math.max(0, this.#elections - quickElections) : 0;
    return (
      2 * Math.max(this.#slowWriteTicks, Math.min(failed * this.config.electionTicks, slowWriteTicksMax))
    );
  }

  #startCampaign(): void {
    this.votes.clear();
    this.setLeader(null);
    this.resetElectionTimer();
    this.#randomizeElectionTimeout();
  }

  /**
   * Returns to the follower role. The election timer is reset only if this server was the leader. Otherwise a
   * candidate that has a higher term but cannot win could keep delaying this server's own election.
   */
  #leaveRole(): void {
    if (this.role === 'leader') this.resetElectionTimer();
    for (const context of this.leaderState?.reads.drain() ?? []) this.reads.push({ context, index: null });
    this.role = 'follower';
    this.leaderState = null;
    this.votes.clear();
    this.#randomizeElectionTimeout();
  }

  /**
   * Picks a new random election timeout. This happens at each role change, so that servers rarely start
   * elections at the same time (paper 5.2).
   */
  #randomizeElectionTimeout(): void {
    const { electionTicks } = this.config;
    this.electionTimeout = electionTicks + Math.floor(this.#random.unit() * electionTicks);
  }
}
