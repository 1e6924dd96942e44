/**
 * What the leader knows about one node, as the input of `rules.ts`. A field that ends in `AgoMs` is Infinity
 * if its event has not happened.
 */

import type { Observation } from '../../../proto/rpc/rpc.ts';
import type { NodeRow } from '../../../proto/schema/catalog.ts';
import type { GossipMember } from '../../gossip-view.ts';
import { isEnrolledAgent } from '../../state/catalog/verified-address.ts';
import type { Estimate } from '../../state/fsm/estimates.ts';
import { isOwnLeave, saysGone, saysUp } from './observation.ts';
import type { Verification } from './verify.ts';

/** The facts that the leader collects only while it doubts that the catalog is right about a node. */
export interface TrackedFacts {
  /**
   * What other members say about the node: reports of agents, answers to gossip queries, and the member lists
   * of the servers. Reports and answers expire after 30 s.
   */
  readonly observations: readonly Observation[];
  /** The result of the last verification, in which all servers pinged the node; null before the first. */
  readonly verification: Verification | null;
  readonly verifiedAgoMs: number;
  /** Whether a verification is in progress or due. */
  readonly isVerifying: boolean;
  /**
   * Whether a member has reported the node, its agent has called or its gossip state has changed since the
   * servers last began to ping it.
   */
  readonly hasNews: boolean;
  readonly reachedAgoMs: number;
  /** For how long, and how many times in a row, no server has got an answer from the node. */
  readonly silentMs: number;
  readonly silentCount: number;
  /** The time since the node's entry in the leader's member list changed, or else since the doubt began. */
  readonly changedAgoMs: number;
  /**
   * The node id of the agent that has called the leader under this node name, or answered the leader's call,
   * in the last 3 s; '' if no agent has. With access control, that agent has shown a token for the name.
   */
  readonly callerId: string;
}

export interface Facts extends TrackedFacts {
  readonly row: NodeRow | undefined;
  /** The entry of the node in the leader's own member list. */
  readonly member: GossipMember | undefined;
  /** The catalog row that has the node id of `member`. The row has another name if the host was renamed. */
  readonly idOwner: NodeRow | undefined;
  /** The time since the node became alive, failed or left in the catalog. */
  readonly rowAgoMs: number;
  /** The time since this server became the leader. */
  readonly leadingMs: number;
  /** Whether the node has been absent for long enough (72 h by default) to be removed from the catalog. */
  readonly isExpired: boolean;
  /**
   * Whether an operator has removed this enrolled host, and no agent with a token for its name has called
   * since.
   */
  readonly isRevoked: boolean;
  /** Whether the node had a rollcall agent, was shut down or reaped, and has not been retired. */
  readonly isExpectedBack: boolean;
  /** Whether this leader has already logged an agent's evidence for the current failure of the node. */
  readonly hasEvidence: boolean;
  readonly hasAccessControl: boolean;
  /**
   * Whether a member with this name becomes a node only when its agent has called with a token for the name.
   */
  readonly needsCallToJoin: boolean;
  /**
   * Whether the node has had the warning `_agent_reachability` during this doubt, as a client agent behind
   * NAT has.
   */
  readonly isHardToReach: boolean;
  /** Whether the node is the leader itself. */
  readonly isSelf: boolean;
  /** See `LivenessContext.isAfterRestart`. */
  readonly isAfterRestart: boolean;
  /** The limits of the time of a failure, if the leader's gossip has never seen the node. */
  readonly estimate?: Estimate | undefined;
  readonly datacenter: string;
  readonly wallMs: number;
}

/**
 * The facts about a node that is in the catalog and has, or had, an agent. All observations have the node id
 * of the row.
 */
export type RowFacts = Facts & { readonly row: NodeRow };

/**
 * Whether only the node's own agent can tell the servers that the node has left or returned. With access
 * control, that is true for every agent that has used its token, because any member can gossip in the name of
 * another member. Agents of Consul and Serf have no other way than gossip.
 */
export function needsOwnAgent({
  row,
  hasAccessControl,
}: Pick<RowFacts, 'row' | 'hasAccessControl'>): boolean {
  return hasAccessControl && hasRollcallAgent(row);
}

/** Whether the node's agent has called the servers, which agents of Consul and Serf never do. */
export function hasRollcallAgent(row: NodeRow): boolean {
  // A row from a restored snapshot has no journal id.
  return row.journalId !== '' || isEnrolledAgent(row);
}

/** How long an agent may still answer pings after it has announced its exit. */
export const exitMs = 10_000;
/**
 * How long after the leave of an agent its last calls can still arrive. Lost packets can delay a call for
 * many seconds.
 */
export const lastCallMs = 30_000;

/**
 * Returns the reports that the node has failed or left, except outdated ones. A report is outdated if the
 * node has since refuted the report in gossip, returned in the catalog, or answered the ping of a server.
 */
export function currentExits({ row, observations, reachedAgoMs, rowAgoMs }: RowFacts): Observation[] {
  const newest = Math.max(
    row.incarnation,
    ...observations.filter(saysUp).map(({ incarnation }) => incarnation),
  );
  return observations.filter(saysGone).filter((exit) => {
    const { state, observer, incarnation, fromAgoMs } = exit;
    // Any member can announce a higher incarnation, which must not turn a shutdown into a failure.
    const isRefuted = incarnation < newest && !(isEnrolledAgent(row) && isOwnLeave(exit));
    const answersForMs = state === 'left' || observer === row.name ? exitMs : 0;
    return !isRefuted && fromAgoMs <= Math.min(rowAgoMs, reachedAgoMs + answersForMs);
  });
}

/**
 * Whether the servers know the gossip port of the node. After a restart they may not, and a ping without an
 * answer then says nothing about why the node is gone.
 */
export function isPortKnown({ row, member }: RowFacts): boolean {
  return isEnrolledAgent(row) || member !== undefined;
}

/**
 * Returns the report whose evidence goes into `node.failed`. The agent's own report of an error is preferred
 * to another member's probes.
 */
export function bestEvidence(facts: RowFacts, exits: readonly Observation[]): Observation | undefined {
  const { row, verification } = facts;
  // If the servers' pings timed out, then the refused connection that an observer saw came from a firewall,
  // and does not show that the agent has stopped.
  const isTimeout = isPortKnown(facts) && verification?.answers.every(({ result }) => result === 'timeout');
  const usable = exits.filter(
    ({ evidence }) =>
      evidence !== null && !(isTimeout && (evidence as { Reason?: unknown }).Reason === 'refused'),
  );
  return usable.find(({ observer }) => observer === row.name) ?? usable[0];
}
