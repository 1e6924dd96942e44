/**
 * The commands that record the reports of cron jobs, and that mark a job as late.
 *
 * After the maintenance of a site, or for a run that was due before a maintenance, the leader waits for the
 * next run plus `grace` only if that is within 4 hours. Otherwise the job has its `grace`, but at most 4
 * hours, so that a site that closes every night cannot hide a late job for ever.
 */

import * as z from 'zod';
import { boundedName, shortenedText } from '../../../../proto/schema/bounded.ts';
import type { CheckRow } from '../../../../proto/schema/catalog.ts';
import type { ResultCause } from '../../../../proto/schema/result-cause.ts';
import { type EventMeta, putCheck } from '../catalog/checks.ts';
import type { Change, StepOf } from '../change.ts';
import { type Times, withMovedTimes } from '../move-times.ts';
import { type ApplyResult, reject, unchanged } from '../outcome.ts';
import { type CommandTime, commandList, count } from '../table.ts';
import {
  type AppliedState,
  type CronRun,
  cronCheckId,
  type PastRun,
  reportedZone,
  type StartedRun,
  setCronRun,
} from './state.ts';

type AppliedChange = Change<AppliedState>;

/** Maximum number of runs of one job that have reported their start but not their end. */
const startedMax = 32;
/**
 * Number of a job's newest reports that are remembered, so that a report that an agent sends again is applied
 * only once.
 */
const recentMax = 8;
/** Number of a job's last runs that are kept for its page. */
const pastMax = 10;
/**
 * The largest expected error in the time that the leader assigns to a cron job's report. The error arises
 * because the leader does not know how long the report took to reach it.
 */
const jitterMs = 10_000;

/** Returns the state of a job that is defined at `wallMs` and has never reported. */
export function newCronRun(name: string, secret: string, wallMs: number): CronRun {
  return {
    name,
    secret,
    createdWallMs: wallMs,
    changedWallMs: wallMs,
    expectedWallMs: null,
    started: [],
    past: [],
    lastEnd: null,
    recent: [],
    catchingUpWallMs: null,
  };
}

/**
 * Returns the state of a cron job after its schedule or grace time has changed at `wallMs`. If a run was
 * already due under the old schedule, the job still has to report that run. Otherwise the expected time is
 * cleared, and the leader computes it from the new schedule.
 */
export function rescheduled(run: CronRun, wallMs: number): CronRun {
  const isAwaited = run.expectedWallMs !== null && run.expectedWallMs <= wallMs;
  return withClockShift(
    { ...run, changedWallMs: wallMs, expectedWallMs: isAwaited ? run.expectedWallMs : null },
    0,
  );
}

/** Returns the state of a job whose pause ends at `wallMs`. No run from before that time is expected. */
export function resumed({ isPaused: _, ...run }: CronRun, wallMs: number): CronRun {
  return rescheduled({ ...run, createdWallMs: wallMs, expectedWallMs: null, started: [] }, wallMs);
}

function withClockShift({ clockShiftMs: _, ...run }: CronRun, clockShiftMs: number): CronRun {
  return clockShiftMs === 0 ? run : { ...run, clockShiftMs };
}

const runTimes: Times<CronRun> = {
  createdWallMs: true,
  changedWallMs: true,
  atWallMs: true,
  catchingUpWallMs: true,
  expectedWallMs: false,
};

/**
 * Returns the state of a cron job after a step of the servers' clock. Its deadlines are as far away as
 * before.
 */
export function afterClockStep(run: CronRun, stepOf: StepOf): CronRun {
  // The next run moves as far as the time from which it was computed.
  const stepMs = stepOf(Math.max(run.changedWallMs, run.lastEnd?.atWallMs ?? 0));
  const expectedWallMs = run.expectedWallMs === null ? null : run.expectedWallMs + stepMs;
  const stepped = { ...withMovedTimes(run, stepOf, runTimes), expectedWallMs };
  return withClockShift(stepped, (run.clockShiftMs ?? 0) + stepMs);
}

/**
 * One report of a cron job. `cron.ping` in `proto/schema/rpc/applied.ts` explains `sender`, `sequence` and
 * `runId`.
 */
