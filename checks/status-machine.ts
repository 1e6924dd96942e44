/**
 * How results become a status:
 *
 * ```
 * pending, stale ── any result ──▶ the status of that result
 *
 * passing ── warning result, or failuresBeforeWarning failures ──▶ warning
 * passing, warning ── failuresBeforeCritical failures ──▶ critical
 * warning, critical ── passing result, and successBeforePassing successes ──▶ passing
 * critical ── warning result, and successBeforePassing successes ──▶ warning
 *
 * all but pending ── no result for too long ──▶ stale
 * ```
 *
 * Failures are critical results in a row. Successes are other results in a row: a warning counts as a
 * success, as in Consul.
 */

import type { CheckCause } from '../proto/schema/check-cause.ts';
import type { CheckStatus } from '../proto/schema/status.ts';

/** Status of one result. */
export type ResultStatus = 'passing' | 'warning' | 'critical';

/** How many results in a row, at least 1, are needed to change a check's status. */
export interface StatusThresholds {
  readonly successBeforePassing: number;
  readonly failuresBeforeWarning: number;
  readonly failuresBeforeCritical: number;
}

/** Thresholds with which every result changes the status at once, as for TTL checks. */
export const immediate: StatusThresholds = {
  successBeforePassing: 1,
  failuresBeforeWarning: 1,
  failuresBeforeCritical: 1,
};

/** The monotonic and the wall clock at one moment, in milliseconds. */
export interface Now {
  readonly nowMs: number;
  readonly wallMs: number;
}

/** Everything that is known about the status of a check. Immutable. */
export interface CheckState {
  readonly status: CheckStatus;
  /** Status of the newest result; null before the first. */
  readonly result: ResultStatus | null;
  readonly successes: number;
  readonly failures: number;
  /** Output of the newest result. */
  readonly output: string;
  /** The cause of that result. Missing if it has passed, or if another program has reported it. */
  readonly resultCause?: CheckCause | undefined;
  /** Time of the newest result on both clocks; null before the first. */
  readonly resultAtMs: number | null;
  readonly resultWallMs: number | null;
  /**
   * Time of the last status change, on both clocks. `changedAtMs` is adjusted after a restart, so that the
   * agent's downtime does not count as time in this status.
   */
  readonly changedAtMs: number;
  readonly changedWallMs: number;
  /** Only while the check fails: when it has last worked, or was added, on the wall clock. */
  readonly workedWallMs?: number | undefined;
}

export function initialState(now: Now, status: CheckStatus = 'pending'): CheckState {
  return {
    status,
    result: null,
    successes: 0,
    failures: 0,
    output: '',
    resultAtMs: null,
    resultWallMs: null,
    changedAtMs: now.nowMs,
    changedWallMs: now.wallMs,
  };
}

export function applyResult(
  state: CheckState,
  thresholds: StatusThresholds,
  result: { readonly status: ResultStatus } & Pick<CheckState, 'output' | 'resultCause'>,
  now: Now,
): CheckState {
  const failed = result.status === 'critical';
  const counted: CheckState = {
    status: state.status,
    result: result.status,
    successes: failed ? 0 : state.successes + 1,
    failures: failed ? state.failures + 1 : 0,
    output: result.output,
    resultAtMs: now.nowMs,
    resultWallMs: now.wallMs,
    changedAtMs: state.changedAtMs,
    changedWallMs: state.changedWallMs,
    ...(result.resultCause && { resultCause: result.resultCause }),
    ...(failed && { workedWallMs: state.workedWallMs ?? state.resultWallMs ?? state.changedWallMs }),
  };
  // The first result counts at once, as in Consul.
  const isFirst = state.result === null || state.status === 'pending' || state.status === 'stale';
  return withStatus(counted, isFirst ? result.status : nextStatus(counted, thresholds), now);
}

function nextStatus({ status, result, successes, failures }: CheckState, thresholds: StatusThresholds) {
  const recovered = successes >= thresholds.successBeforePassing;
  if (result === 'passing') return recovered ? 'passing' : status;
  if (result === 'warning') return status !== 'critical' || recovered ? 'warning' : 'critical';
  if (failures >= thresholds.failuresBeforeCritical) return 'critical';
  return status === 'passing' && failures >= thresholds.failuresBeforeWarning ? 'warning' : status;
}

/**
 * Whether an inconclusive result, such as the first reading of a rate, may be applied. Such a result must not
 * end a failure. A pending check accepts the result, or its service would stay out of service discovery for a
 * whole interval.
 */
export function acceptsInconclusive({ status, result }: CheckState): boolean {
  return status === 'pending' || (status === 'stale' ? result : status) === 'passing';
}

/**
 * Keeps the newest result current after an inconclusive run. A check that still runs must not become stale.
 */
export function renewResult(state: CheckState, now: Now): CheckState {
  if (state.resultAtMs === null || state.status === 'stale') return state;
  return { ...state, resultAtMs: now.nowMs, resultWallMs: now.wallMs };
}

/** Marks a check as stale because its newest result is too old. A check without any result stays pending. */
export function markStale(state: CheckState, now: Now): CheckState {
  if (state.status === 'pending' || state.status === 'stale') return state;
  return withStatus({ ...state, successes: 0, failures: 0 }, 'stale', now);
}

/**
 * Replaces a saved status with a newer one that was known elsewhere. The next result counts at once. The time
 * of the newest result stays, so that the check becomes stale no later than it would have.
 */
export function correctStatus(state: CheckState, status: ResultStatus, output: string, now: Now): CheckState {
  const { resultCause: _, ...kept } = state;
  return withStatus({ ...kept, result: null, successes: 0, failures: 0, output }, status, now);
}

function withStatus(state: CheckState, status: CheckStatus, now: Now): CheckState {
  if (status === state.status) return state;
  const { nowMs: changedAtMs, wallMs: changedWallMs } = now;
  return { ...state, status, changedAtMs, changedWallMs };
}
