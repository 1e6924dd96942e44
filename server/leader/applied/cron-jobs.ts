/**
 * Monitors cron jobs by the rules of Healthchecks: a job becomes critical if it reports a failure, or if it
 * reports no success before its grace time ends.
 */

import { ExpectedError } from '../../../proto/errors.ts';
import type { ParamsOf } from '../../../proto/rpc/rpc.ts';
import { runSliced, type Work } from '../../../proto/runtime/slices/scheduler.ts';
import { every, idleWhile } from '../../../proto/runtime/tasks/tasks.ts';
import type { ApiCronJob } from '../../../proto/schema/api/applied.ts';
import type { NodeRow } from '../../../proto/schema/catalog.ts';
import { nodeMaintenance } from '../../../proto/schema/constants.ts';
import type { CronJob } from '../../../proto/schema/definitions/applied.ts';
import { parseCron } from '../../../proto/time/cron.ts';
import { durationText } from '../../../proto/time/duration.ts';
import { isoTime, timeText } from '../../../proto/time/iso-time.ts';
import {
  type CronDeadline,
  type CronPing,
  isRepeated,
  startsEndedBy,
  versionOf,
} from '../../state/fsm/applied/cron-commands.ts';
import { parsed, unreadableText } from '../../state/fsm/applied/definitions.ts';
import { type CronRun, cronCheckId, type StartedRun } from '../../state/fsm/applied/state.ts';
import { reportingNodeOf } from '../../state/fsm/causes/reporter.ts';
import { parsedOrNull } from '../../state/fsm/parsed-rows.ts';
import { maintenanceReason, plannedLimit } from '../../state/fsm/silences/maintenance.ts';
import { siteOf } from '../../state/fsm/site-members.ts';
import type { State } from '../../state/fsm/state.ts';
import { mayStateDurations, unconfirmedMs } from '../../state/fsm/unconfirmed-stop.ts';
import type { LeaderContext } from '../context.ts';
import { earlyMsMax, jobZone, zoneShownBy } from './job-zone.ts';

/**
 * How long a new leader waits before it marks cron jobs as late. Agents store the reports that arrive while
 * there is no leader, and need time to deliver them: up to 10 s to reconnect, and up to 10 s more until an
 * earlier call times out.
 */
const keptReportsWaitMs = 30_000;
/**
 * After an agent has delivered a stored report of a cron job, the job is not marked as late for this long,
 * because the agent may have more reports of that job to deliver.
 */
const nextKeptReportMs = 10_000;
/**
 * If the leader's timer fires this much too late, the leader's process was paused. Agents could not deliver
 * reports in that time, so the leader waits for their stored reports before it marks cron jobs as late.
 */
const pauseMs = 3_000;
/** How long a remote agent that answers again gets to deliver its stored reports. */
const afterContactMs = 5_000;
/** The longest time for which a job is not late after the maintenance of its site. */
const afterMaintenanceMsMax = 4 * 3_600_000;
const intervalMs = 1_000;
const jobsPerCommandMax = 500;
/** The end of the year 9999, used as the next run of a schedule that has no further run. */
const lastDateMs = 253_402_300_799_000;

/**
 * Returns the scheduled time of the run that follows a report at `endedWallMs`, in Unix milliseconds. Pass
 * null for a job that has never reported. When the clocks go back and an hour occurs twice, no run is
 * expected in its second occurrence, because systemd timers do not run then. `shiftMs` is how far the
 * servers' clock is ahead of the clock by which the job runs.
 */
function expectedAfter(
  { schedule, graceMs }: CronJob,
  run: CronRun,
  endedWallMs: number | null,
  shiftMs = 0,
): number {
  const sinceWallMs = Math.max(run.createdWallMs, endedWallMs ?? 0);
  if ('everyMs' in schedule) return sinceWallMs + schedule.everyMs;
  const cron = parseCron(schedule.cron, jobZone(schedule, run));
  const coveredWallMs = endedWallMs === null ? 0 : endedWallMs + Math.min(earlyMsMax, graceMs / 2);
  const nextWallMs = cron.ok
    ? cron.nextInFirstPass(Math.max(run.changedWallMs, coveredWallMs) - shiftMs)
    : null;
  return nextWallMs === null ? lastDateMs : Math.min(lastDateMs, nextWallMs + shiftMs);
}

/**
 * Returns `run` with the next run that counts for its deadline. After a step of the servers' clock, nobody
 * knows whether the old or the new time is right, so a `cron` schedule is late only if it is late by both.
 */
function byBothClocks(run: CronRun, job: CronJob | null): CronRun {
  if (
    run.expectedWallMs === null ||
    run.clockShiftMs === undefined ||
    job === null ||
    'everyMs' in job.schedule
  )
    return run;
  const byNewWallMs = expectedAfter(job, run, run.lastEnd?.atWallMs ?? null);
  return { ...run, expectedWallMs: Math.max(run.expectedWallMs, byNewWallMs) };
}

