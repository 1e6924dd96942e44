/** The servers' view of gossip. The agent implements it, so that `server/` does not import `agent/`. */

import type { Endpoint } from '../proto/host.ts';
import type { Observation } from '../proto/rpc.ts';
import { isReachable, type MemberState, type PingResult } from '../proto/schema/member-report.ts';

/** What a server announces in its gossip tags. */
export interface ServerTags {
  /** RPC address. */
  readonly rpc: Endpoint;
  /** `bootstrap_expect`; 0: it never creates a cluster. */
  readonly expect: number;
}

/** A status change that was sent by gossip. Every member can send one about any node. */
export interface CheckHint {
  readonly check: string;
  readonly to: string;
}

export interface GossipMember {
  readonly name: string;
  /** Node id; '' for members that announce none, such as Serf agents. */
  readonly id: string;
  /** Agents of Consul and Serf take part in gossip only. Default: false. */
  readonly isRollcall?: boolean;
  /** Node id from which the data directory was copied. Default: none. */
  readonly copyOf?: string | undefined;
  readonly host: string;
  /** Gossip port. */
  readonly port: number;
  readonly datacenter: string;
  readonly state: MemberState;
  /** The error with which its agent exits. Such a member is `failed` at once. Default: none. */
  readonly exitReason?: string | undefined;
  /** The last one about this member; only in `members()`. Default: none. */
  readonly checkHint?: CheckHint | undefined;
  readonly incarnation: number;
  /** When the member got this state, in Unix milliseconds. */
  readonly sinceWallMs: number;
  /** Null for a client agent. */
  readonly server: ServerTags | null;
}

export interface GossipChange {
  readonly member: GossipMember;
  /** Why the member failed, if this agent detected it; otherwise null. */
  readonly evidence: unknown;
}

export interface GossipView {
  /** All members, including this agent and failed ones. */
  members(): readonly GossipMember[];
  member(name: string): GossipMember | undefined;
  /** Asks a few reachable members for their reports on these nodes. Never rejects; missing responses are left out. */
  ask(names: readonly string[]): Promise<readonly Observation[]>;
  /** Pings a member directly, over UDP and TCP. Port 0 is the default port. Rejects with BUSY or STOPPING. */
  ping(name: string, address: Endpoint): Promise<PingResult>;
  /** Gossip checks at once whether the process of this member has ended. */
  probe(name: string): void;
  /** Also called when a member becomes suspect. Returns a function that unsubscribes. */
  onChange(listener: (change: GossipChange) => void): () => void;
  /** An unverified event says that the main thread of this node is blocked. Returns a function that unsubscribes. */
  onStallHint(listener: (node: string) => void): () => void;
}

/** Whether the agent runs. A leaving member still runs, and may even stay. */
export function isUp(member: Pick<GossipMember, 'state'>): boolean {
  return isReachable(member) || member.state === 'leaving';
}

/**
 * The member with this node id. After a rename gossip has two members with this id; the one that runs is returned. Any member can
 * announce any id, so if both run, it is the one whose name the catalog has for the id.
 */
export function memberWithId(
  gossip: Pick<GossipView, 'members'>,
  id: string,
  catalogName: string | undefined,
): GossipMember | undefined {
  const members = gossip.members().filter((member) => member.id === id);
  const known = members.find((member) => member.name === catalogName && isReachable(member));
  // Newer names come later in the list.
  return known ?? members.findLast(isReachable) ?? members.findLast(isUp) ?? members.at(-1);
}
