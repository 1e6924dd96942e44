/**
 * What the core asks `server/raft/consensus/raft-node.ts` to do, and how the core reads the log. Each batch
 * is handled in this order: send `messages`, persist `write`, send `messagesAfterWrite`, apply `committed`.
 */
import type {
  Entry,
  HardState,
  Membership,
  RaftMessage,
  ServerId,
  SnapshotMeta,
} from '../../../proto/raft/raft.ts';

/** The durable log. All methods are synchronous. */
export interface LogView {
  /** Index of the first stored entry; `lastIndex() + 1` when the log is empty. */
  firstIndex(): number;
  /** Index of the last entry, or of the snapshot when no entry follows it; 0 for a new disk. */
  lastIndex(): number;
  /** Term of an entry, or of the snapshot's last entry; undefined when it is not stored. */
  term(index: number): number | undefined;
  /**
   * Returns the entries with `from <= index < to` that fit into `bytesMax`, but at least one. Returns
   * undefined if `from` was compacted, and an empty list if `from` is past the end.
   */
  slice(from: number, to: number, bytesMax: number): readonly Entry[] | undefined;
  /** The newest durable snapshot, or undefined. */
  snapshot(): SnapshotMeta | undefined;
}

/**
 * Changes that must be written to disk together, with one flush. Nothing may rely on them until the caller
 * has confirmed the write with `stored(token)` (docs/internals/raft.md, Durability).
 */
export interface Write {
  readonly token: number;
  /** When not null, all entries from this index on are removed before `entries` are appended. */
  readonly truncateFrom: number | null;
  readonly entries: readonly Entry[];
  /** The hard state to save, or null if term, vote and commit index are unchanged. */
  readonly hardState: HardState | null;
}

/**
 * The answer to a read request. The read may run once `index` has been applied. `index` is null if the read
 * failed.
 */
export interface ReadState {
  readonly context: number;
  readonly index: number | null;
}

export interface Ready {
  /**
   * Messages that can be sent immediately. Appends, heartbeats and rejections do not depend on the pending
   * write.
   */
  readonly messages: readonly RaftMessage[];
  readonly write: Write | null;
  /**
   * Messages that may be sent only once `write` is durable. If `write` is null, they wait for the most recent
   * earlier write.
   */
  readonly messagesAfterWrite: readonly RaftMessage[];
  /** Entries to apply, in order; each index appears once. */
  readonly committed: readonly Entry[];
  readonly reads: readonly ReadState[];
  /**
   * True if the running snapshot fetch must be cancelled because the leader has changed. Handle this before
   * `fetchSnapshot`.
   */
  readonly cancelFetch: boolean;
  /**
   * A snapshot that the caller must fetch and install, and then report with `snapshotInstalled` or
   * `snapshotFailed`. Until then nothing is appended or applied, and this server does not become leader.
   */
  readonly fetchSnapshot: { readonly from: ServerId; readonly meta: SnapshotMeta } | null;
  /** The new role, term and leader if any of them changed since the last batch, and otherwise null. */
  readonly softState: SoftState | null;
}

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

export interface SoftState {
  readonly role: Role;
  readonly term: number;
  readonly leader: ServerId | null;
}

/** The leader's view of one peer, for the API and metrics. */
export interface PeerStatus {
  readonly id: ServerId;
  readonly match: number;
  readonly next: number;
  readonly state: 'probe' | 'replicate' | 'snapshot';
  readonly voter: boolean;
  /** Ticks since the leader last received a message from this peer. */
  readonly lastContactTicks: number;
}

export interface RaftStatus extends SoftState {
  readonly id: ServerId;
  readonly vote: ServerId | null;
  readonly commit: number;
  readonly applied: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** Term of the entry at `commit`. */
  readonly commitTerm: number;
  readonly membership: Membership;
  readonly peers: readonly PeerStatus[];
}
