/**
 * Types of Raft entries, hard state, membership and messages. The rules are in `server/raft`. Fields follow
 * figure 2 of the Raft paper and Ongaro's thesis (pre-vote 9.6, joint consensus 4.3, read index 6.4,
 * leadership transfer 3.10).
 */

/** Id of a server in Raft: its node id, never its address. */
export type ServerId = string;

/**
 * `noop` is the first entry of each term, `membership` contains an encoded `Membership`, `command` is applied
 * by the state machine.
 */
export type EntryKind = 'noop' | 'command' | 'membership';

export interface Entry {
  readonly index: number;
  readonly term: number;
  readonly kind: EntryKind;
  /** Encoded with `proto/codec.ts`; empty for a noop. */
  readonly data: Uint8Array;
}

/** State that must survive a crash, besides the log. `vote` is null if the server did not vote in `term`. */
export interface HardState {
  readonly term: number;
  readonly vote: ServerId | null;
  /** May be lower than the real commit index, never higher. */
  readonly commit: number;
}

/** The voters. While `outgoing` is not null, a change is in progress and needs both majorities (4.3). */
export interface Membership {
  readonly voters: readonly ServerId[];
  readonly outgoing: readonly ServerId[] | null;
  readonly learners: readonly ServerId[];
  /** Last known RPC addresses, for connections and for display. */
  readonly addresses: Readonly<Record<ServerId, string>>;
}

export interface SnapshotMeta {
  readonly index: number;
  readonly term: number;
  readonly membership: Membership;
  /** Log index of the entry that contains `membership`. */
  readonly membershipIndex: number;
}

/** A committed entry that an operator has told the servers not to apply; see `server/consensus/skipped-entries.ts`. */
export interface SkippedEntry {
  readonly index: number;
  /** Offset of the last event before the entry. */
  readonly offset: number;
  /** Identifies the commands that may repeat it; see `repetitionKey`. */
  readonly key: string;
}

interface Addressed {
  /** The entries that the sender skips; missing if there are none. The Raft core does not use it. */
  readonly skipped?: readonly SkippedEntry[];
  readonly from: ServerId;
  readonly to: ServerId;
  readonly term: number;
}

export interface VoteRequest extends Addressed {
  readonly type: 'vote';
  readonly pre: boolean;
  /** Set in an election after a leadership transfer: the lease of the old leader does not prevent it. */
  readonly transfer: boolean;
  readonly lastIndex: number;
  readonly lastTerm: number;
}

export interface VoteResponse extends Addressed {
  readonly type: 'voteResponse';
  readonly pre: boolean;
  readonly granted: boolean;
}

export interface AppendRequest extends Addressed {
  readonly type: 'append';
  readonly prevIndex: number;
  readonly prevTerm: number;
  readonly entries: readonly Entry[];
  readonly commit: number;
  /** The receiver's membership session that the leader refers to. The response repeats it. */
  readonly session?: number | undefined;
}

export interface AppendResponse extends Addressed {
  readonly type: 'appendResponse';
  readonly rejected: boolean;
  /** Accepted: last index that this message verified. Rejected: the `prevIndex` of the request. */
  readonly index: number;
  /** Rejected only: the last index <= prevIndex whose term is <= prevTerm, and its term. */
  readonly hintIndex: number;
  readonly hintTerm: number;
  /** As in the request. A response from an older session is ignored. */
  readonly session?: number | undefined;
}

export interface Heartbeat extends Addressed {
  readonly type: 'heartbeat';
  /** min(match of the receiver, commit), so it never exceeds the receiver's log. */
  readonly commit: number;
  /** Number of this heartbeat round. A response confirms the reads that were registered before the round. */
  readonly round: number;
}

export interface HeartbeatResponse extends Addressed {
  readonly type: 'heartbeatResponse';
  readonly round: number;
  /** End of the sender's log. Only set if it has lost entries that it had acknowledged. */
  readonly lostAfter?: number;
}

/** Tells the receiver to fetch a snapshot. The content is transferred in chunks by RPC. */
export interface SnapshotOffer extends Addressed {
  readonly type: 'snapshot';
  readonly meta: SnapshotMeta;
  /** As in `AppendRequest`. */
  readonly session?: number | undefined;
}

/** The receiver answers an installed snapshot with an `appendResponse` at its index. */
export interface TransferOrder extends Addressed {
  readonly type: 'timeoutNow';
}

export type RaftMessage =
  | VoteRequest
  | VoteResponse
  | AppendRequest
  | AppendResponse
  | Heartbeat
  | HeartbeatResponse
  | SnapshotOffer
  | TransferOrder;
