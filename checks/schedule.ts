/**
 * When a check runs. The start times of a check are multiples of its interval plus an offset, which is a hash
 * of node name and check id: this spreads the runs of many checks evenly, and a restart does not move them.
 * Only the first run comes earlier, so that a new check has a status soon.
 */
import { assert } from '../proto/assert.ts';
import { fnvMix, hashText } from '../proto/encoding/hash.ts';
import type { CheckDefinition } from '../proto/schema/definitions.ts';
import { parseCron } from '../proto/time/cron.ts';
import type { CheckState, Now } from './status-machine.ts';

/**
 * Granularity of the offsets that spread the start times of checks over their interval. Checks with the same
 * offset start together, so that the process wakes up less often.
 */
const slotMs = 100;
/** The longest delay before a check's first run, without `firstDelayMs`. */
export const firstRunMsDefault = 2_000;
/**
 * Number of failures in a row after which the interval of a critical check doubles: after 10 failures, again
 * after 20, and so on, up to `recoveryIntervalMaxMs`.
 */
const failuresBeforeBackOff = 10;
/**
 * Maximum number of scheduled runs of a cron check that `staleAtMs` looks ahead to find out when the check
 * becomes stale.
 */
const cronTimesMax = 100;

export interface CheckSchedule {
  readonly intervalMs: number;
  /** Shift of this check's start times within the interval: at least 0, and less than `intervalMs`. */
  readonly offsetMs: number;
  /** Extra delay before the first run, which still starts within one interval. */
  readonly firstDelayMs: number;
  readonly retryIntervalMs: number;
  readonly recoveryIntervalMs: number;
  readonly recoveryIntervalMaxMs: number;
  /** Number of intervals without a result after which the check becomes stale. 0 means never. */
  readonly staleAfterIntervals: number;
  readonly timeoutMs: number;
  /**
   * Returns the next time of the check's cron expression, in Unix milliseconds. The field is null for a check
   * with an interval.
   */
  readonly nextCronWallMs: ((afterWallMs: number) => number | null) | null;
}

export function scheduleOf(node: string, definition: CheckDefinition, firstDelayMs = 0): CheckSchedule {
  const { id, cron, intervalMs, staleAfterIntervals, timeoutMs } = definition;
  const recoveryIntervalMs = definition.recoveryIntervalMs ?? intervalMs;
  return {
    intervalMs,
    offsetMs: offsetOf(node, id, intervalMs),
    firstDelayMs,
    retryIntervalMs: definition.retryIntervalMs ?? intervalMs,
    recoveryIntervalMs,
    recoveryIntervalMaxMs: Math.max(recoveryIntervalMs, definition.recoveryIntervalMaxMs ?? 0),
    staleAfterIntervals,
    timeoutMs,
    nextCronWallMs: cron === null ? null : cronTimes(cron),
  };
}

function cronTimes({ expression, timezone }: NonNullable<CheckDefinition['cron']>) {
  const parsed = parseCron(expression, timezone);
  assert(parsed.ok, `a definition has an invalid cron expression: ${expression}`);
  return parsed.next;
}

export function offsetOf(node: string, checkId: string, intervalMs: number): number {
  const slots = Math.max(1, Math.floor(intervalMs / slotMs));
  return ((fnvMix(hashText(`${node}\0${checkId}`), 0) >>> 0) % slots) * slotMs;
}

/** Time of the first start on the monotonic clock; Infinity when there is none. */
export function firstStartMs(schedule: CheckSchedule, now: Now): number {
  if (schedule.nextCronWallMs !== null) return toMonotonic(schedule.nextCronWallMs(now.wallMs), now);
  const { intervalMs, offsetMs, firstDelayMs } = schedule;
  const delayMs = firstDelayMs + (offsetMs / intervalMs) * Math.min(intervalMs, firstRunMsDefault);
  return now.nowMs + (delayMs % intervalMs);
}

/**
 * Returns when the next run starts, on the monotonic clock. Call it right after the end of the run that
 * started at `startedAtMs`.
 */
export function nextStartMs(
  schedule: CheckSchedule,
  state: CheckState,
  startedAtMs: number,
  now: Now,
): number {
  if (schedule.nextCronWallMs !== null) return firstStartMs(schedule, now);
  const { intervalMs, offsetMs } = schedule;
  const currentMs = currentIntervalMs(schedule, state);
  if (currentMs !== intervalMs) return Math.max(now.nowMs, startedAtMs + currentMs);
  // Keep two starts at least half an interval apart, even after a long run or a run outside the schedule.
  const earliestMs = Math.max(now.nowMs, startedAtMs + intervalMs / 2);
  return offsetMs + Math.ceil((earliestMs - offsetMs) / intervalMs) * intervalMs;
}

function currentIntervalMs(schedule: CheckSchedule, state: CheckState): number {
  if (state.status === 'critical') {
    const doublings = Math.floor(state.failures / failuresBeforeBackOff);
    return Math.min(schedule.recoveryIntervalMaxMs, schedule.recoveryIntervalMs * 2 ** doublings);
  }
  const isUnconfirmed = state.result !== null && state.result !== state.status;
  return isUnconfirmed ? schedule.retryIntervalMs : schedule.intervalMs;
}

/** Returns when the newest result becomes stale, on the monotonic clock, or Infinity if it never does. */
export function staleAtMs(schedule: CheckSchedule, state: CheckState, now: Now): number {
  const { intervalMs, staleAfterIntervals, timeoutMs, nextCronWallMs } = schedule;
  if (state.resultAtMs === null || staleAfterIntervals === 0) return Number.POSITIVE_INFINITY;
  if (nextCronWallMs === null) {
    const longestMs = Math.max(intervalMs, currentIntervalMs(schedule, state));
    return state.resultAtMs + staleAfterIntervals * longestMs + timeoutMs;
  }
  let wallMs: number | null = now.wallMs - (now.nowMs - state.resultAtMs);
  for (let left = Math.min(cronTimesMax, staleAfterIntervals); left > 0 && wallMs !== null; left--) {
    wallMs = nextCronWallMs(wallMs);
  }
  return toMonotonic(wallMs, now) + timeoutMs;
}

function toMonotonic(wallMs: number | null, now: Now): number {
  return wallMs === null ? Number.POSITIVE_INFINITY : now.nowMs + (wallMs - now.wallMs);
}
