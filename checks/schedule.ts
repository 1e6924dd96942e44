/**
 * When a check runs. The start times of a check are multiples of its interval plus an offset, which is a hash of node name and
 * check id: this spreads the runs of many checks evenly, and a restart does not move them. Only the first run comes earlier,
 * so that a new check has a status soon.
 */
import { assert } from '../proto/assert.ts';
import { fnvMix, hashText } from '../proto/hash.ts';
import type { CheckDefinition } from '../proto/schema/definitions.ts';
import { parseCron } from '../proto/text/cron.ts';
import type { CheckState, Now } from './status-machine.ts';

/** Offsets are multiples of this, so that one wake-up of the process starts many checks. */
const slotMs = 100;
/** The default of `firstRunMs`. */
export const firstRunMsDefault = 2_000;
/** The recovery interval doubles each time after this many failures. */
const failuresBeforeBackOff = 10;
/** Bound of the computation that finds out when the result of a cron check is stale. */
const cronTimesMax = 100;

export interface CheckSchedule {
  readonly intervalMs: number;
  /** From 0 to less than the interval. */
  readonly offsetMs: number;
  /** The first run starts within this time, or within the interval if that is shorter. */
  readonly firstRunMs: number;
  readonly retryIntervalMs: number;
  readonly recoveryIntervalMs: number;
  readonly recoveryIntervalMaxMs: number;
  /** Number of intervals without a result after which the check is stale; 0: never. */
  readonly staleAfterIntervals: number;
  readonly timeoutMs: number;
  /** Next time of a cron expression, Unix milliseconds; null: the check has an interval. */
  readonly nextCronWallMs: ((afterWallMs: number) => number | null) | null;
}

export function scheduleOf(
  node: string,
  definition: CheckDefinition,
  firstRunMs = firstRunMsDefault,
): CheckSchedule {
  const { id, cron, intervalMs, staleAfterIntervals, timeoutMs } = definition;
  const recoveryIntervalMs = definition.recoveryIntervalMs ?? intervalMs;
  return {
    intervalMs,
    offsetMs: offsetOf(node, id, intervalMs),
    firstRunMs,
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
  const withinMs = Math.min(schedule.intervalMs, schedule.firstRunMs);
  return now.nowMs + (schedule.offsetMs / schedule.intervalMs) * withinMs;
}

/** Time of the start after a run that started at `startedAtMs` and has just ended. */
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
  // After a long run, or a run outside the schedule, two starts are at least half an interval apart.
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

/** Time on the monotonic clock at which the newest result is too old; Infinity: never. */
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