const report = z.object({
  secret: boundedName,
  sender: boundedName,
  sequence: count,
  runId: boundedName,
  /** When the job sent the report to an agent, by the leader's clock. */
  atWallMs: z.number(),
  /**
   * True if the report arrives late, because the job could not reach an agent, or the agent could not reach a
   * leader. More reports of this job may then follow.
   */
  isDelayed: z.boolean(),
});
export const cronPingBody = z.union([
  report.extend({ status: z.literal('started') }),
  report.extend({
    status: z.enum(['passing', 'critical']),
    output: shortenedText,
    /** The exit code of a failed run, if the job has reported one. */
    exitCode: count.optional(),
    /** The job's next run, computed from the version `revision` of its definition. */
    expectedWallMs: z.number(),
    /** The new value of `CronRun.clockShiftMs`. */
    clockShiftMs: z.number().optional(),
    /** The new value of `CronRun.timezone`, if it changes. */
    timezone: reportedZone.optional(),
    revision: count,
  }),
]);
export type CronPing = z.infer<typeof cronPingBody>;

/** A report that came through the agent of the remote host `host`. */
export const cronRemotePingBody = z.object({ host: boundedName, ping: cronPingBody });
type CronRemotePing = z.infer<typeof cronRemotePingBody>;

type ReportId = Pick<CronPing, 'sender' | 'sequence'>;

function isSameReport(one: ReportId, other: ReportId): boolean {
  return one.sender === other.sender && one.sequence === other.sequence;
}

/** Whether this report has already been applied. */
export function isRepeated(run: CronRun, report: ReportId): boolean {
  return run.recent.some((applied) => isSameReport(applied, report));
}

/**
 * Returns the start reports that belong to the run whose end is being reported, oldest first. Starts and ends
 * are matched by their run id. An end without an id matches the starts without an id or, if there are none,
 * the oldest running start. The reason is that a script may send the id only with its start, as Healthchecks
 * allows.
 */
export function startsEndedBy(
  { started }: CronRun,
  { runId, atWallMs, isDelayed }: Pick<CronPing, 'runId' | 'atWallMs' | 'isDelayed'>,
): StartedRun[] {
  const hasOwn = runId !== '' || started.some((start) => start.runId === '');
  const endedId = hasOwn ? runId : started.find(({ isLate }) => !isLate)?.runId;
  // A report that an agent had stored arrives late, and must not end a run that started after the job sent
  // that report. A start with the same id belongs to this run, even if it was delayed and so has a later
  // time.
  const untilWallMs = isDelayed && runId === '' ? atWallMs + jitterMs : Number.POSITIVE_INFINITY;
  return started.filter((start) => start.runId === endedId && start.atWallMs <= untilWallMs);
}

const unknownUrl = reject('NOT_FOUND', 'no cron job has this URL');
const tooManyStarts = reject(
  'BAD_REQUEST',
  `${startedMax} runs of this job have started and have not reported their end`,
);

/**
 * Returns the running starts after a start report. A start that arrives after the end of its run is left out.
 */
function startedAfter(run: CronRun, ping: CronPing, wallMs: number): CronRun['started'] {
  const { sender, sequence, runId, atWallMs } = ping;
  const hasEnded = hasLaterEnd(run, ping, wallMs) && run.recent.some((report) => report.endedRunId === runId);
  return hasEnded
    ? run.started
    : withStart(run.started, { sender, sequence, runId, atWallMs, isLate: false });
}

export function cronPingRefusal(state: AppliedChange['state'], ping: CronPing, { wallMs }: CommandTime) {
  const run = state.cronRuns.get(state.cronSecrets.get(ping.secret) ?? '');
  if (run === undefined) return unknownUrl;
  const isNewStart = ping.status === 'started' && !isRepeated(run, ping);
  return isNewStart && startedAfter(run, ping, wallMs).length > startedMax ? tooManyStarts : null;
}

/** Returns `run` with the remote host of its newest report, or without one. */
function withRemoteHost(
  { catalog, index }: AppliedChange,
  run: CronRun,
  remoteHost: string | undefined,
): CronRun {
  if (run.remoteHost === remoteHost) return run;
  // The leader reviews what suppresses the problem of the job when the row of the job changes.
  catalog.putNode({ ...catalog.node(run.name)!, modifyIndex: index });
  const { remoteHost: _, ...kept } = run;
  return remoteHost === undefined ? kept : { ...kept, remoteHost };
}

export function cronRemotePingRefusal(
  state: AppliedChange['state'],
  { ping }: CronRemotePing,
  time: CommandTime,
) {
  return cronPingRefusal(state, ping, time);
}

export function applyCronPing(change: AppliedChange, ping: CronPing): ApplyResult {
  return applyReport(change, ping, undefined);
}

export function applyCronRemotePing(change: AppliedChange, { host, ping }: CronRemotePing): ApplyResult {
  return applyReport(change, ping, host);
}

