/**
 * The interface through which the rest of the agent uses gossip. Gossip runs in its own thread
 * (`agent/gossip/runtime/gossip-client.ts`), so requests to it return promises. `members` and `self` read a
 * copy of the member list that the thread keeps up to date.
 */
import type { Coordinate } from '../../../proto/gossip/serf/coordinate.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';

export type MemberState = 'alive' | 'suspect' | 'failed' | 'leaving' | 'left';

export interface Member {
  readonly name: string;
  readonly address: Endpoint;
  /** The member's tags. The tag `id` is the UUID of the member's data directory. */
  readonly tags: Readonly<Record<string, string>>;
  readonly state: MemberState;
  readonly incarnation: number;
  /** When the state last changed: Unix milliseconds of this agent's clock. */
  readonly sinceWallMs: number;
  /** memberlist's Vsn vector: protocol min, max, cur, delegate min, max, cur. */
  readonly vsn: readonly number[];
}

/** Why a member was declared failed. Valid JSON, because it becomes part of the `node.failed` event. */
export type Evidence = Readonly<Record<string, unknown>>;

export interface MembershipChange {
  readonly kind: 'joined' | 'updated' | 'failed' | 'recovered' | 'left' | 'reaped';
  readonly member: Member;
  /** The evidence for a failure that this agent itself declared; null for all other changes. */
  readonly evidence: Evidence | null;
}

/** A Serf user event; delivered once. */
export interface UserEvent {
  readonly name: string;
  readonly payload: Uint8Array;
  /** Lamport time. */
  readonly ltime: number;
  readonly coalesce: boolean;
}

export interface JoinResult {
  /** Number of addresses that answered. */
  readonly joined: number;
  readonly failures: ReadonlyArray<{ readonly address: string; readonly message: string }>;
}

export interface QueryRequest {
  readonly name: string;
  readonly payload: Uint8Array;
  readonly nodes: readonly string[];
  /** Tag filters: maps a tag name to a regular expression that the tag's value must match. */
  readonly tags: Readonly<Record<string, string>>;
  readonly ack: boolean;
  readonly relayFactor: number;
  /** How long to collect responses. 0 selects Serf's default, which depends on the size of the cluster. */
  readonly timeoutMs: number;
}

export interface QueryResult {
  readonly acks: readonly string[];
  readonly answers: ReadonlyArray<{ readonly from: string; readonly payload: Uint8Array }>;
}

export interface Membership {
  /**
   * Returns all members. The returned array is never modified, and the same array is returned until a member
   * changes, so callers can cache what they compute from it.
   */
  members(): readonly Member[];
  member(name: string): Member | undefined;
  self(): Member;
  /** Subscribes to membership changes, and returns a function that unsubscribes. */
  onChange(listener: (change: MembershipChange) => void): () => void;
  onUserEvent(listener: (event: UserEvent) => void): () => void;
  /**
   * Joins the cluster through these addresses. Each address has the form `host`, `host:port`, `[::1]:port` or
   * `::1`.
   */
  join(addresses: readonly string[]): Promise<JoinResult>;
  /**
   * Leaves the cluster and waits until the other members have been told. With `forGood`, the agent does not
   * rejoin by itself on its next start. Otherwise it will try to rejoin through the members that it knows
   * now.
   */
  leave(options: { forGood: boolean }): Promise<void>;
  /** Marks a failed member as left. Resolves with false if there is no such member. */
  forceLeave(name: string, options: { prune: boolean }): Promise<boolean>;
  setTags(tags: Readonly<Record<string, string>>): Promise<void>;
  fireEvent(event: { name: string; payload: Uint8Array; coalesce: boolean }): Promise<void>;
  query(request: QueryRequest): Promise<QueryResult>;
  /** Network coordinates by member name: this member's own, and those of the members that it has probed. */
  coordinates(): Promise<ReadonlyMap<string, Coordinate>>;
  /** Counters and gauges by name. */
  stats(): Promise<Readonly<Record<string, number>>>;
  stop(): Promise<void>;
}
