/**
 * The Raft core: elects a leader and replicates the log. See docs/raft.md, which begins with the transcript of a run.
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
 * The core does no I/O, reads no clock and draws no random numbers. `server/consensus/raft-node.ts` passes in messages
 * (`step`), time (`tick`) and completed work (`stored`, `applied`, …), and calls `ready()` after each input for what to do.
 * The same inputs always give the same outputs.
 */

import { assert } from '../../proto/assert.ts';
import type { Random } from '../../proto/host.ts';
import type { HardState, Membership, RaftMessage, ServerId, SnapshotMeta } from '../../proto/raft.ts';
import { withKeys } from '../../proto/with-keys.ts';
import { countOwnVote, startPreVote, stepCandidate } from './candidate.ts';
import { completeConfig, leaseEndTicks, type RaftConfig } from './config.ts';
import { respondToVote, stepFollower } from './follower.ts';
import { advanceCommit, flushLeader, readIndex, stepLeader, tickLeader } from './leader.ts';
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

/** An early pre-vote is repeated once: the lease may end a tick later on a server that cannot win itself. */
const preVoteRetryTicks = 2;

export interface RaftOptions {
  readonly id: ServerId;
  readonly random: Random;
  readonly log: LogView;
  readonly hardState: HardState;
  /** Last entry that the state machine has applied: that of its snapshot, or a later one. */
  readonly applied: number;
  /** The newest membership in the log, otherwise that of the snapshot, otherwise `origin`; and its index. */
  readonly membership: Membership;
  readonly membershipIndex: number;
  /** The membership before the first entry. Default: no members. */
  readonly origin?: Membership;
  readonly config?: Partial<RaftConfig>;
  /** Default true. False when the disk is damaged: the server then does not vote or acknowledge (docs/raft.md, Damaged disks). */
  readonly mayVote?: boolean;
  /**
   * Ticks after the start during which this server does not vote. Default 0. It may have confirmed a lease just before it
   * restarted, so with lease reads this is `electionTicks`.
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
    // With a damaged disk nothing more is applied: entries after the snapshot may be missing.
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

  /** One tick has passed. After a pause this is called once, not once for each missed tick. */
  tick(): void {
    const state = this.#state;
    state.ticks++;
    if (state.role === 'leader') {
      tickLeader(state);
      return;
    }
    state.electionElapsed++;
    if (state.electionElapsed < state.electionTimeout) return;
    state.setLeader(null);
    if (state.canCampaign) startPreVote(state);
  }

  /**
   * Called after each tick while there is no connection to the leader. That does not prove that the leader has stopped, so the election
   * starts only when its lease has ended. Servers that still have a leader ignore the pre-vote.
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

  /** Appends commands, all or none. They may still be lost until they appear in `Ready.committed`. */
  propose(data: readonly Uint8Array[]): ProposeResult {
    return proposeCommands(this.#state, data);
  }

  /**
   * Requests the index for a linearizable read. The answer comes in `Ready.reads`, with index null when it failed. Only the leader
   * can answer.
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

  /** Everything to do now, or null. Each item is returned once. */
  ready(): Ready | null {
    const state = this.#state;
    if (state.role === 'leader') flushLeader(state);
    const write = this.#takeWrite();
    // Entries are not applied while a snapshot is about to replace them.
    const committed = state.snapshotFetch === null ? state.log.nextCommitted(state.config.applyBytesMax) : [];
    const fetchSnapshot = this.#takeFetch();
    const softState = this.#takeSoftState();
    const { reads, cancelsFetch: cancelFetch } = state;
    const idle = write === null && fetchSnapshot === null && softState === null && state.messages.isEmpty;
    if (idle && !cancelFetch && committed.length === 0 && reads.length === 0) return null;
    state.reads = [];
    state.cancelsFetch = false;
    return withKeys(state.messages.take(), {
      write,
      committed,
      reads,
      cancelFetch,
      fetchSnapshot,
      softState,
    });
  }

  /** The write with this token and all earlier ones are durable. */
  stored(token: number): void {
    const state = this.#state;
    const hardState = state.log.stored(token);
    if (hardState !== null) state.durableHardState = hardState;
    countOwnVote(state);
    if (state.role === 'leader') advanceCommit(state);
  }

  /** The state machine has applied everything up to `index`. */
  applied(index: number): void {
    this.#state.log.appliedTo(index);
  }

  /** The snapshot of `Ready.fetchSnapshot` is durable and has replaced the state machine and the log. */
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

  /** The snapshot could not be fetched or was damaged; state machine and log are unchanged. */
  snapshotFailed(): void {
    this.#state.snapshotFetch = null;
  }

  /**
   * Leader: the transfer of a snapshot to this peer ended. After a success the peer acknowledges the snapshot itself. After a
   * failure the leader waits for the peer's next message before it tries again.
   */
  snapshotSent(peer: ServerId, ok: boolean): void {
    const progress = this.#state.leaderState?.peer(peer);
    if (ok || progress === undefined || progress.pendingSnapshot === null) return;
    progress.becomeProbe(progress.match + 1);
    progress.pause();
  }

  /** Leader: a message to the peer was lost. */
  unreachable(peer: ServerId): void {
    const progress = this.#state.leaderState?.peer(peer);
    if (progress?.state === 'replicate') progress.becomeProbe(progress.match + 1);
  }

  /** Called after a pause of the process: lease reads wait for a new heartbeat round. */
  expireLease(): void {
    this.#state.leaderState?.reads.expireLease();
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
      applied: log.applied,
      lastIndex: log.lastIndex,
      lastTerm: log.lastTerm,
      membership: members.current,
      peers: this.#peerStatus(),
    };
  }

  /** Handles a higher term. Returns false when the message is ignored, together with its term. */
  #acceptsHigherTerm(message: RaftMessage): boolean {
    const state = this.#state;
    if (state.isInLease && !endsLease(message, state.role)) return false;
    if (message.type === 'vote' && message.pre) return true;
    // A granted pre-vote carries the term of the planned election, which has not started yet.
    if (message.type === 'voteResponse' && message.pre && message.granted) return true;
    state.becomeFollower(message.term, isFromLeader(message) ? message.from : null);
    return true;
  }

  /** Tells an old leader our term. Otherwise a server with a higher term would be stuck, because its vote requests are ignored. */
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

  /** A new commit index alone causes no write: it is written together with the next change. */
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
 * Whether a message of a higher term ends the lease of the current leader. The leader answers reads during its lease because
 * its followers elect no new leader in that time. So a follower accepts a higher term only from the leader of that term, or
 * for an election that its own leader ordered. Late responses to requests of an earlier role do not count.
 */
function endsLease(message: RaftMessage, role: Role): boolean {
  switch (message.type) {
    case 'vote':
      return message.transfer;
    case 'voteResponse':
    case 'appendResponse':
    case 'heartbeatResponse':
      // A server with a higher term rejects the leader until it steps down, which also ends its reads.
      return role === 'leader';
    default:
      return true;
  }
}
