/**
 * Decides whether a node has joined, failed, left or returned. An observation from gossip only raises the
 * question: the state of a
 * node changes when the servers have verified the observation (`verify.ts`). The rules are in three tables, for a new member, an alive
 * node and an absent node. In each table, the first rule that applies decides.
 */

import type { NodeRow } from '../../../proto/schema/catalog.ts';
import { isReachable } from '../../../proto/schema/member-report.ts';
import { noEvidence } from '../../../proto/wording/failure-sentence.ts';
import { type GossipMember, isUp } from '../../gossip-view.ts';
import { isEnrolledAgent } from '../../state/catalog/verified-address.ts';
import type { CommandBody } from '../../state/fsm/command.ts';
import {
  exitCommand,
  failCommand,
  hasConfirmedLeave,
  hasLeft,
  hasProofOfLeave,
  type Json,
  joinCommand,
  leaveCommand,
  returnCommand,
} from './commands.ts';
import {
  bestEvidence,
  currentExits,
  type Facts,
  hasRollcallAgent,
  needsOwnAgent,
  type RowFacts,
} from './facts.ts';
import { saysGone, saysUp } from './observation.ts';

export type Decision =
  | { readonly action: 'write'; readonly command: CommandBody }
  /**
   * Have all servers ping the node. When many nodes are in doubt at once, the urgent ones are pinged first.
   */
  | { readonly action: 'verify'; readonly isUrgent: boolean }
  | { readonly action: 'wait'; readonly waitMs: number }
  /** The catalog is right about the node, so the leader stops tracking the node. */
  | { readonly action: 'none' };

type Rule<Input> = readonly [
  name: string,
  applies: (facts: Input) => boolean,
  decide: (facts: Input) => Decision,
];

/**
 * How long the result of a verification (all servers ping the node) is used. After that, the node may have
 * failed or returned.
 */
const freshMs = 2_000;
/**
 * How often the servers ping a node in doubt: every `soonMs` if the node is about to be logged as failed, and
 * otherwise every `laterMs`.
 */
const soonMs = 250;
const laterMs = 2_000;
/**
 * How long the leader delays `node.failed`, so that the event can include the probe results of the agent that
 * detected the failure.
 */
const evidenceWaitMs = 300;
/**
 * How long a node must be silent to be logged as failed if gossip had wrongly declared the node failed
 * earlier. Gossip starts no new suspicion for such a node, so this wait replaces gossip's suspicion timeout.
 */
const suspicionMs = 4_000;
/**
 * How long a node must answer no server to be logged as failed if gossip does not report a failure. After a
 * power cut of the whole cluster, the hosts therefore have a minute to boot.
 */
const unknownMs = 60_000;

const none = (): Decision => ({ action: 'none' });
const write = (command: CommandBody): Decision => ({ action: 'write', command });
const wait = (waitMs: number): Decision => ({ action: 'wait', waitMs });
const writeExit = (facts: RowFacts) => write(exitCommand(facts));

/**
 * The rules for a running member whose name is not in the catalog, or belongs to an external node or to
 * another node id.
 */
const newMemberRules: ReadonlyArray<Rule<Facts & { readonly member: GossipMember }>> = [
  [
    'an agent that gave up a copied node id has not failed',
    ({ row, member }) => isAliveAgent(row) && member.copyOf === row?.id,
    (facts) => write({ kind: 'catalog.deregister', node: facts.member.name, serviceId: '', checkId: '' }),
  ],
  [
    'a renamed node waits until its old name has failed or left',
    ({ idOwner }) => isAliveAgent(idOwner),
    () => wait(soonMs),
  ],
  ['a new member joins', () => true, (facts) => write(joinCommand(facts, facts.member))],
];

