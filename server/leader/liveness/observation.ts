/**
 * Helpers for observations. An observation is what one member says about the state of a node, such as "web-1
 * failed 3 s ago".
 */
import type { Observation } from '../../../proto/rpc/rpc.ts';
import { noEvidence } from '../../../proto/wording/failure-sentence.ts';
import type { GossipMember } from '../../gossip-view.ts';

/** Converts an entry in the member list of `observer` into an observation. */
export function observationOf(member: GossipMember, observer: string, wallMs: number): Observation {
  const { name: node, id: nodeId, incarnation, state, sinceWallMs, exitReason } = member;
  const fromAgoMs = Math.max(0, Math.round(wallMs - sinceWallMs));
  const source =
    exitReason === undefined
      ? { observer, evidence: null }
      : { observer: node, evidence: { ...noEvidence, Reason: 'error', Detail: exitReason } };
  return { node, nodeId, incarnation, state, fromAgoMs, ...source };
}

/**
 * Returns the observation with `byMs` added to its age, for example after the observation has waited for a
 * leader.
 */
export function aged(observation: Observation, byMs: number): Observation {
  return { ...observation, fromAgoMs: observation.fromAgoMs + byMs };
}

export function saysGone({ state }: Observation): boolean {
  return state === 'failed' || state === 'left';
}

export function saysUp({ state }: Observation): boolean {
  return state === 'alive' || state === 'suspect';
}

/**
 * Whether the agent itself has told the leader that it leaves. An observation with evidence does not count:
 * it comes from a gossip tag, which any member can set.
 */
export function isOwnLeave({ node, observer, state, evidence }: Observation): boolean {
  return observer === node && state === 'left' && evidence === null;
}

/** Converts an age into Unix milliseconds, for a command. `wallMs` is the present time. */
export function wallMsOf(agoMs: number, wallMs: number): number {
  return Math.round(Math.max(0, wallMs - agoMs));
}