function applyReport(change: AppliedChange, ping: CronPing, remoteHost: string | undefined): ApplyResult {
  const { state, catalog, wallMs } = change;
  const before = state.cronRuns.get(state.cronSecrets.get(ping.secret) ?? '');
  if (before === undefined) return unknownUrl;
  if (isRepeated(before, ping)) return correctTime(change, before, ping);
  const { name } = before;
  const { sender, sequence, runId, atWallMs } = ping;
  const isOvertaken = hasLaterEnd(before, ping, wallMs);
  const endedRunId = ping.status === 'started' ? null : runId;
  if (ping.status === 'started' && startedAfter(before, ping, wallMs).length > startedMax)
    return tooManyStarts;
  const run: CronRun = {
    ...(isOvertaken ? before : withRemoteHost(change, before, remoteHost)),
    recent: [...before.recent, { sender, sequence, endedRunId }].slice(-recentMax),
    catchingUpWallMs: ping.isDelayed ? wallMs : null,
  };
  if (ping.status === 'started') {
    setCronRun(state, name, { ...run, started: startedAfter(before, ping, wallMs) });
    return {};
  }
  // The event of a report that waited in an agent shows when the job sent the report.
  const sentAt = (sentWallMs: number): EventMeta => ({
    Cause: 'check',
    ...(ping.isDelayed && { ObservedAt: new Date(Math.max(0, Math.min(sentWallMs, wallMs))).toISOString() }),
  });
  const ended = startsEndedBy(run, ping);
  const started = run.started.filter((start) => !start.isLate && !ended.includes(start));
  const start = ended.at(-1);
  const pastRun: PastRun = {
    atWallMs,
    result: ping.status === 'passing' ? 'succeeded' : 'failed',
    durationMs: start === undefined ? null : Math.max(0, atWallMs - start.atWallMs),
    exitCode: ping.exitCode ?? null,
  };
  const past = [...run.past, pastRun];
  const { status, output, exitCode } = ping;
  const resultCause: ResultCause = { kind: 'job-failed', ...(exitCode !== undefined && { exitCode }) };
  const result = { status, output, ...(status === 'critical' && { resultCause }) };
  if (isOvertaken) {
    past.sort((a, b) => a.atWallMs - b.atWallMs);
    // This report arrived after a newer report of the same job, so the status stays as the newer report has
    // set it. If this report is a failure, set the status to critical and back again, so that the failure
    // appears in the event log.
    const current = catalog.check(name, cronCheckId)!;
    setCronRun(state, name, { ...run, started, past: past.slice(-pastMax) });
    if (ping.status === 'critical' && current.status !== 'critical') {
      setCronStatus(change, name, result, sentAt(atWallMs));
      setCronStatus(change, name, current, sentAt(Math.max(atWallMs, run.lastEnd!.atWallMs)));
    }
    return {};
  }
  const expectedWallMs = nextRunOf(state, name, ping);
  setCronRun(state, name, {
    ...withClockShift(run, ping.clockShiftMs ?? 0),
    ...(ping.timezone && { timezone: ping.timezone }),
    started,
    past: past.slice(-pastMax),
    expectedWallMs,
    lastEnd: { sender, sequence, atWallMs },
  });
  setCronStatus(change, name, result, sentAt(atWallMs));
  return {};
}

/**
 * Returns the next run that the leader has computed for a report, or null if the definition has changed
 * since.
 */
function nextRunOf(
  state: AppliedChange['state'],
  name: string,
  ping: { readonly revision: number; readonly expectedWallMs: number },
): number | null {
  return state.applied.cron_jobs.get(name)?.revision === ping.revision ? ping.expectedWallMs : null;
}

/**
 * Corrects the recorded time of a cron job's report when a second copy of the report arrives. For example, a
 * leader that was paused for 100 s reads the first copy only afterwards, and so dates it 100 s too late. The
 * agent has meanwhile stored the report, and sends it again with the right time.
 */