/** The rules for a node that the catalog has as alive. */
const aliveRules: ReadonlyArray<Rule<RowFacts>> = [
  ['nobody doubts it', (facts) => !isInDoubt(facts), none],
  [
    'the agent confirms its exit',
    (facts) => outcomeOf(facts) === 'left' && (currentExits(facts).length > 0 || hasConfirmedLeave(facts)),
    writeExit,
  ],
  [
    'nothing is written without proof that a majority of the servers cannot reach it',
    (facts) => outcomeOf(facts) !== 'silent',
    (facts) => verifyEvery(isProbablyGone(facts) ? soonMs : laterMs, facts),
  ],
  [
    'another agent has its name',
    isReplaced,
    ({ row, member }) =>
      write(failCommand(row, { ...noEvidence, Reason: 'replaced', Detail: member?.id ?? '' })),
  ],
  [
    'one verification without an answer may be due to packet loss',
    needsSecondVerification,
    (facts) => verifyEvery(soonMs, facts),
  ],
  [
    'the evidence may be on its way',
    awaitsEvidence,
    ({ changedAgoMs }) => wait(evidenceWaitMs - changedAgoMs),
  ],
  [
    'a server that has just started may confirm the leave',
    awaitsConfirmation,
    (facts) => verifyEvery(soonMs, facts),
  ],
  [
    'a host that pings cannot reach gets time to connect to servers that have just started',
    mayStillConnect,
    (facts) => verifyEvery(soonMs, facts),
  ],
  ['a member saw it fail or leave', (facts) => currentExits(facts).length > 0, writeExit],
  [
    'gossip was wrong before, and has nothing new to say',
    ({ observations, silentMs }) => observations.some(saysGone) && silentMs >= suspicionMs,
    writeExit,
  ],
  [
    'gossip does not know it, or keeps calling it alive although no server reaches it',
    ({ row, member, silentMs }) => (member?.id !== row.id || hasRollcallAgent(row)) && silentMs >= unknownMs,
    writeExit,
  ],
  [
    'a suspect is verified in advance, so that its failure need not wait',
    () => true,
    (facts) => verifyEvery(soonMs, facts),
  ],
];

/**
 * The rules for a node that the catalog has as failed or left. A failed node stays failed when gossip later
 * lists it as left, because gossip shows an operator's `force-leave` and a stop during a network split in the
 * same way. `force-leave` calls `node.retire` instead.
 */
const absentRules: ReadonlyArray<Rule<RowFacts>> = [
  [
    'it answers again',
    (facts) => mayHaveReturned(facts) && outcomeOf(facts) === 'reached' && isAgentItself(facts),
    (facts) => write(returnCommand(facts)),
  ],
  [
    'it gossips and calls again, over a network that is too slow for pings',
    isBackButSlow,
    (facts) => write(returnCommand(facts)),
  ],
  [
    'the evidence came late',
    (facts) => lateEvidence(facts) !== undefined,
    (facts) =>
      write({
        kind: 'node.evidence',
        node: facts.row.name,
        life: facts.row.life,
        evidence: lateEvidence(facts) as Json,
      }),
  ],
  ['a member sees it, or its agent has called', mayHaveReturned, (facts) => verifyEvery(laterMs, facts)],
  ['it has been gone for long', ({ isExpired }) => isExpired, (facts) => reapIfExpired(facts.row, facts)],
];

export function decide(facts: Facts): Decision {
  const { row, member } = facts;
  if (facts.isRevoked) return decideRevoked(facts);
  // Gossip may still have a member from the time before the host became remote. That member says nothing
  // about the host.
  if (row?.remote !== undefined) return reapIfExpired(row, facts);
  if (member !== undefined && mayJoin(facts, member)) return firstOf(newMemberRules, { ...facts, member });
  if (row === undefined || row.external) return none();
  const observations = facts.observations.filter(({ nodeId }) => nodeId === row.id);
  return firstOf(row.state === 'alive' ? aliveRules : absentRules, { ...facts, row, observations });
}

/**
 * Decides about a host whose certificate an operator has revoked. Gossip cannot bring such a host back. If a
 * restored snapshot has the host as alive, the host is logged as left again.
 */
