/**
 * Builds the Raft commands with which the leader logs that a node has joined, returned, failed or left.
 * `rules.ts` chooses the command.
 */

import { keepaliveMs } from '../../../proto/rpc/keepalive.ts';
import type { Observation } from '../../../proto/rpc/rpc.ts';
import type { NodeRow } from '../../../proto/schema/catalog.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { FailureEvidence } from '../../../proto/schema/failure.ts';
import { noEvidence } from '../../../proto/wording/failure-sentence.ts';
import type { GossipMember } from '../../gossip-view.ts';
import { isEnrolledAgent } from '../../state/catalog/verified-address.ts';
import type { CommandBody } from '../../state/fsm/command.ts';
import {
  bestEvidence,
  currentExits,
  exitMs,
  type Facts,
  isPortKnown,
  needsOwnAgent,
  type RowFacts,
} from './facts.ts';
import { isOwnLeave, saysGone, saysUp, wallMsOf } from './observation.ts';

/**
 * The type of evidence in a command. Evidence arrives over the network as plain data, so a cast to this type
 * is safe.
 */
export type Json = HealthEvent['Evidence'];

export function joinCommand(facts: Facts, member: GossipMember): CommandBody {
  const { name: node, id: nodeId, host: address, incarnation } = member;
  const datacenter = member.datacenter || facts.datacenter;
  const taggedAddresses = { lan: address, wan: address };
  const identity = { node, nodeId, address, datacenter, taggedAddresses, meta: {} };
  return { kind: 'node.alive', identity, incarnation };
}

export function returnCommand({ row, member, observations, hasAccessControl }: RowFacts): CommandBody {
  const isAnnounced = !hasAccessControl && member?.id === row.id && member.state === 'alive';
  const identity = {
    ...identityOf(row),
    address: isAnnounced ? member.host : row.address,
    datacenter: (isAnnounced && member.datacenter) || row.datacenter,
  };
  // An agent can restart with a lower incarnation. If the catalog kept the higher number, the next failure of
  // the node would look outdated.
  const incarnations = observations.filter(saysUp).map(({ incarnation }) => incarnation);
  return { kind: 'node.alive', identity, incarnation: incarnations[0] ?? 0 };
}

export function failCommand({ name: node, life }: NodeRow, evidence: unknown) {
  return { kind: 'node.failed', node, life, evidence: evidence as Json } as const;
}

export function leaveCommand({ name: node, life }: NodeRow, cause: 'leave' | 'operator') {
  return { kind: 'node.left', node, life, cause } as const;
}

/**
 * Returns the command that logs a node as failed or left. If the node went away before this server became the
 * leader, the command includes the time at which members saw the node go.
 */
export function exitCommand(facts: RowFacts): CommandBody {
  const { row, leadingMs, wallMs, estimate } = facts;
  const exits = currentExits(facts);
  // Take the latest of the observed times, because a member that was cut off itself has seen the node as
  // failed for too long.
  const seen = exits.length > 0 ? exits : leavesOfUnknownRun(facts);
  const agoMs = Math.min(...seen.map(({ fromAgoMs }) => fromAgoMs).filter((ms) => ms > leadingMs + 1));
  const late = Number.isFinite(agoMs) ? { observedWallMs: wallMsOf(agoMs, wallMs) } : {};
  if (isLeaveUnconfirmed(facts, exits))
    return { ...leaveCommand(row, 'leave'), ...late, isUnconfirmed: true };
  if (hasLeft(facts, exits)) return { ...leaveCommand(row, 'leave'), ...late };
  return {
    ...failCommand(row, bestEvidence(facts, exits)?.evidence ?? serversEvidence(facts)),
    ...(exits.length > 0 && late),
    ...(exits.length === 0 && estimate && { estimate }),
    ...lastContact(facts),
  };
}

/**
 * Returns the leaves that look outdated only by the incarnation in the catalog. An agent that has restarted
 * while there was no leader can have a lower one.
 */
function leavesOfUnknownRun(facts: RowFacts): Observation[] {
  const exits = currentExits({ ...facts, row: { ...facts.row, incarnation: 0 } });
  return exits.filter(({ state }) => state === 'left');
}