function correctTime({ state, wallMs }: AppliedChange, before: CronRun, ping: CronPing): ApplyResult {
  const { sender, sequence, atWallMs } = ping;
  const isMisdated = (applied: ReportId & { readonly atWallMs: number }) =>
    isSameReport(applied, ping) && applied.atWallMs > atWallMs + jitterMs;
  const run = { ...before, catchingUpWallMs: wallMs };
  if (ping.status === 'started') {
    if (!run.started.some(isMisdated)) return unchanged;
    const started = run.started.map((start) => (isMisdated(start) ? { ...start, atWallMs } : start));
    setCronRun(state, run.name, { ...run, started });
  } else {
    if (run.lastEnd === null || !isMisdated(run.lastEnd)) return unchanged;
    const expectedWallMs = nextRunOf(state, run.name, ping);
    const errorMs = run.lastEnd.atWallMs - atWallMs;
    const past = run.past.map((each) =>
      each.atWallMs === atWallMs + errorMs && each.result !== 'late'
        ? { ...each, atWallMs, durationMs: each.durationMs && Math.max(0, each.durationMs - errorMs) }
        : each,
    );
    setCronRun(state, run.name, { ...run, past, expectedWallMs, lastEnd: { sender, sequence, atWallMs } });
  }
  return {};
}

/** Whether the job has reported the end of a run after it sent `ping`, for example to another agent. */
function hasLaterEnd({ lastEnd }: CronRun, ping: CronPing, wallMs: number): boolean {
  if (lastEnd === null) return false;
  if (lastEnd.sender === ping.sender) return lastEnd.sequence > ping.sequence;
  // If the last end lies in the future, the leader's clock was set back, and the two times cannot be
  // compared.
  return ping.isDelayed && ping.atWallMs < lastEnd.atWallMs && lastEnd.atWallMs <= wallMs;
}

/**
 * Adds a start report to the list of a job's unfinished runs. Of several starts with the same run id, only
 * the first and the last are kept. The deadline counts from the first start, and the reported length of the
 * run from the last.
 */
function withStart(started: readonly StartedRun[], start: StartedRun): StartedRun[] {
  const open = started.filter(({ isLate }) => !isLate);
  const first = open.find(({ runId }) => runId === start.runId);
  return [...open.filter((other) => other.runId !== start.runId || other === first), start];
}

/**
 * What the leader has found out about one cron job: either the time of its next run, or that it is late.
 * `seen` is the version of the job's state (see `versionOf`) on which the leader based this. The update is
 * ignored if the job has reported or was changed since.
 */
const cronDeadline = z.union([
  z.object({ name: boundedName, seen: boundedName, expectedWallMs: z.number() }),
  z.object({
    name: boundedName,
    seen: boundedName,
    output: shortenedText,
    /** Unfinished runs that started at or before this time have exceeded their grace time. */
    lateUntilWallMs: z.number(),
  }),
]);
export type CronDeadline = z.infer<typeof cronDeadline>;

/** Returns a text that changes with each report of the job, and with each change of its schedule. */
export function versionOf({ recent, changedWallMs }: CronRun): string {
  const last = recent.at(-1);
  return `${changedWallMs} ${last?.sender} ${last?.sequence}`;
}

export const cronDeadlinesBody = z.object({ jobs: commandList(cronDeadline) });

export function applyCronDeadlines(
  change: AppliedChange,
  { jobs }: z.infer<typeof cronDeadlinesBody>,
): ApplyResult {
  const { state, catalog } = change;
  let hasChanged = false;
  for (const job of jobs) {
    const { name } = job;
    const run = state.cronRuns.get(name);
    if (run === undefined || run.isPaused || versionOf(run) !== job.seen) continue;
    hasChanged = true;
    if ('expectedWallMs' in job) {
      setCronRun(state, name, { ...run, expectedWallMs: job.expectedWallMs });
      continue;
    }
    const started = run.started.map((start) => ({
      ...start,
      isLate: start.isLate || start.atWallMs <= job.lateUntilWallMs,
    }));
    const late: PastRun = { atWallMs: change.wallMs, result: 'late', durationMs: null, exitCode: null };
    setCronRun(state, name, { ...run, started, past: [...run.past, late].slice(-pastMax) });
    // Mark the job as late only if it is not critical already. The output of a reported failure is more
    // useful than a message that the job is late.
    if (catalog.check(name, cronCheckId)!.status === 'critical') continue;
    const kind = run.started.some(({ isLate }) => !isLate) ? 'job-not-finished' : 'job-not-run';
    setCronStatus(
      change,
      name,
      { status: 'critical', output: job.output, resultCause: { kind } },
      { Cause: 'ttl' },
    );
  }
  return hasChanged ? {} : unchanged;
}

function setCronStatus(
  change: AppliedChange,
  name: string,
  { status, output, resultCause }: Pick<CheckRow, 'status' | 'output' | 'resultCause'>,
  meta: EventMeta,
): void {
  putCheck(
    change,
    { ...change.catalog.check(name, cronCheckId)!, status, output, resultCause },
    meta,
    'newest',
  );
}
