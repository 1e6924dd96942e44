/**
 * Adds up the failures of a node, workload or pod that works for a moment now and then. The API shows only
 * the last change, so each good moment would otherwise start the clock again.
 */
import type { Timing } from './objects.ts';

/** `excused` is a failure that is expected, as while a pod starts. It is neither counted nor a recovery. */
export type Health = 'good' | 'bad' | 'excused';

export interface BadTime {
  /** The health in the last run, and the time of that run. */
  readonly health: Health;
  readonly seenMs: number;
  /** The bad time, less half of the good time. It grows if more than a third of the time is bad. */
  readonly badMs: number;
  /** Since when the health is good. */
  readonly goodMs?: number | undefined;
  /** Whether a failure has followed a good moment. */
  readonly isRepeated?: true | undefined;
  /** Whether the failures have become a problem that has not ended. */
  isProblem?: true | undefined;
}

const weights = { bad: 1, excused: 0, good: -0.5 };

/**
 * Returns the record for the next run, or undefined if there is nothing to remember. `changedMs` is when
 * `health` began, and `limitMs` is the bad time that is a problem.
 */
export function countBadTime(
  earlier: BadTime | undefined,
  health: Health,
  changedMs: number,
  limitMs: number,
  { nowMs, limits }: Timing,
): BadTime | undefined {
  if (earlier === undefined && health !== 'bad') return undefined;
  const last: BadTime = earlier ?? { health, seenMs: changedMs, badMs: 0 };
  const sinceMs = Math.min(nowMs, Math.max(changedMs, last.seenMs));
  const add = (ms: number, each: Health, durationMs: number) =>
    Math.round(Math.max(0, Math.min(limitMs, ms + weights[each] * durationMs)));
  const badMs = add(add(last.badMs, last.health, sinceMs - last.seenMs), health, nowMs - sinceMs);
  const goodMs = health === 'good' ? (last.goodMs ?? sinceMs) : undefined;
  const goodForMs = nowMs - (goodMs ?? nowMs);
  // A good time below the limit must not clear the record, or 9 bad minutes in every 15 would never reach 10.
  if (goodForMs >= Math.max(limits.steadyMs, limitMs)) return undefined;
  const isRepeated = last.isRepeated || (last.health === 'good' && health === 'bad') || undefined;
  const isOpen = last.isProblem && (isRepeated || goodForMs < limits.recoveryMs);
  const isProblem = isOpen || (health === 'bad' && badMs >= limitMs) || undefined;
  return { health, seenMs: nowMs, badMs, goodMs, isRepeated, isProblem };
}

/** Whether there is a problem, and the health is this now. */
export function isProblemWhile(health: Health, time: BadTime | undefined): boolean {
  return time?.isProblem === true && time.health === health;
}
