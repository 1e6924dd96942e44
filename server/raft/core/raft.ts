/**
 * The Raft core: elects a leader and replicates the log. See docs/internals/raft.md, which begins with the
 * transcript of a run.
 *
 *                       election timeout            won pre-vote              won election
 *      ┌──────────┐ ─────────────────▶ ┌──────────────┐ ──────▶ ┌───────────┐ ────▶ ┌────────┐
 *      │ follower │                    │ preCandidate │         │ candidate │       │ leader │
 *      └──────────┘ ◀───────────────── └──────────────┘         └───────────┘       └────────┘
 *           ▲  │      lost, or there is a leader                      │ ▲                │
 *           │  └── leadership transfer (`timeoutNow`) ────────────────┼─┘                │
 *           └─────────────────────────────────────────────────────────┴─ higher term ────┘
 *                    a leader also steps down without a quorum, with a blocked disk, or when it was removed
 *
 * The core does no I/O, reads no clock and draws no random numbers. `server/raft/consensus/raft-node.ts`
 * passes in messages (`step`), time (`tick`) and completed work (`stored`, `applied`, …), and calls `ready()`
 * after each input for what to do. The same inputs always give the same outputs.
 */

import { assert } from '../../../proto/assert.ts';
import type { HardState, Membership, RaftMessage, ServerId, SnapshotMeta } from '../../../proto/raft/raft.ts';
import type { Random } from '../../../proto/runtime/host.ts';
import { countOwnVote, startPreVote, stepCandidate } from './candidate.ts';
import { completeConfig, leaseEndTicks, type RaftConfig } from './config.ts';
import { respondToVote, stepFollower } from './follower.ts';
import { advanceCommit, flushLeader, isQuorumActive, readIndex, stepLeader, tickLeader } from './leader.ts';
import { startTransfer, type TransferResult } from './leadership-transfer.ts';
import { RaftLog } from './log.ts';
import { isVoter, MembershipHistory, type MembershipTarget } from './membership.ts';
import { type ChangeResult, type ProposeResult, proposeCommands, proposeMembership } from './propose.ts';
import type { LogView, PeerStatus, RaftStatus, Ready, Role, SoftState, Write } from './ready.ts';
import { RaftState } from './state.ts';

export type { RaftConfig } from './config.ts';
export type { TransferResult } from './leadership-transfer.ts';
export type { MembershipTarget } from './membership.ts';
export type { ChangeResult, ProposeResult } from './propose.ts';

/**
 * After losing its connection to the leader, a follower starts a pre-vote early (`leaderDisconnected`), and
 * repeats it once after this many ticks. Another server may have ignored the first attempt, because the
 * leader's lease ended a tick later there. If that server cannot win an election itself, the cluster would
 * otherwise wait for a full election timeout.
 */
const preVoteRetryTicks = 2;

export interface RaftOptions {
  readonly id: ServerId;
  readonly random: Random;
  readonly log: LogView;
  readonly hardState: HardState;
  /**
   * Index of the last entry that the state machine has applied. It is at least the index of the state
   * machine's snapshot.
   */
  readonly applied: number;
  /**
   * The current membership, with its log index in `membershipIndex`. It is the newest membership in the log,
   * or else that of the snapshot, or else `origin`.
   */
  readonly membership: Membership;
  readonly membershipIndex: number;
  /** The membership before the first entry. Default: no members. */
  readonly origin?: Membership;
  readonly config?: Partial<RaftConfig>;
  /**
   * Whether this server may vote and acknowledge entries. Pass false if its disk is damaged
   * (docs/internals/raft.md, Damaged disks). Default: true.
   */
  readonly mayVote?: boolean;
  /**
   * Number of ticks after the start during which this server does not vote. Default: 0. If leaders answer
   * reads from their lease, set it to `electionTicks`. Just before its restart, this server may have answered
   * a heartbeat, and the leader relies on it not to vote for anyone else during the lease.
   */
  readonly noVoteTicks?: number;
}

export class Raft {
  readonly #state: RaftState;
  /** Term, vote and commit index that were last passed to the disk. */
  #writtenHardState: HardState;
  #reportedSoftState: SoftState;

