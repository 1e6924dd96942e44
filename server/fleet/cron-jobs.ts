/**
 * Monitors cron jobs by the rules of Healthchecks: a job becomes critical if it reports a failure, or if it reports no
 * success before its grace time ends.
 */
import { ExpectedError } from '../../proto/errors.ts';
import type { ParamsOf } from '../../proto/rpc.ts';
import type { CronJob } from '../../proto/schema/definitions/fleet.ts';
import { runSliced, type Work } from '../../proto/slices/scheduler.ts';
import { every } from '../../proto/tasks.ts';
import { parseCron } from '../../proto/text/cron.ts';
import { formatDuration } from '../../proto/text/duration.ts';
import type { CronDeadline, CronPing } from '../fsm/fleet/commands.ts';
import { parsed, parsedOrNull, unreadableText } from '../fsm/fleet/definitions.ts';
import { type CronRun, cronCheckId } from '../fsm/fleet/state.ts';
import type { State } from '../fsm/state.ts';
import type { LeaderContext } from '../leader/context.ts';

/**
 * How long before its scheduled time a job's report still counts for that scheduled run, because the clock of the job's
 * host may be ahead.
 */
const earlyMsMax = 10_000;
/**
 * How long a new leader waits before it marks jobs as late, so that jobs can retry the reports that failed while there
 * was no leader.
 */
const firstLateMs = 10_000;
const jobsPerCommandMax = 500;

/**
 * Returns the next deadline of a job that last reported, or was defined, at `fromWallMs`. All times are Unix milliseconds.
 */
export function dueAfter({ schedule, graceMs }: CronJob, fromWallMs: number): number {
  if ('everyMs' in schedule) return fromWallMs + schedule.everyMs + graceMs;
  const cron = parseCron(schedule.cron, schedule.timezone);
  const nextWallMs = cron.ok ? cron.next(fromWallMs + Math.min(earlyMsMax, graceMs / 2)) : null;
  return nextWallMs === null ? lastDateMs : nextWallMs + graceMs;
}

/** The end of the year 9999, used as the deadline of a schedule that has no further run. */
const lastDateMs = 253_402_300_799_000;

/**
 * Returns the Raft command for a cron job's report, or null if the report changes nothing. Throws NOT_FOUND for an
 * unknown secret.
 */
export function pingCommand(
  state: Readonly<State>,
  { secret, signal, body }: ParamsOf<'cron.ping'>,
  nowWallMs: number,
): CronPing | null {
  const run = state.cronRuns.get(state.cronSecrets.get(secret) ?? '');
  if (run === undefined) throw new ExpectedError('NOT_FOUND', 'no cron job has this URL');
  if (signal === 'log') return null;
  const job = parsed('cron_jobs', state.fleet.cron_jobs.get(run.name)!);
  if (signal === 'start') return { secret, status: 'started', graceMs: job.graceMs };
  const isSuccess = signal === 'success' || signal === 0;
  const failure = signal === 'fail' ? 'failed' : `failed with exit code ${signal}`;
  const length = run.startedWallMs === null ? '' : ` after ${wholeSeconds(nowWallMs - run.startedWallMs)}`;
  const output = `The job ${isSuccess ? 'succeeded' : failure}${length}.\n${body}`.trim();
  return { secret, status: isSuccess ? 'passing' : 'critical', output, dueWallMs: dueAfter(job, nowWallMs) };
}

/** Sets the first deadline of new cron jobs, and marks jobs that have missed their deadline as critical. */
export function watchCronJobs(
  { clock, state, propose }: Pick<LeaderContext, 'clock' | 'state' | 'propose'>,
  signal: AbortSignal,
): Promise<void> {
  const lateFromMs = clock.nowMs() + firstLateMs;
  return every({ clock, signal, intervalMs: 1_000 }, async () => {
    if (state().cronRuns.size === 0) return;
    const jobs = await runSliced(clock, deadlines(state(), clock.wallMs(), clock.nowMs() >= lateFromMs));
    if (jobs.length > 0) await propose({ kind: 'cron.deadlines', v: 1, jobs });
  });
}

function* deadlines(state: Readonly<State>, nowWallMs: number, mayBeLate: boolean): Work<CronDeadline[]> {
  const isLate = ({ name, dueWallMs }: CronRun) =>
    mayBeLate && dueWallMs! <= nowWallMs && state.catalog.check(name, cronCheckId)?.status !== 'critical';
  const runs = [...state.cronRuns.values()].filter((run) => run.dueWallMs === null || isLate(run));
  const rows = runs
    .slice(0, jobsPerCommandMax)
    .map((run) => [run, state.fleet.cron_jobs.get(run.name)!] as const);
  const jobs: CronDeadline[] = [];
  for (const [run, row] of rows) {
    const { name, dueWallMs } = run;
    const job = parsedOrNull('cron_jobs', row);
    if (dueWallMs === null)
      jobs.push({ name, dueWallMs, firstDueWallMs: job === null ? nowWallMs : dueAfter(job, nowWallMs) });
    else
      jobs.push({
        name,
        dueWallMs,
        output: job === null ? unreadableText(row) : lateText(run, job, dueWallMs),
      });
    yield;
  }
  return jobs;
}

function lateText(
  { startedWallMs, reportedWallMs }: CronRun,
  { graceMs }: CronJob,
  dueWallMs: number,
): string {
  const time = (ms: number) => new Date(ms).toISOString().replace(/\.\d+Z/, 'Z');
  const what =
    startedWallMs === null
      ? `The job was due at ${time(dueWallMs - graceMs)}, and has reported no success within its grace time of ${formatDuration(graceMs)}.`
      : `The job started at ${time(startedWallMs)}, and had reported no end by ${time(dueWallMs)}.`;
  return `${what} ${reportedWallMs === null ? 'It has never reported the end of a run.' : `Its last run ended at ${time(reportedWallMs)}.`}`;
}

function wholeSeconds(ms: number): string {
  return formatDuration(Math.max(0, Math.round(ms / 1_000)) * 1_000);
}
