/** The servers' view of gossip. The agent implements it, so that `server/` does not import `agent/`. */

import type { Observation } from '../proto/rpc/rpc.ts';
import type { Endpoint } from '../proto/runtime/host.ts';
import { isReachable, type MemberState, type PingResult } from '../proto/schema/member-report.ts';

/** What a server announces in its gossip tags. */
export interface ServerTags {
  /** RPC address. */
  readonly rpc: Endpoint;
  /** The server's `bootstrap_expect` setting. With 0, it never creates a cluster. */
  readonly expect: number;
}

/**
 * A change of a check's status that arrived by gossip. It is only a hint, because any member can send one
 * about any node.
 */
export interface CheckHint {
  readonly check: string;
  readonly to: string;
}

export interface GossipMember {
  readonly name: string;
  /** Node id; '' for members that announce none, such as Serf agents. */
  readonly id: string;
  /**
   * Whether the member is a rollcall agent. Consul and Serf agents take part only in gossip. Default: false.
   */
  readonly isRollcall?: boolean;
  /** ID of the node from which this member's data directory was copied, if it is a copy. */
  readonly copyOf?: string | undefined;
  readonly host: string;
  /** Gossip port. */
  readonly port: number;
  readonly datacenter: string;
  readonly state: MemberState;
  /**
   * The error because of which the member's agent is exiting, if any. Such a member counts as `failed`
   * immediately.
   */
  readonly exitReason?: string | undefined;
  /**
   * The most recent change of a check's status on this member that arrived by gossip, if any. It is not
   * verified. Only `members()` fills it in.
   */
  readonly checkHint?: CheckHint | undefined;
  readonly incarnation: number;
  /** When the member entered its current state, in Unix milliseconds. */
  readonly sinceWallMs: number;
  /** The member's server tags, or null if it is a client agent. */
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
  /**
   * Asks a few reachable members what they have observed about the state of these nodes. Never rejects;
   * missing responses are left out.
   */
  ask(names: readonly string[]): Promise<readonly Observation[]>;
  /** Pings a member directly, over UDP and TCP. Port 0 is the default port. Rejects with BUSY or STOPPING. */
  ping(name: string, address: Endpoint): Promise<PingResult>;
  /**
   * Exchanges member lists with the member at this address. Resolves also if that member does not answer.
   * Rejects with STOPPING.
   */
  join(address: Endpoint): Promise<void>;
  /** Makes gossip check immediately whether the process of this member has ended. */
  probe(name: string): void;
  /**
   * Subscribes to changes of members, including a member becoming suspect. Returns a function that
   * unsubscribes.
   */
  onChange(listener: (change: GossipChange) => void): () => void;
  /**
   * Subscribes to unverified gossip events that report that the main thread of a node is blocked. Returns a
   * function that unsubscribes.
   */
  onStallHint(listener: (node: string) => void): () => void;
}

/**
 * Returns a view whose times are later by `shiftMs()`. Gossip uses the host's wall clock, and a server that
 * of the cluster.
 */
export function withShiftedTimes(gossip: GossipView, shiftMs: () => number): GossipView {
  const shifted = (member: GossipMember, byMs = shiftMs()) =>
    byMs === 0 ? member : { ...member, sinceWallMs: member.sinceWallMs + byMs };
  return {
    members() {
      const byMs = shiftMs();
      return byMs === 0 ? gossip.members() : gossip.members().map((member) => shifted(member, byMs));
    },
    member(name) {
      const member = gossip.member(name);
      return member && shifted(member);
    },
    ask: (names) => gossip.ask(names),
    ping: (name, address) => gossip.ping(name, address),
    join: (address) => gossip.join(address),
    probe: (name) => gossip.probe(name),
    onChange: (listener) =>
      gossip.onChange((change) => listener({ ...change, member: shifted(change.member) })),
    onStallHint: (listener) => gossip.onStallHint(listener),
  };
}

/**
 * Whether the member's agent is running. A leaving member is still running, and may even stay in the cluster.
 */
export function isUp(member: Pick<GossipMember, 'state'>): boolean {
  return isReachable(member) || member.state === 'leaving';
}

/**
 * Finds the member with this node ID. After a rename, gossip has two members with the ID, and the running
 * member is returned. If both are running, the member named `catalogName` wins, because any member can
 * announce any ID.
 */
export function memberWithId(
  gossip: Pick<GossipView, 'members'>,
  id: string,
  catalogName: string | undefined,
): GossipMember | undefined {
  const members = gossip.members().filter((member) => member.id === id);
  const known = members.find((member) => member.name === catalogName && isReachable(member));
  // Prefer later members in the list, because after a rename the newer name comes later.
  return known ?? members.findLast(isReachable) ?? members.findLast(isUp) ?? members.at(-1);
}
