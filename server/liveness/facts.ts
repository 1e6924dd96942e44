/** What the leader knows about one node: the input of `rules.ts`. An age is Infinity if the thing has not happened. */
import type { Observation } from '../../proto/rpc.ts';
import type { NodeRow } from '../../proto/schema/catalog.ts';
import type { GossipMember } from '../gossip-view.ts';
import { saysGone, saysUp } from './observation.ts';
import type { Verification } from './verify.ts';

/** Collected while the state of a node is in doubt. */
export interface WatchFacts {
  /** From agents, query responses and the member lists of the servers. Those of agents are dropped after a while. */
  readonly observations: readonly Observation[];
  /** The last one. */
  readonly verification: Verification | null;
  readonly verifiedAgoMs: number;
  readonly isVerifying: boolean;
  /** Something was observed after the last verification began. */
  readonly hasNews: boolean;
  readonly reachedAgoMs: number;
  /** For how long, and how many times in a row, the verifications have been `silent`. */
  readonly silentMs: number;
  readonly silentCount: number;
  /** Since the last change in the leader's member list, or since the doubt began. */
  readonly changedAgoMs: number;
  /** The node id with which an agent that has the rights to this name has just called or answered a call; '' if none has. */
  readonly callerId: string;
}

export interface Facts extends WatchFacts {
  readonly row: NodeRow | undefined;
  /** In the leader's member list. */
  readonly member: GossipMember | undefined;
  /** The row that has the id of `member`, under any name. */
  readonly idOwner: NodeRow | undefined;
  /** Since the row got its state. */
  readonly rowAgoMs: number;
  /** Since this server became leader. */
  readonly leadingMs: number;
  /** It has been failed or left for long enough to be reaped. */
  readonly isExpired: boolean;
  /** It was removed from a cluster with enrollment, and no agent with a token for its name has called since. */
  readonly isRevoked: boolean;
  /** A node with a rollcall agent was shut down or reaped, and is not retired. */
  readonly isExpectedBack: boolean;
  /** This leader has written the evidence of an agent for the current failure. */
  readonly hasEvidence: boolean;
  readonly hasAccessControl: boolean;
  readonly datacenter: string;
  readonly wallMs: number;
}

/** Of a node that has, or had, an agent. All observations have the node id of the row. */
export type RowFacts = Facts & { readonly row: NodeRow };

/**
 * Whether only the agent itself can tell the servers that its node has left or returned. With access control, that holds for every
 * agent that has used its token, because any member can gossip in the name of another. Agents of Consul and Serf have only gossip.
 */
export function needsOwnAgent({
  row,
  hasAccessControl,
}: Pick<RowFacts, 'row' | 'hasAccessControl'>): boolean {
  return hasAccessControl && row.journalId !== '';
}

/** An agent that has announced its exit may answer for this long. */
const exitMs = 10_000;

/** The observations of a failure or leave that nothing newer contradicts. */
export function currentExits({ row, observations, reachedAgoMs, rowAgoMs }: RowFacts): Observation[] {
  const newest = Math.max(
    row.incarnation,
    ...observations.filter(saysUp).map(({ incarnation }) => incarnation),
  );
  return observations.filter(saysGone).filter(({ state, observer, incarnation, fromAgoMs }) => {
    const answersForMs = state === 'left' || observer === row.name ? exitMs : 0;
    return incarnation >= newest && fromAgoMs <= Math.min(rowAgoMs, reachedAgoMs + answersForMs);
  });
}

/** The observation whose evidence explains the failure best. */
export function bestEvidence(
  { row, verification }: RowFacts,
  exits: readonly Observation[],
): Observation | undefined {
  // Then a firewall refused the observer, and it is not known that the agent has stopped.
  const isTimeout = verification?.answers.every(({ result }) => result === 'timeout') ?? false;
  const usable = exits.filter(
    ({ evidence }) =>
      evidence !== null && !(isTimeout && (evidence as { Reason?: unknown }).Reason === 'refused'),
  );
  return usable.find(({ observer }) => observer === row.name) ?? usable[0];
}
