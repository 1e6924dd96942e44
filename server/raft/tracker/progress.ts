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
import { assert } from '../../../proto/assert.ts';
import type { ServerId, SnapshotMeta } from '../../../proto/raft.ts';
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
   * Index of the membership that added this peer. Appends and their responses carry it, so that a response from before a
   * removal is not counted for a server that was added again with the same id.
   */
  readonly session: number;
  match = 0;
  next: number;
  state: PeerStatus['state'] = 'probe';
  /** Newest heartbeat round that it answered. */
  round = 0;
  /** Tick of its last message. A new peer counts as active, otherwise adding it could cost the leader its quorum. */
  lastActiveTicks: number;
  /** Highest commit index sent to it. */
  sentCommit = 0;
  /** Tick of its removal. It still gets messages for a while, but counts for no quorum. */
  removedTicks: number | null = null;
  /** It answered a heartbeat while appends are unacknowledged: an empty append will show whether one was lost. */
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

  /** The follower has lost entries that it had acknowledged. Its log is probed as after an election. */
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

  /** Sends nothing more until the next response, after a probe or a failure. */
  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
  }

  /** Entries up to `lastIndex` have been sent. */
  sent(lastIndex: number, bytes: number): void {
    assert(this.state === 'replicate', 'only a replicating follower gets entries before it responds');
    this.next = lastIndex + 1;
    this.#inflight.add(lastIndex, bytes);
  }

  /** The follower has all entries up to `index`. Late acknowledgements have no effect. */
  acknowledge(index: number): void {
    if (index < this.match) return;
    this.match = index;
    this.next = Math.max(this.next, index + 1);
    this.#inflight.removeTo(index);
  }

  /**
   * The follower rejected an append after `rejectedIndex`; the logs may agree at `suggestion`. Returns false for an outdated
   * rejection.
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
