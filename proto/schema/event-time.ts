/** When an event has happened, which can be long before the servers have written it. */
import { isAboutProblem } from './constants.ts';
import type { HealthEvent } from './event-fields.ts';

type Times = Pick<HealthEvent, 'Offset' | 'Time' | 'ObservedAt'>;

/** A healthy cluster needs less time to log a change, even with an election. */
const lateMsMin = 5_000;

export function observedAt({ ObservedAt, Time }: Omit<Times, 'Offset'>): string {
  return ObservedAt || Time;
}

/** Returns the word with which an estimated time or duration begins, or '' if the time was observed. */
export function about(isEstimated: unknown): string {
  return isEstimated ? 'about ' : '';
}

/** Orders events as they happened, the oldest first. */
export function byObservation(a: Times, b: Times): number {
  return Date.parse(observedAt(a)) - Date.parse(observedAt(b)) || a.Offset - b.Offset;
}

/**
 * Returns by how many milliseconds the event was logged late, or 0. The events of a problem wait on purpose, so
 * they are late only if their cause says so.
 */
export function lateMs({
  Kind,
  Cause,
  ObservedAt,
  Time,
}: Pick<HealthEvent, 'Kind' | 'Cause' | 'ObservedAt' | 'Time'>): number {
  if (ObservedAt === '' || (isAboutProblem(Kind) && Cause !== 'late')) return 0;
  const ms = Date.parse(Time) - Date.parse(ObservedAt);
  return ms >= lateMsMin || Cause === 'late' ? Math.max(ms, 1_000) : 0;
}