/**
 * Returns the time by which a cron job must report to avoid being late, in Unix milliseconds. Returns null
 * until the leader has computed the job's next run, and during maintenance.
 */
function deadlineOf(state: Readonly<State>, run: CronRun): number | null {
  if (run.expectedWallMs === null) return null;
  const job = parsedOrNull('cron_jobs', state.applied.cron_jobs.get(run.name)!);
  const awaitedWallMs = Math.min(run.expectedWallMs, ...run.started.map(({ atWallMs }) => atWallMs));
  const excusedWallMs = job === null ? 0 : excusedUntil(state, run, job, awaitedWallMs);
  if (excusedWallMs === Infinity) return null;
  return Math.min(lastDateMs, Math.max(excusedWallMs, awaitedWallMs + (job?.graceMs ?? 0)));
}

/** Returns what the API shows about a cron job. */
export function cronJobStatus(state: Readonly<State>, stored: CronRun): ApiCronJob {
  const { name } = stored;
  const { status, output } = state.catalog.check(name, cronCheckId)!;
  const job = parsedOrNull('cron_jobs', state.applied.cron_jobs.get(name)!);
  const run = stored.isPaused ? { ...stored, expectedWallMs: null } : byBothClocks(stored, job);
  return {
    Name: name,
    Status: status,
    ...(run.isPaused && { Paused: true }),
    Output: output,
    LastRun: isoTime(run.lastEnd?.atWallMs ?? null),
    LateAfter: isoTime(deadlineOf(state, run)),
    Schedule: job === null ? '' : scheduleText(job, run),
    GraceSeconds: (job?.graceMs ?? 0) / 1_000,
    NextRun: isoTime(run.expectedWallMs),
    RunningSince: isoTime(run.started.findLast(({ isLate }) => !isLate)?.atWallMs ?? null),
    Runs: run.past.toReversed().map(({ atWallMs, result, durationMs, exitCode }) => ({
      Time: isoTime(atWallMs),
      Result: result,
      Seconds: durationMs === null ? null : durationMs / 1_000,
      ExitCode: exitCode,
    })),
  };
}

function scheduleText({ schedule }: CronJob, run: CronRun): string {
  return 'everyMs' in schedule
    ? `every ${durationText(schedule.everyMs, 'exact')}`
    : `${schedule.cron} (${jobZone(schedule, run)})`;
}

/**
 * Finds a job by its secret or, if `secret` is '', by its name. Throws NOT_FOUND, or BAD_REQUEST if the two
 * do not match.
 */
function reportedJob(state: Readonly<State>, secret: string, name: string | undefined): CronRun {
  const run = state.cronRuns.get((secret === '' ? name : state.cronSecrets.get(secret)) ?? '');
  if (run === undefined) {
    const unknownName = `there is no cron job ${JSON.stringify(name)}: define the job with \`rollcall apply\``;
    throw new ExpectedError('NOT_FOUND', secret === '' ? unknownName : 'no cron job has this URL');
  }
  if (name === undefined || name === run.name) return run;
  // After a line of a crontab was copied, the successes of one job would otherwise hide the failures of
  // another.
  throw new ExpectedError(
    'BAD_REQUEST',
    `this URL belongs to the cron job "${run.name}", and not to ${JSON.stringify(name)}`,
  );
}

/**
 * Returns the Raft command for a cron job's report, or null if the report changes nothing. Throws NOT_FOUND
 * for an unknown secret, and PERMISSION_DENIED for an HTTP method that the job does not allow.
 */