  constructor(options: RaftOptions) {
    const { id, random, log: view, hardState, applied, membership, membershipIndex } = options;
    const mayVote = options.mayVote ?? true;
    // If the disk is damaged, do not advance the commit index beyond what is applied, because entries after
    // the snapshot may be missing.
    const commit = mayVote ? Math.max(hardState.commit, applied, view.snapshot()?.index ?? 0) : applied;
    const log = new RaftLog(view, { commit, applied });
    if (mayVote) {
      log.assertConsistent();
      assert(hardState.term >= log.lastTerm, 'no entry has a later term than the hard state');
    }
    this.#state = new RaftState({
      id,
      random,
      config: completeConfig(options.config),
      hardState,
      log,
      members: new MembershipHistory({ index: membershipIndex, membership }, options.origin),
      mayVote,
      noVoteTicks: options.noVoteTicks ?? 0,
    });
    this.#writtenHardState = hardState;
    this.#reportedSoftState = this.#softState();
  }

  /**
   * Advances time by one tick. After a pause of the process, call this once, not once for each missed tick.
   * If `mayCampaign` is false, this tick starts no election.
   *
   * `graceTicks` is how much longer than the election timeout a follower waits for its leader, and a leader
   * for its quorum and its disk. It does not lengthen the leader's lease, so the servers need not agree on
   * it.
   */
  tick(mayCampaign = true, graceTicks = 0): void {
    const state = this.#state;
    state.ticks++;
    if (state.role === 'leader') {
      tickLeader(state, graceTicks);
      return;
    }
    state.electionElapsed++;
    const extraTicks = state.leader === null ? state.slowElectionTicks : graceTicks;
    if (state.electionElapsed < state.electionTimeout + extraTicks) return;
    state.setLeader(null);
    if (mayCampaign && state.canCampaign) startPreVote(state);
  }

  /**
   * Starts a pre-vote before the election timeout if the connection to the leader is lost. Call this after
   * each tick while there is no connection. A lost connection does not prove that the leader has stopped, so
   * the pre-vote starts only after the leader's lease has ended. Servers that still hear from the leader
   * ignore the pre-vote.
   */
  leaderDisconnected(): void {
    const state = this.#state;
    if (state.role !== 'follower' || state.leader === null || !state.canCampaign) return;
    if (state.electionElapsed < leaseEndTicks(state.config)) return;
    startPreVote(state);
    if (this.#state.role === 'preCandidate') state.electionTimeout = preVoteRetryTicks;
  }

  /** Handles a message of a peer. Late and misdirected messages have no effect. */
  step(message: RaftMessage): void {
    const state = this.#state;
    if (message.to !== state.id || message.from === state.id) return;
    if (message.term > state.term && !this.#acceptsHigherTerm(message)) return;
    if (message.type === 'vote') {
      respondToVote(state, message);
      return;
    }
    if (message.term < state.term) {
      this.#rejectOldLeader(message);
      return;
    }
    if (isFromLeader(message) && (state.role === 'preCandidate' || state.role === 'candidate')) {
      state.becomeFollower(message.term, message.from);
    }
    this.#stepRole(message);
  }

  /**
   * Appends commands to the log, either all of them or none. A command can still be lost until it appears in
   * `Ready.committed`.
   */
  propose(data: readonly Uint8Array[]): ProposeResult {
    return proposeCommands(this.#state, data);
  }

  /**
   * Requests the index for a linearizable read. The answer comes in `Ready.reads`, with index null when it
   * failed. Only the leader can answer.
   */
  read(context: number, mode: 'index' | 'lease'): void {
    const state = this.#state;
    if (state.role === 'leader') readIndex(state, context, mode);
    else state.reads.push({ context, index: null });
  }

  transferLeadership(to: ServerId): TransferResult {
    return startTransfer(this.#state, to);
  }

  changeMembership(target: MembershipTarget): ChangeResult {
    return proposeMembership(this.#state, target);
  }

  /**
   * Returns what the caller must do next (send messages, write to disk, apply entries), or null if there is
   * nothing to do. Each item is returned only once.
   */
  ready(): Ready | null {
    const state = this.#state;
    if (state.role === 'leader') flushLeader(state);
    const write = this.#takeWrite();
    // No new batch of entries is applied while a snapshot is about to replace them.
    const committed = state.snapshotFetch === null ? state.log.nextCommitted(state.config.applyBytesMax) : [];
    const fetchSnapshot = this.#takeFetch();
    const softState = this.#takeSoftState();
    const { reads, cancelsFetch: cancelFetch } = state;
    const idle = write === null && fetchSnapshot === null && softState === null && state.messages.isEmpty;
    if (idle && !cancelFetch && committed.length === 0 && reads.length === 0) return null;
    state.reads = [];
    state.cancelsFetch = false;
    return {
      ...state.messages.take(),
      write,
      committed,
      reads,
      cancelFetch,
      fetchSnapshot,
      softState,
    };
  }

  /** Reports that the write with this token and all earlier writes are durable. */
  stored(token: number): void {
    const state = this.#state;
    state.noteWriteTime(state.log.oldestWriteAge(state.ticks));
    const hardState = state.log.stored(token);
    if (hardState !== null) state.durableHardState = hardState;
    countOwnVote(state);
    if (state.role === 'leader') advanceCommit(state);
  }

  /** Reports that the state machine has applied all entries up to `index`. */
  applied(index: number): void {
    this.#state.log.appliedTo(index);
  }

  /**
   * Reports that the snapshot from `Ready.fetchSnapshot` is durable and has replaced the state machine and
   * the log.
   */
  snapshotInstalled(meta: SnapshotMeta): void {
    const state = this.#state;
    const { snapshotFetch } = state;
    assert(
      snapshotFetch !== null && snapshotFetch.meta.index === meta.index,
      'the installed snapshot is the requested one',
    );
    state.snapshotFetch = null;
    state.log.reset(meta);
    state.members.reset({ index: meta.membershipIndex, membership: meta.membership });
    if (state.leader === null) return;
    const session = snapshotFetch.term === state.term ? snapshotFetch.session : undefined;
    const answer = { rejected: false, index: meta.index, hintIndex: 0, hintTerm: 0, session };
    state.send({ type: 'appendResponse', to: state.leader, ...answer });
  }

  /**
   * Reports that the snapshot could not be fetched or was damaged. The state machine and the log are
   * unchanged.
   */
  snapshotFailed(): void {
    this.#state.snapshotFetch = null;
  }

  /**
   * Tells the leader that the transfer of a snapshot to this peer has ended. After a success, the peer
   * acknowledges the snapshot itself. After a failure, the leader waits for the peer's next message before it
   * tries again.
   */
  snapshotSent(peer: ServerId, ok: boolean): void {
    const progress = this.#state.leaderState?.peer(peer);
    if (ok || progress === undefined || progress.pendingSnapshot === null) return;
    progress.becomeProbe(progress.match + 1);
    progress.pause();
  }

  /** Tells the leader that a message to the peer was lost, so that it goes back to probing the peer's log. */
  unreachable(peer: ServerId): void {
    const progress = this.#state.leaderState?.peer(peer);
    if (progress?.state === 'replicate') progress.becomeProbe(progress.match + 1);
  }

  /**
   * Invalidates the leader's lease, so that reads wait until a quorum has answered a new heartbeat. Call this
   * after the process was paused.
   */
  expireLease(): void {
    this.#state.leaderState?.reads.expireLease();
  }

  /**
   * Whether a leader has heard from a quorum, or a follower from its leader, within the election timeout.
   * `graceTicks` do not count.
   */
  get isInContact(): boolean {
    const state = this.#state;
    if (state.leaderState !== null)
      return isQuorumActive(state, state.leaderState, state.config.electionTicks);
    return state.leader !== null && state.electionElapsed < state.electionTimeout;
  }

  /** Whether this server leads and has no peer, not even a learner or a server that was just removed. */
  get isAlone(): boolean {
    return this.#state.leaderState?.peers.length === 0;
  }

  status(): RaftStatus {
    const { id, role, term, vote, leader, log, members } = this.#state;
    return {
      id,
      role,
      term,
      vote,
      leader,
      commit: log.commit,
      commitTerm: log.term(log.commit) ?? 0,
      applied: log.applied,
      lastIndex: log.lastIndex,
      lastTerm: log.lastTerm,
      membership: members.current,
      peers: this.#peerStatus(),
    };
  }

  /**
   * Handles a message with a higher term, usually by becoming a follower in that term. Returns false if the
   * message and its term must be ignored because of the current leader's lease.
   */
  #acceptsHigherTerm(message: RaftMessage): boolean {
    const state = this.#state;
    if (state.isInLease && !endsLease(message, state.role)) return false;
    if (message.type === 'vote' && message.pre) return true;
    // Do not adopt the higher term of a granted pre-vote. That is the term of the planned election, which has
    // not started yet.
    if (message.type === 'voteResponse' && message.pre && message.granted) return true;
    state.becomeFollower(message.term, isFromLeader(message) ? message.from : null);
    return true;
  }

  /**
   * Answers a leader of an older term with this server's higher term, so that the leader steps down.
   * Otherwise this server could never rejoin: it does not follow that leader, and the other servers ignore
   * its vote requests while they have a leader.
   */
  #rejectOldLeader(message: RaftMessage): void {
    const state = this.#state;
    if (!state.mayVote) return;
    const to = message.from;
    if (message.type === 'heartbeat') state.send({ type: 'heartbeatResponse', to, round: 0 });
    if (message.type !== 'append' && message.type !== 'snapshot') return;
    const index = message.type === 'append' ? message.prevIndex : message.meta.index;
    state.send({ type: 'appendResponse', to, rejected: true, index, hintIndex: 0, hintTerm: 0 });
  }

  #stepRole(message: RaftMessage): void {
    const state = this.#state;
    if (state.role === 'follower') stepFollower(state, message);
    else if (state.role === 'leader') {
      assert(
        !isFromLeader(message),
        `term ${state.term} has one leader, not ${state.id} and ${message.from}`,
      );
      stepLeader(state, message);
    } else stepCandidate(state, message);
  }

  /**
   * Returns the next write for the disk, or null if nothing has to be written. A changed commit index alone
   * causes no write, and is saved along with the next change.
   */
  #takeWrite(): Write | null {
    const { term, vote, log, ticks } = this.#state;
    const changed = term !== this.#writtenHardState.term || vote !== this.#writtenHardState.vote;
    if (!changed && !log.hasUnwritten) return null;
    const hardState =
      changed || log.commit > this.#writtenHardState.commit ? { term, vote, commit: log.commit } : null;
    this.#writtenHardState = hardState ?? this.#writtenHardState;
    return log.takeWrite(hardState, ticks);
  }

  #takeFetch(): Ready['fetchSnapshot'] {
    const { snapshotFetch } = this.#state;
    if (snapshotFetch === null || snapshotFetch.requested) return null;
    snapshotFetch.requested = true;
    return { from: snapshotFetch.from, meta: snapshotFetch.meta };
  }

  #takeSoftState(): SoftState | null {
    const now = this.#softState();
    const { role, term, leader } = this.#reportedSoftState;
    if (now.role === role && now.term === term && now.leader === leader) return null;
    this.#reportedSoftState = now;
    return now;
  }

  #softState(): SoftState {
    const { role, term, leader } = this.#state;
    return { role, term, leader };
  }

  #peerStatus(): PeerStatus[] {
    const { leaderState, members, ticks } = this.#state;
    const peers = leaderState?.peers.filter((peer) => peer.removedTicks === null) ?? [];
    return peers.map(({ id, match, next, state, lastActiveTicks }) => {
      return {
        id,
        match,
        next,
        state,
        voter: isVoter(members.current, id),
        lastContactTicks: ticks - lastActiveTicks,
      };
    });
  }
}

function isFromLeader({ type }: RaftMessage): boolean {
  return type === 'append' || type === 'heartbeat' || type === 'snapshot';
}

/**
 * Whether this server must accept a message of a higher term although the lease of the current leader is
 * still running. The leader may answer reads during its lease only because its followers elect no new leader
 * in that time. A follower therefore accepts a higher term only from the leader of that term, or in a vote
 * request for a leadership transfer. It ignores late responses to requests that it sent in an earlier role.
 */
function endsLease(message: RaftMessage, role: Role): boolean {
  switch (message.type) {
    case 'vote':
      return message.transfer;
    case 'voteResponse':
    case 'appendResponse':
    case 'heartbeatResponse':
      // A leader must step down when a response has a higher term, because that server would keep rejecting
      // it. This is safe for the lease, since stepping down also ends the leader's reads.
      return role === 'leader';
    default:
      return true;
  }
}
