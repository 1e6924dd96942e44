/**
 * Gossip as the rest of the agent sees it. The core runs in its own thread (`agent/gossip-runtime/gossip-client.ts`), so requests
 * to it return promises. `members` and `self` read a copy that the thread updates.
 */
import type { Coordinate } from '../../proto/gossip/serf/coordinate.ts';
import type { Endpoint } from '../../proto/host.ts';

export type MemberState = 'alive' | 'suspect' | 'failed' | 'leaving' | 'left';

export interface Member {
  readonly name: string;
  readonly address: Endpoint;
  /** `id` is the UUID of the member's data directory. */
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
  /** Only when this agent itself declared the member failed; null otherwise. */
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
  /** Tag name → regular expression. */
  readonly tags: Readonly<Record<string, string>>;
  readonly ack: boolean;
  readonly relayFactor: number;
  /** 0 for Serf's default, which depends on the size of the cluster. */
  readonly timeoutMs: number;
}

export interface QueryResult {
  readonly acks: readonly string[];
  readonly answers: ReadonlyArray<{ readonly from: string; readonly payload: Uint8Array }>;
}

export interface Membership {
  /** A list never changes, so what follows from it can be cached. The same one is returned until a member changes. */
  members(): readonly Member[];
  member(name: string): Member | undefined;
  self(): Member;
  /** Returns the function that ends the subscription. */
  onChange(listener: (change: MembershipChange) => void): () => void;
  onUserEvent(listener: (event: UserEvent) => void): () => void;
  /** Each address is `host`, `host:port`, `[::1]:port` or `::1`. */
  join(addresses: readonly string[]): Promise<JoinResult>;
  /**
   * Leaves the cluster and waits until the other members have been told. With `forGood` the next start does not rejoin by
   * itself; otherwise it tries the members that are known now.
   */
  leave(options: { forGood: boolean }): Promise<void>;
  /** False when there is no such member. */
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
