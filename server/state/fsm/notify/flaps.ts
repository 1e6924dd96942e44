/**
 * Says whether a check, node or service is flapping: from its third failure within 15 minutes, which
 * `server/notify/decide/alerts/failure-count.ts` notes, until its status has not changed for 5 minutes. All receivers, the events
 * `alert.*` and the lists of problems read this one state.
 */
import * as z from 'zod';
import type { ShapeOf } from '../../../../proto/schema/bounded.ts';
import type { Severity } from '../../../../proto/schema/notify/config.ts';
import { eventLogReceiver, list, number } from './fields.ts';
import type { ToldAlert } from './incidents.ts';

/**
 * The recent periods of one check, node or service: its failures (see `phaseOf`), or the
 * warnings that one receiver has not been told of (see `server/notify/decide/alerts/warnings.ts`).
 */
export interface Flap {
  /** When the record was written. */
  readonly atClusterMs: number;
  /** Unused, but a part of the stored format. */
  readonly samples: number;
  /** Whether it was flapping at its last change. */
  readonly flapping: boolean;
  /** Oldest first. A record without periods has expired. */
  readonly periods?: readonly Period[] | undefined;
}

export interface Period {
  readonly fromClusterMs: number;
  /** Infinite for a failure that has not ended. */
  readonly lengthMs: number;
  /** When the period stops counting. */
  readonly expiresClusterMs: number;
}

/** Returns the name of the record with the failures of a key. No configured receiver has such a name. */
export function flapName(key: string, severity: Severity): string {
  return `${eventLogReceiver}/${severity === 'warning' ? warningPrefix : ''}${key}`;
}

const warningPrefix = 'warning ';

/** Returns what is flapping at this time, and has not been failing for a minute. */
export function flappingAt(flaps: ReadonlyMap<string, Flap>, nowClusterMs: number): FlapSubject[] {
  const prefix = flapName('', 'critical');
  return [...flaps].flatMap(([name, record]): FlapSubject | [] => {
    const phase = phaseOf(failuresInRecord(record), (atClusterMs) => atClusterMs <= nowClusterMs);
    if (phase !== 'yes' || !name.startsWith(prefix)) return [];
    const key = name.slice(prefix.length);
    return key.startsWith(warningPrefix)
      ? { key: key.slice(warningPrefix.length), severity: 'warning' }
      : { key, severity: 'critical' };
  });
}

/** Returns the name of the record with the periods of a warning that the receiver has not been told of. */
export function untoldName(receiver: string, key: string): string {
  return `${receiver}/periods ${key}`;
}

/** Whether all periods are too old to count, so that the record can be deleted. */
export function hasExpired({ periods }: Flap, nowClusterMs: number): boolean {
  return (periods?.at(-1)?.expiresClusterMs ?? 0) <= nowClusterMs;
}

export const flap = z.object({
  atClusterMs: number,
  samples: number,
  flapping: z.boolean(),
  periods: list(z.object({ fromClusterMs: number, lengthMs: number, expiresClusterMs: number })).optional(),
} satisfies ShapeOf<Flap>);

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
  return failures?.flapping ? changedClusterMsOf(failures) + lastingMs : -Infinity;
}

export function isFailing(failures: Failures | undefined): boolean {
  return failures?.periods.at(-1)?.lengthMs === Infinity;
}

export function failuresInRecord(record: Flap | undefined): Failures | undefined {
  return record?.periods && { flapping: record.flapping, periods: record.periods };
}

/**
 * Returns what the open `alerts` of a subject say about its newest failure. They take the place of its
 * record, which expires during a long failure, and is not restored from a backup.
 */
export function failuresInAlerts(
  alerts: readonly ToldAlert[],
  now: { readonly clusterMs: number },
): Failures | undefined {
  const fails = ({ severity, current }: ToldAlert) => current === severity || current === 'critical';
  const told = alerts.find(({ flapping }) => flapping !== 'no') ?? alerts.find(fails);
  if (told === undefined) return undefined;
  const periods = [periodOf(now, told.changedClusterMs, fails(told) ? Infinity : 0)];
  return { flapping: told.flapping !== 'no', periods };
}

export function periodOf(
  now: { readonly clusterMs: number },
  fromClusterMs: number,
  lengthMs: number,
): Period {
  return { fromClusterMs, lengthMs, expiresClusterMs: now.clusterMs + windowMs };
}

/** Returns when the newest failure ended, or else began. */
function changedClusterMsOf(failures: Failures): number {
  const { fromClusterMs, lengthMs } = failures.periods.at(-1)!;
  return fromClusterMs + (isFailing(failures) ? 0 : lengthMs);
}
