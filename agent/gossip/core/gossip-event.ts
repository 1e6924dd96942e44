/** The events that the gossip core reports to its owner. */
import type { SerfQuery } from '../../../proto/gossip/messages.ts';
import type { Member, MembershipChange, UserEvent } from './membership.ts';
import type { RejectedPacketsReport } from './rejected-packets.ts';

/** Another agent with the name of this node. */
export interface ConflictingNode {
  readonly name: string;
  readonly address: string;
  /** The other agent's node id; '' if it has none. */
  readonly id: string;
}

/** Sends the response to a query. Only the first call has an effect, and only before the query times out. */
export type RespondToQuery = (payload: Uint8Array) => void;

export type GossipEvent =
  | { readonly kind: 'change'; readonly change: MembershipChange }
  /**
   * A member's entry changed without a membership change: the member became suspect, refuted a suspicion or
   * is leaving, or this node has new tags.
   */
  | { readonly kind: 'member'; readonly member: Member }
  | { readonly kind: 'user-event'; readonly event: UserEvent }
  | { readonly kind: 'query'; readonly query: SerfQuery; readonly respond: RespondToQuery }
  /**
   * A Serf query that manages the keyring has changed the gossip keys. `by` is the name that the query's
   * sender claims to have; '' for old versions of Serf.
   */
  | { readonly kind: 'keys-changed'; readonly by: string }
  /** Another live agent already has this node's name, so this agent must stop. */
  | { readonly kind: 'name-taken'; readonly other: ConflictingNode }
  /** Another agent uses this node's name, but this agent keeps it. */
  | { readonly kind: 'name-conflict'; readonly other: ConflictingNode }
  | { readonly kind: 'rejected-packets'; readonly report: RejectedPacketsReport }
  /** Member `by` receives this node's packets from `address`, which differs from the advertised address. */
  | { readonly kind: 'observed-address'; readonly by: string; readonly address: string }
  /** A member that is alive in gossip does not answer this node directly. Repeated every 5 s. */
  | { readonly kind: 'unreachable'; readonly name: string }
  /**
   * A probe failed, and none of the members that were asked for indirect pings replied. This node itself may
   * be cut off.
   */
  | { readonly kind: 'no-replies' }
  /** This process did not run for `stallMs`. */
  | { readonly kind: 'stall'; readonly stallMs: number };
