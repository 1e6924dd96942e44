/** State of a check as it is written to disk and read again after a restart. */
import { createHash } from 'node:crypto';
import type { CheckDefinition } from '../proto/schema/definitions.ts';
import type { CheckState, Now } from './status-machine.ts';

/** A check's state without times of the monotonic clock, which mean nothing to other processes. */
export interface CheckRecord extends Omit<CheckState, 'resultAtMs' | 'changedAtMs'> {
  /** Time for which the check has had this status while the agent was running. */
  readonly statusForMs: number;
}

export interface SavedCheck extends CheckRecord {
  readonly id: string;
  readonly fingerprint: string;
}

export function recordOf(state: CheckState, nowMs: number): CheckRecord {
  const { status, result, successes, failures, output, resultWallMs, changedWallMs } = state;
  const statusForMs = nowMs - state.changedAtMs;
  return { status, result, successes, failures, output, resultWallMs, changedWallMs, statusForMs };
}

/** When the definition has changed, only the status stays, until the next result. */
export function restoreState(
  { id, fingerprint, statusForMs, ...record }: SavedCheck,
  isSameDefinition: boolean,
  { nowMs, wallMs }: Now,
): CheckState {
  const state = { ...record, resultAtMs: null, changedAtMs: nowMs - statusForMs };
  if (!isSameDefinition) return { ...state, result: null, successes: 0, failures: 0 };
  // The wall clock may have been set back in the meantime.
  const resultAtMs = record.resultWallMs === null ? null : nowMs - Math.max(0, wallMs - record.resultWallMs);
  return { ...state, resultAtMs };
}

/**
 * Equal definitions have equal fingerprints, because their keys are always in the same order. Fingerprints are written to disk
 * and definitions may hold secrets, therefore it is a digest.
 */
export function fingerprintOf(definition: CheckDefinition): string {
  return createHash('sha256').update(JSON.stringify(definition)).digest('hex');
}
