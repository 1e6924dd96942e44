/** State of a check as it is written to disk and read again after a restart. */
import { createHash, hash } from 'node:crypto';
import type { CheckDefinition } from '../proto/schema/definitions.ts';
import type { CheckState, Now } from './status-machine.ts';
import type { SavedTtl } from './ttl-deadline.ts';

/** A check's state without times of the monotonic clock, which mean nothing to other processes. */
export interface CheckRecord extends Omit<CheckState, 'resultAtMs' | 'changedAtMs'> {
  /** How long the check has been in this status, not counting time in which the agent was not running. */
  readonly statusForMs: number;
}

export interface SavedCheck extends CheckRecord {
  readonly id: string;
  readonly fingerprint: string;
  /** The entries of the check's `CheckMemory`. Missing if there are none. */
  readonly memory?: ReadonlyArray<readonly [key: string, value: unknown]>;
  /** Set if the check has not passed since its host rebooted. */
  readonly awaitsPass?: boolean;
  /** Only for a TTL check. */
  readonly ttl?: SavedTtl;
}

export function recordOf(state: CheckState, nowMs: number): CheckRecord {
  const { status, result, successes, failures, output, resultWallMs, changedWallMs, workedWallMs } = state;
  const statusForMs = nowMs - state.changedAtMs;
  return {
    status,
    result,
    successes,
    failures,
    output,
    resultWallMs,
    changedWallMs,
    workedWallMs,
    statusForMs,
    ...(state.resultCause && { resultCause: state.resultCause }),
  };
}

/**
 * Returns a hash of what the next runs of the checks would not bring back after a crash. The counts matter
 * only while the status has not yet followed the result. A check with `cron` does not run at the start, so it
 * would become stale without the time of its last result.
 */
export function lastingPartOf(checks: readonly SavedCheck[], hasCron: (id: string) => boolean): string {
  const sum = createHash('sha256');
  for (const { output, resultCause, resultWallMs, statusForMs, successes, failures, ...lasting } of checks) {
    const counts = lasting.result !== lasting.status && [successes, failures];
    sum.update(JSON.stringify([lasting, counts, hasCron(lasting.id) && resultWallMs]));
  }
  return sum.digest('hex');
}

/**
 * Rebuilds a check's state from its saved form. If the definition has changed, the check keeps its status
 * until the next result, but its counts of successes and failures start over.
 */
export function restoreState(
  { id, fingerprint, memory, ttl, awaitsPass, statusForMs, ...record }: SavedCheck,
  isSameDefinition: boolean,
  { nowMs, wallMs }: Now,
): CheckState {
  const state = { ...record, resultAtMs: null, changedAtMs: nowMs - statusForMs };
  if (!isSameDefinition) return { ...state, result: null, successes: 0, failures: 0 };
  // The age of the result is clamped to 0, because the wall clock may have been set back since the state was
  // saved.
  const resultAtMs = record.resultWallMs === null ? null : nowMs - Math.max(0, wallMs - record.resultWallMs);
  return { ...state, resultAtMs };
}

/**
 * Returns a hash that shows whether a definition has changed. Equal definitions have equal hashes, because
 * their keys are always in the same order. A hash is used because fingerprints are written to disk, and
 * definitions may contain secrets.
 */
export function fingerprintOf(definition: CheckDefinition): string {
  return hash('sha256', JSON.stringify(definition));
}
