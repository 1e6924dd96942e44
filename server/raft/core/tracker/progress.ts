/**
 * The leader's view of one follower: which entries it has, and what to send next.
 *
 *     probe ──── first acknowledgement ────▶ replicate      probe      one append, then wait for the response
 *       ▲ ◀── rejection, unreachable ──────────┘            replicate  appends without waiting, within a window
 *       │                                                   snapshot   only the offer of a snapshot
 *       └── failed or timed out ── snapshot ◀── the next entry was compacted (from either state)
 *
 * Only `reset` lowers `match`. `next` is optimistic: a rejection lowers it, but never to `match` or below.
 */
import { assert } from '../../../../proto/assert.ts';
import type { ServerId, SnapshotMeta } from '../../../../proto/raft/raft.ts';
import type { RaftConfig } from '../config.ts';
import type { PeerStatus } from '../ready.ts';
import { BatchSizes } from './batch-sizes.ts';

interface PendingSnapshot {
  readonly meta: SnapshotMeta;
  readonly sinceTicks: number;
  /** When the offer was last sent. */
  repeatedTicks: number;
}

export interface ProgressOptions {
  readonly id: ServerId;
  readonly session: number;
  readonly next: number;
  readonly nowTicks: number;
  readonly config: Pick<RaftConfig, 'inflightMax' | 'inflightBytesMax'>;
}

export class Progress {
  readonly id: ServerId;
  /**
   * Log index of the membership entry that added this peer. Appends and their responses carry this value. If
   * a server is removed and added again with the same ID, the leader can thus ignore its responses from
   * before the removal.
   */
  readonly session: number;
  match = 0;
  next: number;
  state: PeerStatus['state'] = 'probe';
  /** Sequence number of the newest heartbeat that this peer has answered. */
  round = 0;
  /**
   * Tick at which the last message from this peer arrived. For a new peer, this is the tick at which it was
   * added. If a new peer counted as silent, the leader could conclude that it has lost its quorum and step
   * down.
   */
  lastActiveTicks: number;
  /** The highest commit index that the leader has sent to this peer. */
  sentCommit = 0;
  /**
   * Tick at which this peer was removed, or null while it is a member. A removed peer still receives messages
   * for a while, but does not count toward a quorum.
   */
  removedTicks: number | null = null;
  /**
   * Set when the peer answers a heartbeat while appends are still unacknowledged. The leader then sends an
   * empty append to find out whether an append was lost.
   */
  mayHaveLost = false;
  pendingSnapshot: PendingSnapshot | null = null;
  #paused = false;
  /** Unacknowledged appends. */
  readonly #inflight = new BatchSizes();
  readonly #config: ProgressOptions['config'];

  constructor({ id, session, next, nowTicks, config }: ProgressOptions) {
    this.id = id;
    this.session = session;
    this.next = next;
    this.lastActiveTicks = nowTicks;
    this.#config = config;
  }

  /** Whether to wait for a response before sending more. */
  get isPaused(): boolean {
    return this.#paused;
  }

  get windowIsFull(): boolean {
    const { inflightMax, inflightBytesMax } = this.#config;
    return this.#inflight.count >= inflightMax || this.#inflight.bytes >= inflightBytesMax;
  }

  becomeProbe(next: number): void {
    assert(next > this.match, 'acknowledged entries are not sent again');
    this.state = 'probe';
    this.next = next;
    this.#paused = false;
    this.pendingSnapshot = null;
    this.#inflight.clear();
  }

  /**
   * Starts over after the follower has lost entries that it had acknowledged. The leader probes its log
   * again, as after an election.
   */
  reset(): void {
    this.becomeProbe(this.match + 1);
    this.match = 0;
    this.sentCommit = 0;
  }

  becomeReplicate(): void {
    this.state = 'replicate';
    this.next = this.match + 1;
    this.#paused = false;
    this.pendingSnapshot = null;
    this.#inflight.clear();
  }

  becomeSnapshot(meta: SnapshotMeta, nowTicks: number): void {
    this.state = 'snapshot';
    this.pendingSnapshot = { meta, sinceTicks: nowTicks, repeatedTicks: nowTicks };
    this.#inflight.clear();
  }

  /**
   * Stops sending appends to this peer until its next response. Used after an append that probes where the
   * peer's log ends, and after a failure.
   */
  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
  }

  /** Records that entries up to `lastIndex` have been sent to the follower. */
  sent(lastIndex: number, bytes: number): void {
    assert(this.state === 'replicate', 'only a replicating follower gets entries before it responds');
    this.next = lastIndex + 1;
    this.#inflight.add(lastIndex, bytes);
  }

  /** Records that the follower has all entries up to `index`. An outdated acknowledgement has no effect. */
  acknowledge(index: number): void {
    if (index < this.match) return;
    this.match = index;
    this.next = Math.max(this.next, index + 1);
    this.#inflight.removeTo(index);
  }

  /**
   * Handles the follower's rejection of an append whose `prevIndex` was `refusedIndex`. `suggestion` is the
   * last index at which the logs may agree. Returns false if the rejection is outdated.
   */
  reject(refusedIndex: number, suggestion: number): boolean {
    if (this.state === 'snapshot' || refusedIndex <= this.match) return false;
    if (this.state === 'replicate') {
      this.becomeProbe(this.match + 1);
      return true;
    }
    if (refusedIndex !== this.next - 1) return false;
    this.becomeProbe(Math.max(this.match + 1, Math.min(refusedIndex, suggestion + 1)));
    return true;
  }
}
