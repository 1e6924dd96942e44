/** Finds the time zone of the host that starts a cron job, from the runs that the job reports. */
import type { CronJob } from '../../../proto/schema/definitions/applied.ts';
import { isTimezone } from '../../../proto/schema/notify/hours.ts';
import { parseCron } from '../../../proto/time/cron.ts';
import { zoneOf } from '../../../proto/time/zone-rule.ts';
import type { AppliedRow, CronRun } from '../../state/fsm/applied/state.ts';
import { fieldOf, storesUnwrittenZones } from '../../state/fsm/applied/zones.ts';
import { ruleOf } from '../../state/fsm/former-rules.ts';
import { parsedOrNull } from '../../state/fsm/parsed-rows.ts';
import type { State } from '../../state/fsm/state.ts';

type CronSchedule = Extract<CronJob['schedule'], { cron: string }>;

/**
 * How long before its scheduled time a job's report still counts for that scheduled run, because the clock of
 * the job's host may be ahead.
 */
export const earlyMsMax = 10_000;
/** A run that starts this soon after a time of its schedule was started by that schedule. */
const punctualMs = 5 * 60_000;
const hourMs = 3_600_000;

/** Returns the zone in which the runs of a job are expected. */
export function jobZone({ timezone, isInClusterZone }: CronSchedule, { timezone: shown }: CronRun): string {
  // Until the upgrade is finalized, a run also moves a job whose definition has a zone.
  const stored = shown?.insteadOf === timezone ? shown.name : timezone;
  const written = isInClusterZone ? undefined : stored;
  return zoneOf('cron job', { written, ofHost: () => shown?.name, ofCluster: timezone });
}

export interface ObservedRun {
  /** When the run has started, or else when it has ended. */
  readonly wallMs: number;
  /** The zone that its host has reported. */
  readonly zone: string | undefined;
}

/**
 * Returns the new value of `CronRun.timezone`, or undefined if this run shows nothing new. The zone that a host
 * reports is not enough, because people also start a job by hand, and a container has UTC whatever starts it.
 * Only the first run needs no fitting time, since it is usually a test on the job's host.
 */
export function zoneShownBy(
  state: Readonly<State>,
  { schedule, graceMs }: CronJob,
  run: CronRun,
  { wallMs, zone }: ObservedRun,
  clusterZone?: string,
): CronRun['timezone'] {
  if ('everyMs' in schedule) return undefined;
  const { cron, timezone: defined, isInClusterZone } = schedule;
  const nextIn = (timezone: string, afterWallMs: number) => {
    const parsed = parseCron(cron, timezone);
    return (parsed.ok ? parsed.next(afterWallMs) : null) ?? Infinity;
  };
  const isDueIn = (timezone: string, withinMs: number) =>
    nextIn(timezone, wallMs - withinMs) <= wallMs + earlyMsMax;
  const result = (name: string) => ({ name, insteadOf: isInClusterZone ? '' : defined });
  // Until the upgrade is finalized, every job is stored with a zone, so none is known to be written.
  const mayMove = isInClusterZone || !ruleOf(state, storesUnwrittenZones)();
  const reported = mayMove && zone && isTimezone(zone) ? zone : undefined;
  const known = jobZone(schedule, run);
  // Neighbouring zones are an hour apart, which the default grace time would not tell apart.
  if (!isDueIn(known, punctualMs)) {
    const isFirst = run.lastEnd === null && known === clusterZone;
    if (isFirst && reported && reported !== known && reported !== 'UTC') return result(reported);
    // A run that is on time by the zone of the definition undoes the move by a test from another host.
    const withinMs = isDueIn(known, graceMs) ? punctualMs : graceMs;
    const fitting = [reported, defined].find((each) => each && each !== known && isDueIn(each, withinMs));
    if (fitting) return result(fitting);
  }
  if (!isInClusterZone || run.timezone !== undefined) return undefined;
  // The host has the zone of the cluster today, and will keep it when the cluster gets another one. A run shows
  // that by its time only if the job is not due in every hour.
  const dueWallMs = nextIn(known, wallMs - Math.min(graceMs, hourMs));
  const isOnTime =
    dueWallMs <= wallMs + earlyMsMax && nextIn(known, dueWallMs + hourMs - 1_000) > dueWallMs + hourMs;
  return reported === known || isOnTime ? result(known) : undefined;
}

/** Returns the warning for a job that is not expected in the zone that its definition has. */
export function movedJobText({ cronRuns }: Readonly<State>, { name, schedule }: CronJob): string | undefined {
  const run = cronRuns.get(name);
  if (run === undefined || 'everyMs' in schedule || schedule.isInClusterZone) return undefined;
  const zone = jobZone(schedule, run);
  if (zone === schedule.timezone) return undefined;
  return `is expected in the time zone ${zone}, which one of its runs has reported, and not in ${schedule.timezone}. If that is wrong, finalize the upgrade, and then apply the job with the \`timezone\` that you mean`;
}

/** Returns the JSON of a definition for an export. In it, a written zone is the one in which the job is expected. */
export function exportedSource({ cronRuns }: Readonly<State>, row: AppliedRow): string {
  const run = row.kind === 'cron_jobs' && !row.clusterZone ? cronRuns.get(row.name) : undefined;
  const schedule = run?.timezone && parsedOrNull('cron_jobs', row)?.schedule;
  if (!schedule || 'everyMs' in schedule) return row.source;
  const job: object = JSON.parse(row.source);
  return JSON.stringify({ ...job, [fieldOf(job, 'timezone')[0]]: jobZone(schedule, run) });
}
