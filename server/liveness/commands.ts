/** The Raft commands that `rules.ts` returns. */
import type { Observation } from '../../proto/rpc.ts';
import type { NodeRow } from '../../proto/schema/catalog.ts';
import type { HealthEvent } from '../../proto/schema/event.ts';
import type { FailureEvidence } from '../../proto/schema/failure.ts';
import { noEvidence } from '../../proto/text/failure-sentence.ts';
import type { CommandBody } from '../fsm/command.ts';
import type { GossipMember } from '../gossip-view.ts';
import { bestEvidence, currentExits, type Facts, needsOwnAgent, type RowFacts } from './facts.ts';
import { isOwnLeave, saysGone, saysUp, wallMsOf } from './observation.ts';

/** Evidence was received over the network as plain data. */
export type Json = HealthEvent['Evidence'];

export function joinCommand(facts: Facts, member: GossipMember): CommandBody {
  const { name: node, id: nodeId, host: address, incarnation } = member;
  const datacenter = member.datacenter || facts.datacenter;
  const taggedAddresses = { lan: address, wan: address };
  const identity = { node, nodeId, address, datacenter, taggedAddresses, meta: {} };
  return { kind: 'node.alive', v: 1, identity, incarnation };
}

export function returnCommand({ row, member, observations, hasAccessControl }: RowFacts): CommandBody {
  const isAnnounced = !hasAccessControl && member?.id === row.id && member.state === 'alive';
  const identity = {
    node: row.name,
    nodeId: row.id,
    address: isAnnounced ? member.host : row.address,
    datacenter: (isAnnounced && member.datacenter) || row.datacenter,
    taggedAddresses: row.taggedAddresses ?? {},
    meta: row.meta ?? {},
  };
  // An agent can restart with a lower incarnation, and one that is too high would make its next failure look old.
  const incarnations = observations.filter(saysUp).map(({ incarnation }) => incarnation);
  return { kind: 'node.alive', v: 1, identity, incarnation: incarnations[0] ?? 0 };
}

export function failCommand({ name: node, life }: NodeRow, evidence: unknown) {
  return { kind: 'node.failed', v: 1, node, life, evidence: evidence as Json } as const;
}

export function leaveCommand({ name: node, life }: NodeRow, cause: 'leave' | 'operator') {
  return { kind: 'node.left', v: 1, node, life, cause } as const;
}

/** `node.failed` or `node.left`, with its own time if it happened before this server led. */
export function exitCommand(facts: RowFacts): CommandBody {
  const { row, leadingMs, wallMs } = facts;
  const exits = currentExits(facts);
  // The latest, because a member that was cut off has seen the node as failed for too long.
  const agoMs = Math.min(...exits.map(({ fromAgoMs }) => fromAgoMs).filter((ms) => ms > leadingMs + 1));
  const late = Number.isFinite(agoMs) ? { observedMs: wallMsOf(agoMs, wallMs) } : {};
  if (hasLeft(facts, exits)) return { ...leaveCommand(row, 'leave'), ...late };
  return { ...failCommand(row, bestEvidence(facts, exits)?.evidence ?? serversEvidence(facts)), ...late };
}

/** One observer is enough, because a member that misses a leave sees a failure. */
export function hasLeft(facts: RowFacts, exits: readonly Observation[]): boolean {
  const { row, observations, verification, rowAgoMs } = facts;
  if (exits.some(({ observer, state }) => observer === row.name && state === 'failed')) return false;
  if (verification?.outcome === 'left') return true;
  // A leave from before the node's last return, which a restarted server may report, says nothing about this exit.
  const sinceReturn = observations.filter(saysGone).filter(({ fromAgoMs }) => fromAgoMs <= rowAgoMs);
  const usable = exits.length > 0 || observations.some(saysUp) ? exits : sinceReturn;
  return usable.some((exit) => exit.state === 'left' && isLeaveBelieved(facts, exit));
}

/** A new leader needs this long until the reports of agents reach it. */
const newLeaderMs = 2_000;
/** A new leader has decided within this time about all nodes that went away before its election. */
const catchUpMs = 120_000;

/**
 * A false leave would turn the failure of a host into a shutdown, for which nobody is paged. So the agent must have reported its leave
 * to the leader. Only for a leave before the election is the word of other members enough, because the agent had nobody to tell.
 */
function isLeaveBelieved(facts: RowFacts, leave: Observation): boolean {
  if (!needsOwnAgent(facts) || isOwnLeave(leave)) return true;
  return facts.leadingMs < catchUpMs && leave.fromAgoMs > facts.leadingMs - newLeaderMs;
}

/** The evidence from the pings of the servers, for a failure about which no agent has sent evidence. */
function serversEvidence({ row, verification }: RowFacts): FailureEvidence {
  const answers = verification?.answers ?? [];
  if (answers.length === 0) return noEvidence;
  return {
    ...noEvidence,
    Reason: answers.every(({ result }) => result === 'refused') ? 'refused' : 'timeout',
    Address: row.address,
    Witnesses: answers.map(({ server }) => server).sort(),
  };
}