/** Returns when a server last heard from the node, if the servers that have replied know that. */
export function lastContact({
  verification,
  verifiedAgoMs,
  reachedAgoMs,
  rowAgoMs,
  wallMs,
}: Pick<RowFacts, 'verification' | 'verifiedAgoMs' | 'reachedAgoMs' | 'rowAgoMs' | 'wallMs'>): {
  contactWallMs?: number;
} {
  const agesMs = verification?.answers.flatMap(({ contactAgoMs }) => contactAgoMs ?? []) ?? [];
  const connectedAgoMs = verifiedAgoMs + Math.min(...agesMs);
  const agoMs = Math.min(reachedAgoMs, rowAgoMs, connectedAgoMs);
  // An agent leaves a connection that has been silent for this long. Its next server may have restarted or
  // may not have replied.
  const silentMsMax = 3 * keepaliveMs;
  const mayHaveMoved = connectedAgoMs - (verification?.isComplete ? agoMs : 0) > silentMsMax;
  return agesMs.length === 0 || mayHaveMoved ? {} : { contactWallMs: wallMsOf(agoMs, wallMs) };
}

/**
 * Whether a node that is gone was shut down cleanly, and has not crashed. One member that saw the leave
 * outweighs all that report a failure, because a member that misses the leave message sees a failure.
 */
export function hasLeft(facts: RowFacts, exits: readonly Observation[]): boolean {
  const { row, observations, verification, rowAgoMs } = facts;
  if (verification?.answers.some(({ result }) => result === 'exiting')) return false;
  if (hasProofOfLeave(facts, exits)) return true;
  if (exits.some(({ observer, state }) => observer === row.name && state === 'failed')) return false;
  if (verification?.outcome === 'left') return true;
  // A leave from before the node's last return, which a restarted server may report, says nothing about this
  // exit.
  const sinceReturn = observations.filter(saysGone).filter(({ fromAgoMs }) => fromAgoMs <= rowAgoMs);
  const usable = exits.length > 0 || observations.some(saysUp) ? exits : sinceReturn;
  return (
    usable.some((exit) => exit.state === 'left' && isLeaveBelieved(facts, exit)) ||
    wasLeavingBeforeElection(facts)
  );
}

/** Whether an enrolled agent has itself told the leader or another server that it leaves. */
export function hasProofOfLeave(facts: RowFacts, exits: readonly Observation[]): boolean {
  return (
    isEnrolledAgent(facts.row) &&
    (exits.some((exit) => isCurrentOwnLeave(facts, exit)) ||
      hasConfirmedLeave(facts) ||
      hasConfirmedEarlier(facts))
  );
}

/**
 * Whether the leave of an enrolled agent counts only because the servers were down and could not ask the
 * agent, or only because of a confirmation after which the agent may have started again and crashed. That is
 * possible if the confirming server has restarted, or if any server has received data from the agent much
 * later. Such data does not prove a start, because TCP can deliver data after an exit.
 */
function isLeaveUnconfirmed(facts: RowFacts, exits: readonly Observation[]): boolean {
  const contactAgoMs = newestAgoMs(facts, 'contactAgoMs');
  const isCertain = (agoMs?: number | null) =>
    typeof agoMs === 'number' && facts.verifiedAgoMs + agoMs <= contactAgoMs + exitMs;
  const verification = facts.verification && {
    ...facts.verification,
    answers: facts.verification.answers.map((each) => ({
      ...each,
      leaveAgoMs: isCertain(each.leaveAgoMs) ? each.leaveAgoMs : undefined,
    })),
  };
  return hasLeft(facts, exits) && !hasLeft({ ...facts, verification, isAfterRestart: false }, exits);
}

/** Whether an enrolled agent has answered a server that it leaves. No other member can forge that answer. */
export function hasConfirmedLeave({ row, verification }: RowFacts): boolean {
  return isEnrolledAgent(row) && verification?.answers.some(({ result }) => result === 'left') === true;
}

/**
 * Whether a member has heard the node announce its leave to the previous leader, which was replaced before it
 * could log the leave. That member lists the node as `leaving` until its own gossip notices that the node is
 * gone, which can be after other members have declared a failure.
 */