export function pingCommand(
  state: Readonly<State>,
  {
    signal,
    body,
    isPost,
    ageMs,
    job: name,
    remoteHost: _,
    timezone: reported,
    ...given
  }: ParamsOf<'cron.ping'>,
  nowWallMs: number,
  clusterZone?: string,
): CronPing | null {
  const run = reportedJob(state, given.secret, name);
  const report = { ...given, secret: run.secret };
  const row = state.applied.cron_jobs.get(run.name)!;
  const job = parsed('cron_jobs', row);
  if (job.isPostOnly && !isPost)
    throw new ExpectedError('PERMISSION_DENIED', 'this cron job has post_only: send the report with POST');
  // Ignore reports to `/log`, and duplicates. A duplicate that the agent had stored is still passed on,
  // because it may correct the time that was recorded for the first copy.
  if (signal === 'log' || (isRepeated(run, report) && !report.isDelayed)) return null;
  const atWallMs = Math.max(0, nowWallMs - ageMs);
  if (signal === 'start') return { ...report, atWallMs, status: 'started' };
  const isSuccess = signal === 'success' || signal === 0;
  const failure = signal === 'fail' ? 'failed' : `failed with exit code ${signal}`;
  const start = startsEndedBy(run, { ...report, atWallMs }).at(-1);
  const length =
    start === undefined || !mayStateDurations(state, nowWallMs)
      ? ''
      : ` after ${durationText(atWallMs - start.atWallMs, 'exact')}`;
  const delay = report.isDelayed ? ` It reported this at ${timeText(atWallMs)}.` : '';
  // A job that is late by the time from before a step of the clock has shown that it does not run by that
  // time.
  const shiftMs = atWallMs <= (run.expectedWallMs ?? 0) + job.graceMs ? (run.clockShiftMs ?? 0) : 0;
  const observed = { wallMs: start?.atWallMs ?? atWallMs, zone: reported };
  const timezone = zoneShownBy(state, job, run, observed, clusterZone);
  const zone = timezone && { timezone };
  return {
    ...report,
    ...zone,
    atWallMs,
    status: isSuccess ? 'passing' : 'critical',
    output: `The job ${isSuccess ? 'succeeded' : failure}${length}.${delay}\n${body}`.trim(),
    ...(typeof signal === 'number' && !isSuccess && { exitCode: signal }),
    expectedWallMs: expectedAfter(job, { ...run, ...zone }, atWallMs, shiftMs),
    ...(shiftMs !== 0 && { clockShiftMs: shiftMs }),
    revision: row.revision,
  };
}

/**
 * Computes the next run of new and changed cron jobs, and marks jobs that have missed their deadline as
 * critical. For `heardAgoMs`, see `RemoteLiveness`.
 */
export function monitorCronJobs(
  { clock, state, onChange, propose }: Pick<LeaderContext, 'clock' | 'state' | 'onChange' | 'propose'>,
  signal: AbortSignal,
  heardAgoMs: (row: NodeRow) => number = () => 0,
): Promise<void> {
  // Starts the wait for reports that agents have stored. The wait applies only to the cron jobs that exist
  // now, because no agent can have stored reports for a job that is created later.
  const beginWait = () => ({
    untilMs: clock.nowMs() + keptReportsWaitMs,
    jobs: new Set(state().cronRuns.keys()),
  });
  // The link of a job may have failed just before its deadline. So the job waits until its host or site has
  // been heard since, or has failed.
  const awaitedUntilMs = new Map<string, number>();
  const awaitsLink = (job: string, overdueMs: number) => {
    const node = reportingNodeOf(state(), job);
    if (node?.state === 'alive' && heardAgoMs(node) > overdueMs)
      awaitedUntilMs.set(job, clock.nowMs() + afterContactMs);
    return awaitedUntilMs.has(job);
  };
  let wait = beginWait();
  let lastRoundMs = clock.nowMs();
  const hasNoJobs = () => state().cronRuns.size === 0;
  return every({ clock, signal, intervalMs, idle: idleWhile(hasNoJobs, onChange) }, async () => {
    if (clock.nowMs() - lastRoundMs > intervalMs + pauseMs) wait = beginWait();
    if (clock.nowMs() >= wait.untilMs) wait.jobs.clear();
    for (const [job, untilMs] of awaitedUntilMs) if (clock.nowMs() >= untilMs) awaitedUntilMs.delete(job);
    try {
      if (hasNoJobs()) return;
      const jobs = await runSliced(clock, deadlines(state(), clock.wallMs(), wait.jobs, awaitsLink));
      if (jobs.length > 0) await propose({ kind: 'cron.deadlines', jobs });
    } finally {
      // Without jobs the task sleeps, which must not look like a pause of this process.
      lastRoundMs = hasNoJobs() ? Infinity : clock.nowMs();
    }
  });
}

/**
 * Finds the cron jobs whose next run still has to be computed, and the jobs that are late. The jobs in
 * `excused` are not marked as late yet, because agents may still deliver stored reports for them.
 */
