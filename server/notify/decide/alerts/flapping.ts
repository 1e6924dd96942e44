/**
 * Says whether a check, node or service is flapping: from its third failure within 15 minutes, which
 * `failure-count.ts` notes, until its status has not changed for 5 minutes. All receivers, the events
 * `alert.*` and the lists of problems read this one state.
 */
import type { ToldAlert } from '../../../state/fsm/notify/table.ts';
import { type Now, never } from '../../now.ts';
import type { Flap, Period } from '../../records/problem-records.ts';

export const windowMs = 15 * 60_000;
const steadyMs = 300_000;
/** A failure of a flapping check is told as an ordinary one when it has lasted this long without a break. */
export const lastingMs = 60_000;

/** `lasting` means that the check is still flapping, but its current failure has lasted for a minute. */
export type FlapPhase = ToldAlert['flapping'];

/** Warnings are counted apart, so that they make no critical problem flap. */
export type FlapSubject = Pick<ToldAlert, 'key' | 'severity'>;

/** The recent failures of a subject, oldest first. There is at least one. */
export interface Failures extends Pick<Flap, 'flapping'> {
  readonly periods: readonly Period[];
}

/** `hasReached` says whether a cluster time has come. */
export function phaseOf(
  failures: Failures | undefined,
  hasReached: (atClusterMs: number) => boolean,
): FlapPhase {
  if (!failures?.flapping || hasReached(changedClusterMsOf(failures) + steadyMs)) return 'no';
  return isFailing(failures) && hasReached(lastingClusterMsOf(failures)) ? 'lasting' : 'yes';
}

/** Returns from when the current failure is not one of the short failures of a flapping check. */
export function lastingClusterMsOf(failures: Failures | undefined): number {
  return failures?.flapping ? changedClusterMsOf(failures) + lastingMs : -never;
}

export function isFailing(failures: Failures | undefined): boolean {
  return failures?.periods.at(-1)?.lengthMs === never;
}

export function failuresInRecord(record: Flap | undefined): Failures | undefined {
  return record?.periods && { flapping: record.flapping, periods: record.periods };
}

/**
 * Returns what the open `alerts` of a subject say about its newest failure. They take the place of its
 * record, which expires during a long failure, and is not restored from a backup.
 */
export function failuresInAlerts(alerts: readonly ToldAlert[], now: Now): Failures | undefined {
  const fails = ({ severity, current }: ToldAlert) => current === severity || current === 'critical';
  const told = alerts.find(({ flapping }) => flapping !== 'no') ?? alerts.find(fails);
  if (told === undefined) return undefined;
  const periods = [periodOf(now, told.changedClusterMs, fails(told) ? never : 0)];
  return { flapping: told.flapping !== 'no', periods };
}

export function periodOf(now: Now, fromClusterMs: number, lengthMs: number): Period {
  return { fromClusterMs, lengthMs, expiresClusterMs: now.clusterMs + windowMs };
}

/** Returns when the newest failure ended, or else began. */
function changedClusterMsOf(failures: Failures): number {
  const { fromClusterMs, lengthMs } = failures.periods.at(-1)!;
  return fromClusterMs + (isFailing(failures) ? 0 : lengthMs);
}