function decideRevoked(facts: Facts): Decision {
  const { row } = facts;
  if (row === undefined || row.external) return none();
  return row.state === 'left' ? reapIfExpired(row, facts) : write(leaveCommand(row, 'operator'));
}

/**
 * A host that has failed with its link is kept, because the problem of its site must last for as long as the
 * link is down.
 */
function reapIfExpired({ name: node, life, failedWith }: NodeRow, { isExpired }: Facts): Decision {
  return isExpired && failedWith === undefined ? write({ kind: 'node.reap', node, life }) : none();
}

function firstOf<Input>(rules: ReadonlyArray<Rule<Input>>, facts: Input): Decision {
  const [, , decision = none] = rules.find(([, applies]) => applies(facts)) ?? [];
  return decision(facts);
}

/**
 * Whether a running member of gossip may get a new catalog row, or take over a row that has its name or its
 * node id.
 */
function mayJoin(facts: Facts, member: GossipMember): boolean {
  const { row, idOwner, isExpectedBack, hasAccessControl, callerId } = facts;
  if (!isUp(member) || member.id === '' || (row?.id === member.id && !row.external)) return false;
  // A member must not take the name of a target or cron job: the target would no longer be checked, and
  // nobody would notice.
  if (row?.appliedAs !== undefined) return false;
  // Another agent is alive under this name in the catalog. That agent must fail or leave before this member
  // gets the name.
  if (isAliveAgent(row) && member.copyOf !== row?.id) return false;
  if (facts.needsCallToJoin) return callerId === member.id;
  // After a rename, gossip can still list the old name as alive for some seconds. If the host stops or fails
  // in that time, the old name must not take the node id back. So an absent node gets another name only when
  // its agent calls the leader under that name.
  if (idOwner !== undefined && idOwner.state !== 'alive' && hasRollcallAgent(idOwner))
    return callerId === member.id;
  const takesOver = row !== undefined || idOwner !== undefined || isExpectedBack;
  return !takesOver || !hasAccessControl || callerId === member.id;
}

/**
 * Whether another agent runs under the node's name. For an enrolled node, that agent must have called with a
 * token for the name.
 */
export function isReplaced({
  row,
  member,
  callerId,
}: Pick<RowFacts, 'row' | 'member' | 'callerId'>): boolean {
  if (member === undefined || !isUp(member) || member.id === row.id || member.copyOf === row.id) return false;
  return !isEnrolledAgent(row) || (callerId !== '' && callerId === member.id);
}

function isAliveAgent(row: Facts['row']): boolean {
  return row?.state === 'alive' && !row.external;
}

/** Whether anything suggests that a node is gone although the catalog has the node as alive. */
function isInDoubt(facts: RowFacts): boolean {
  const { row, member, observations, verification } = facts;
  if (member?.id !== row.id || member.state === 'suspect' || !isUp(member)) return true;
  if (hasRollcallAgent(row) && awaitsOwnAnswer(facts, member)) return true;
  return (
    currentExits(facts).length > 0 || (observations.some(saysGone) && verification?.outcome !== 'reached')
  );
}

/**
 * Whether the leader still waits for the node to answer a server. Only that answer ends a doubt: a node that
 * is cut off from all servers can refute a suspicion through other members, and any member can refute one or
 * announce another address in the name of a node.
 */
function awaitsOwnAnswer({ row, verification, isVerifying }: RowFacts, member: GossipMember): boolean {
  if (verification === null) return isVerifying || member.host !== row.address;
  return verification.outcome !== 'reached';
}

function outcomeOf({ verification, verifiedAgoMs }: Facts) {
  return verifiedAgoMs < freshMs ? verification?.outcome : undefined;
}

function verifyEvery(intervalMs: number, facts: RowFacts): Decision {
  const { row, hasNews, verifiedAgoMs } = facts;
  if (!hasNews && verifiedAgoMs < intervalMs) return wait(intervalMs - verifiedAgoMs);
  return { action: 'verify', isUrgent: row.state === 'alive' ? isProbablyGone(facts) : hasNews };
}