function* deadlines(
  state: Readonly<State>,
  nowWallMs: number,
  excused: ReadonlySet<string>,
  awaitsLink: (job: string, overdueMs: number) => boolean,
): Work<CronDeadline[]> {
  const mayBeLate = ({ name, expectedWallMs, started, catchingUpWallMs }: CronRun) =>
    !excused.has(name) &&
    Math.abs(nowWallMs - (catchingUpWallMs ?? 0)) >= nextKeptReportMs &&
    (started.some(({ isLate }) => !isLate) ||
      (expectedWallMs! <= nowWallMs && state.catalog.check(name, cronCheckId)?.status !== 'critical'));
  const candidates = [...state.cronRuns.values()]
    .filter((run) => !run.isPaused && (run.expectedWallMs === null || mayBeLate(run)))
    .map((run) => [run, state.applied.cron_jobs.get(run.name)!] as const);
  const jobs: CronDeadline[] = [];
  for (const [stored, row] of candidates) {
    if (jobs.length === jobsPerCommandMax) break;
    yield;
    const job = parsedOrNull('cron_jobs', row);
    const run = byBothClocks(stored, job);
    const { name, expectedWallMs, lastEnd } = run;
    const seen = versionOf(run);
    if (expectedWallMs === null) {
      const nextWallMs =
        job === null ? nowWallMs : expectedAfter(job, run, lastEnd?.atWallMs ?? null, run.clockShiftMs);
      jobs.push({ name, seen, expectedWallMs: nextWallMs });
      continue;
    }
    const lateUntilWallMs = nowWallMs - unconfirmedMs(state, nowWallMs) - (job?.graceMs ?? 0);
    const hasNewLateRun = run.started.some(({ isLate, atWallMs }) => !isLate && atWallMs <= lateUntilWallMs);
    const isCritical = state.catalog.check(name, cronCheckId)?.status === 'critical';
    if (!hasNewLateRun && (isCritical || expectedWallMs > lateUntilWallMs)) continue;
    const dueWallMs = Math.min(expectedWallMs, ...run.started.map(({ atWallMs }) => atWallMs));
    if (job !== null && nowWallMs < excusedUntil(state, run, job, dueWallMs)) continue;
    if (awaitsLink(name, lateUntilWallMs - dueWallMs)) continue;
    const output = job === null ? unreadableText(row) : lateText(state, run, job);
    jobs.push({ name, seen, output, lateUntilWallMs });
  }
  return jobs;
}

/**
 * Returns until when maintenance keeps a job from being late: until its first run after the maintenance has
 * had its grace time. After the maintenance of a site, a job that runs rarely only gets its grace time again,
 * because a site may close every night, and a nightly job that never runs must be notified. The same holds for
 * a run that was due before the job's maintenance began, or five minutes would hide a missing backup for a week.
 */
function excusedUntil(state: Readonly<State>, run: CronRun, job: CronJob, dueWallMs: number): number {
  if (maintenanceReason(state, run.name, '') !== undefined) return Infinity;
  const { schedule, graceMs } = job;
  const after = (node: string, key = nodeMaintenance) => {
    const limit = state.maintenanceLimits.get(node)?.get(key);
    if (limit === undefined) return 0;
    const endWallMs = limit.startWallMs + limit.durationMs;
    if (dueWallMs > endWallMs) return 0;
    const untilWallMs = expectedAfter(job, run, endWallMs) + graceMs;
    if (untilWallMs - endWallMs <= afterMaintenanceMsMax) return untilWallMs;
    if (node !== run.name || dueWallMs < limit.startWallMs)
      return endWallMs + Math.min(graceMs, afterMaintenanceMsMax);
    // A long interval does not begin anew, or a daily maintenance would excuse a weekly job forever.
    return untilWallMs - ('everyMs' in schedule ? (endWallMs - dueWallMs) % schedule.everyMs : 0);
  };
  return Math.max(after(run.name), after(run.name, plannedLimit), after(siteOf(state, run.name)));
}

function lateText(
  { clock }: Readonly<State>,
  { started, expectedWallMs, lastEnd }: CronRun,
  { graceMs }: CronJob,
): string {
  const unfinished = ({ runId, atWallMs }: StartedRun) => {
    const byWallMs = Math.min(atWallMs, expectedWallMs!) + graceMs;
    return `The ${runId === '' ? 'job' : `run ${runId}`} started at ${timeText(atWallMs)}, and had reported no end by ${timeText(byWallMs)}.`;
  };
  const start = started.find(({ isLate }) => !isLate);
  const what =
    start === undefined
      ? `The job was due at ${timeText(expectedWallMs!)}, and has reported no success within its grace time of ${durationText(graceMs, 'exact')}.`
      : unfinished(start);
  const fromWallMs = start?.atWallMs ?? expectedWallMs!;
  const stop = clock.stops.findLast(
    ({ untilWallMs, lengthMs }) =>
      fromWallMs <= untilWallMs && untilWallMs - lengthMs <= fromWallMs + graceMs,
  );
  const when =
    stop && start === undefined && stop.untilWallMs - stop.lengthMs <= fromWallMs
      ? 'when the job was due'
      : 'for a part of that time';
  const off = stop
    ? ` rollcall was off ${when}, until ${timeText(stop.untilWallMs)}, so the report may have been lost.`
    : '';
  return `${what}${off} ${lastEnd === null ? 'It has never reported the end of a run.' : `Its last reported run ended at ${timeText(lastEnd.atWallMs)}.`}`;
}
