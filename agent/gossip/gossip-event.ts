/** The events that the owner of the gossip core gets. */
import type { SerfQuery } from '../../proto/gossip/messages.ts';
import type { Member, MembershipChange, UserEvent } from './membership.ts';
import type { RejectedPacketsReport } from './rejected-packets.ts';

/** Another agent with the name of this node. */
export interface ConflictingNode {
  readonly name: string;
  readonly address: string;
  /** '' for agents without an id. */
  readonly id: string;
}

/** Works once and until the query times out; later calls do nothing. */
export type RespondToQuery = (payload: Uint8Array) => void;

export type GossipEvent =
  | { readonly kind: 'change'; readonly change: MembershipChange }
  /** The entry of a member changed without a membership change: suspect or not, leaving, or new tags of this node. */
  | { readonly kind: 'member'; readonly member: Member }
  | { readonly kind: 'user-event'; readonly event: UserEvent }
  | { readonly kind: 'query'; readonly query: SerfQuery; readonly respond: RespondToQuery }
  /** `by` is the name that the sender of the query has stated; '' for old versions of Serf. */
  | { readonly kind: 'keys-changed'; readonly by: string }
  /** Another live agent owns our name: this agent has to stop. */
  | { readonly kind: 'name-taken'; readonly other: ConflictingNode }
  /** Another agent uses our name; this agent keeps it. */
  | { readonly kind: 'name-conflict'; readonly other: ConflictingNode }
  | { readonly kind: 'rejected-packets'; readonly report: RejectedPacketsReport }
  /** Member `by` receives our packets from `address`, which is not the one that we announce. */
  | { readonly kind: 'observed-address'; readonly by: string; readonly address: string }
  /** A member that is alive in gossip does not answer this node directly. Repeated every 5 s. */
  | { readonly kind: 'unreachable'; readonly name: string }
  /** A probe failed, and none of the members that were asked to help has replied: this node may be the one that is cut off. */
  | { readonly kind: 'no-replies' }
  /** This process did not run for `stallMs`. */
  | { readonly kind: 'stall'; readonly stallMs: number };