/**
 * Whether a member reports the node as gone. An enrolled agent that stops says so in its answer, so a normal
 * answer disproves the report.
 */
function isProbablyGone(facts: RowFacts): boolean {
  const isDisproved = isEnrolledAgent(facts.row) && facts.verification?.outcome === 'reached';
  return !isDisproved && currentExits(facts).length > 0;
}

/**
 * Whether a leave was reported after the last verification began, and a server that was missing then may be
 * able to confirm the leave.
 */
function awaitsConfirmation(facts: RowFacts): boolean {
  const { row, verification, hasNews, isVerifying, silentMs } = facts;
  if (!isEnrolledAgent(row) || verification?.isComplete || silentMs >= unknownMs) return false;
  const exits = currentExits(facts);
  return (
    (hasNews || isVerifying) && exits.some(({ state }) => state === 'left') && !hasProofOfLeave(facts, exits)
  );
}

/**
 * Whether the servers must ping a silent node a second time before it is logged as failed, because the first
 * pings may have been lost. This rarely delays the event: the servers usually ping a node twice while gossip
 * still suspects the node.
 */
function needsSecondVerification(facts: RowFacts): boolean {
  const isRefused = facts.verification?.answers.every(({ result }) => result === 'refused');
  const hasAnnouncedExit = currentExits(facts).some(
    ({ state, observer }) => state === 'left' || observer === facts.row.name,
  );
  return facts.silentCount < 2 && !isRefused && !hasAnnouncedExit;
}

/**
 * Gossip calls a client agent behind NAT failed while it runs. Only its connection shows that it runs, and a
 * restore ends that connection.
 */
function mayStillConnect({ isHardToReach, isAfterRestart, leadingMs, reachedAgoMs }: RowFacts): boolean {
  return isHardToReach && isAfterRestart && leadingMs < unknownMs && !Number.isFinite(reachedAgoMs);
}

function awaitsEvidence(facts: RowFacts): boolean {
  const exits = currentExits(facts);
  const lacksEvidence =
    exits.length > 0 && !hasLeft(facts, exits) && bestEvidence(facts, exits) === undefined;
  // A member that keeps changing the node's entry must not postpone the event for ever.
  return lacksEvidence && facts.changedAgoMs < evidenceWaitMs && facts.silentMs < unknownMs;
}

function mayHaveReturned({ row, member, observations, callerId, isSelf }: RowFacts): boolean {
  // A stopping server can become the leader once more after it was logged as left. That server must not log
  // its own return. Other enrolled agents say in their answer to a ping whether they leave.
  if (member?.state === 'leaving' && (isSelf || !isEnrolledAgent(row))) return false;
  return callerId === row.id || observations.some(saysUp);
}

function isAgentItself(facts: RowFacts): boolean {
  return !needsOwnAgent(facts) || facts.callerId === facts.row.id;
}

/**
 * Whether an absent node is back although all pings time out: gossip has seen the node return, and its agent
 * has called the leader.
 */
function isBackButSlow(facts: RowFacts): boolean {
  const { row, member, callerId, silentMs } = facts;
  const isAlive = member?.id === row.id && isReachable(member) && isMemberNewer(facts);
  return isAlive && callerId === row.id && silentMs >= suspicionMs;
}

/**
 * Whether the node's state in the leader's member list has changed more recently than its state in the
 * catalog.
 */
function isMemberNewer({ member, wallMs, rowAgoMs }: RowFacts): boolean {
  return member !== undefined && wallMs - member.sinceWallMs <= rowAgoMs;
}

/**
 * Returns an agent's probe results for a failure that was logged without them; undefined if there are none to
 * add.
 */
function lateEvidence(facts: RowFacts): unknown {
  const { row, observations, hasEvidence } = facts;
  if (row.state !== 'failed' || hasEvidence) return undefined;
  const exits = observations
    .filter(saysGone)
    .filter(({ observer, incarnation }) => observer !== row.name && incarnation >= row.incarnation);
  return bestEvidence(facts, exits)?.evidence;
}
