/**
 * Types of Raft entries, hard state, membership and messages. The rules are in `server/raft/core`. Fields
 * follow figure 2 of the Raft paper and Ongaro's thesis (pre-vote 9.6, joint consensus 4.3, read index 6.4,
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
  /** The payload, encoded with `proto/encoding/codec.ts`. Empty for a noop. */
  readonly data: Uint8Array;
}

/** State that must survive a crash, besides the log. `vote` is null if the server did not vote in `term`. */
export interface HardState {
  readonly term: number;
  readonly vote: ServerId | null;
  /** The last saved commit index. It may be lower than the real commit index, but never higher. */
  readonly commit: number;
}

/**
 * The Raft configuration. During a membership change (joint consensus, thesis 4.3), `outgoing` holds the old
 * voters, and decisions need a majority of both `voters` and `outgoing`.
 */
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

/**
 * A committed entry that an operator has told the servers not to apply; see
 * `server/raft/consensus/skipped-entries.ts`.
 */
export interface SkippedEntry {
  readonly index: number;
  /** Offset of the last event that was added to the event log before the skipped entry. */
  readonly offset: number;
  /** Identifies later commands that may be repetitions of the skipped entry; see `repetitionKey`. */
  readonly key: string;
}

/**
 * How far the history of a server goes. Servers compare it to notice restored disks; see
 * `server/raft/consensus/history-guard.ts`.
 */
export interface HistorySummary {
  /** Index of the last applied entry as API clients see it. */
  readonly index: number;
  /** The first and the last index of each range that was skipped after a restart of all servers. */
  readonly skippedIndexes: ReadonlyArray<readonly [from: number, to: number]>;
  /** Raft index of the last applied entry that changed the set of voters; 0 if there is none. */
  readonly votersIndex: number;
  readonly hasLeader: boolean;
  /**
   * Whether the server has caught up with a leader since its start. Until then, its disk may lack entries
   * that it once had.
   */
  readonly hasCaughtUp: boolean;
  /**
   * The commit index and the last entry of the Raft log. Null if the server is no voter or its log is
   * damaged.
   */
  readonly log: { readonly commit: number; readonly lastIndex: number; readonly lastTerm: number } | null;
}

/** What enrolled servers tell each other in the handshake, even if their clusters or gossip keys differ. */
export interface ServerSummary extends HistorySummary {
  /** RPC address of the server. */
  readonly address: string;
  /** Number of voters in the server's Raft configuration. */
  readonly voters: number;
  /** For how long the cluster has run, in milliseconds. */
  readonly clusterMs: number;
  /** Whether an operator has recovered the cluster, or has restored a snapshot or a backup into it. */
  readonly isRebuilt: boolean;
  /** When `rollcall restore` made the cluster from a backup, in Unix milliseconds; otherwise 0. */
  readonly restoredWallMs: number;
}

interface Addressed {
  /** The sender's summary, in the first message of each batch. The Raft core ignores this field. */
  readonly history?: HistorySummary;
  /**
   * The log entries that the sending server skips on an operator's instruction. Missing if there are none.
   * The Raft core ignores this field.
   */
  readonly skipped?: readonly SkippedEntry[];
  readonly from: ServerId;
  readonly to: ServerId;
  readonly term: number;
}

export interface VoteRequest extends Addressed {
  readonly type: 'vote';
  readonly pre: boolean;
  /**
   * True if a leadership transfer started this election. The receiver then votes even if the old leader's
   * lease has not expired.
   */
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
  /**
   * True if the only purpose of this append is to announce `commit`. The follower does not acknowledge such
   * an append. If it is lost, the next append or heartbeat announces the index.
   */
  readonly isCommitOnly?: boolean;
  /**
   * Identifies the period since the receiver was last added to the Raft configuration. The value changes if
   * the receiver is removed and added again. The response echoes it, so that the leader can ignore responses
   * from before the removal.
   */
  readonly session?: number | undefined;
}

export interface AppendResponse extends Addressed {
  readonly type: 'appendResponse';
  readonly rejected: boolean;
  /**
   * If the request was accepted, the last index known to match the leader's log. If it was rejected, the
   * `prevIndex` of the request.
   */
  readonly index: number;
  /**
   * After a rejection, tells the leader where to retry: the follower's last index <= prevIndex whose term is
   * <= prevTerm. `hintTerm` is the term of that entry.
   */
  readonly hintIndex: number;
  readonly hintTerm: number;
  /**
   * Echoes `AppendRequest.session`. The leader uses it to ignore responses that the follower sent before it
   * was removed from the Raft configuration and added again.
   */
  readonly session?: number | undefined;
  /**
   * True if subscribers or blocking queries wait on the sender, which therefore needs each new commit index
   * at once. The Raft core ignores this field; see `server/raft/consensus/append-coalescer.ts`.
   */
  readonly hasReaders?: boolean;
}

export interface Heartbeat extends Addressed {
  readonly type: 'heartbeat';
  /**
   * The leader's commit index, capped at the receiver's match index so that it never points beyond the
   * receiver's log.
   */
  readonly commit: number;
  /**
   * Sequence number of this heartbeat, which the response echoes. The response confirms the leadership for
   * the reads that the leader received before it sent this heartbeat (read index).
   */
  readonly round: number;
}

export interface HeartbeatResponse extends Addressed {
  readonly type: 'heartbeatResponse';
  readonly round: number;
  /**
   * The last index in the sender's log. It is set only if the sender has lost entries that it had already
   * acknowledged.
   */
  readonly lostAfter?: number;
}

/** Tells the receiver to fetch a snapshot. The content is transferred in chunks by RPC. */
export interface SnapshotOffer extends Addressed {
  readonly type: 'snapshot';
  readonly meta: SnapshotMeta;
  /** See `AppendRequest.session`. */
  readonly session?: number | undefined;
}

/** Tells the receiver to start an election immediately, in order to transfer the leadership to it. */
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