function wasLeavingBeforeElection(facts: RowFacts): boolean {
  const announced = facts.observations
    .filter(({ state, evidence }) => state === 'leaving' && evidence === null)
    .map((observation) => ({ ...observation, state: 'left' as const }));
  const observations = [...announced, ...facts.observations.filter(saysUp)];
  return currentExits({ ...facts, observations }).some((leave) => isBeforeElection(facts, leave));
}

/** The time that agents need to find a new leader and send it their reports. */
const newLeaderMs = 2_000;
/**
 * The time after an election within which the leader has decided about all nodes that went away before the
 * election.
 */
export const catchUpMs = 120_000;

/**
 * Whether a reported leave can be trusted. A forged leave would turn the failure of a host into a shutdown,
 * for which nobody is paged. So with access control, the leaving agent must tell the leader itself. The word
 * of other members is enough only for a leave before the election, when the agent had no leader to tell.
 */
function isLeaveBelieved(facts: RowFacts, leave: Observation): boolean {
  return !needsOwnAgent(facts) || isCurrentOwnLeave(facts, leave) || isBeforeElection(facts, leave);
}

/**
 * Whether the agent left when it could not yet tell this leader, which was elected less than 2 minutes ago.
 */
function isBeforeElection(facts: RowFacts, leave: Observation): boolean {
  const { row, leadingMs } = facts;
  if (isEnrolledAgent(row) && !mayHaveLeftWithoutLeader(facts)) return false;
  return leadingMs < catchUpMs && leave.fromAgoMs > leadingMs - newLeaderMs;
}

/**
 * Whether an enrolled agent has told a server that it leaves, and has not returned in the catalog, started or
 * answered this leader since; see `confirmed-leaves.ts`.
 */
function hasConfirmedEarlier(facts: RowFacts): boolean {
  const { row, reachedAgoMs, verification, verifiedAgoMs } = facts;
  return (verification?.answers ?? []).some(({ leaveAgoMs, leaveLife = row.life }) => {
    if (leaveAgoMs === undefined || leaveLife < row.life) return false;
    if (leaveAgoMs === null) return !Number.isFinite(reachedAgoMs);
    return verifiedAgoMs + leaveAgoMs <= Math.min(reachedAgoMs, newestAgoMs(facts, 'startAgoMs'));
  });
}

/**
 * Whether the agent itself has reported this leave, and has not started since. A former leader may hand over
 * an old report.
 */
function isCurrentOwnLeave(facts: RowFacts, leave: Observation): boolean {
  return isOwnLeave(leave) && leave.fromAgoMs <= newestAgoMs(facts, 'startAgoMs');
}

/**
 * The time since the newest start of the agent, or contact with the agent, that any server reports. Infinity
 * if none does.
 */
function newestAgoMs(
  { verification, verifiedAgoMs }: RowFacts,
  field: 'startAgoMs' | 'contactAgoMs',
): number {
  return verifiedAgoMs + Math.min(...(verification?.answers ?? []).flatMap((answer) => answer[field] ?? []));
}

/**
 * Whether an enrolled agent may have left while no server could confirm that. The leave and its age may be
 * forged, so the node is then always expected back; see `expectBack`.
 */
function mayHaveLeftWithoutLeader({ reachedAgoMs, isAfterRestart }: RowFacts): boolean {
  return isAfterRestart && !Number.isFinite(reachedAgoMs);
}

/** The evidence from the pings of the servers, for a failure about which no agent has sent evidence. */
function serversEvidence(facts: RowFacts): FailureEvidence {
  const { row, verification } = facts;
  const answers = verification?.answers ?? [];
  const isRefused = answers.every(({ result }) => result === 'refused');
  if (answers.length === 0 || (!isRefused && !isPortKnown(facts))) return noEvidence;
  return {
    ...noEvidence,
    Reason: isRefused ? 'refused' : 'timeout',
    Address: row.address,
    Witnesses: answers.map(({ server }) => server).sort(),
  };
}

/** Returns the identity of a node as the catalog has it. */
export function identityOf({ name: node, id: nodeId, address, datacenter, taggedAddresses, meta }: NodeRow) {
  return { node, nodeId, address, datacenter, taggedAddresses: taggedAddresses ?? {}, meta: meta ?? {} };
}
