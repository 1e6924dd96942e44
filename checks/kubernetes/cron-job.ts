/**
 * Decides whether a CronJob is a problem. Its status records no failure, so the rules look at its Jobs.
 *
 * A success is overdue after three periods and at least 15 minutes, after about a day for a daily Job, and
 * after one period for a rarer one. Without `timeZone`, a CronJob is late only if it is late in every zone
 * that fits the times of its Jobs.
 */
import { type NextTime, parseCron } from '../../proto/time/cron.ts';
import { parseDuration } from '../../proto/time/duration.ts';
import { timeText } from '../../proto/time/iso-time.ts';
import { critical, passing } from '../types/check-type.ts';
import { type Crashes, countCrashes, crashesToKeep, failingPod, isLoop } from './loops.ts';
import {
  type Condition,
  conditionOf,
  type Finding,
  idOf,
  type Metadata,
  newest,
  type Timing,
  timeOf,
  withMessage,
} from './objects.ts';
import type { Pod } from './pod.ts';

export interface ApiCronJob {
  readonly metadata: Metadata;
  readonly spec: {
    readonly schedule: string;
    readonly timeZone?: string;
    readonly suspend?: boolean;
    readonly failedJobsHistoryLimit?: number;
    readonly jobTemplate: { readonly spec: { readonly ttlSecondsAfterFinished?: number } };
  };
  readonly status: {
    readonly active?: readonly unknown[];
    readonly lastScheduleTime?: string;
    readonly lastSuccessfulTime?: string;
  };
}

export interface ApiJob {
  readonly metadata: Metadata;
  readonly spec: { readonly suspend?: boolean };
  readonly status: {
    readonly startTime?: string;
    readonly failed?: number;
    readonly succeeded?: number;
    readonly conditions?: readonly Condition[];
  };
}

export interface CronJobRecord {
  /** The schedule with its time zone, or '' while the CronJob is suspended, and since when it applies. */
  schedule?: string;
  scheduleMs?: number;
  /** See `zoneOffsets`. */
  zone?: ZoneOffsets | undefined;
  /** When the check first saw the CronJob. */
  seenMs?: number;
  /** Since when Jobs wait to start. With `concurrencyPolicy: Replace`, no single Job waits for long. */
  waitingMs?: number | undefined;
  /** The last crash in a Job. With `restartPolicy: OnFailure`, a Job deletes its pod when it gives up. */
  crash?: { jobUid: string; text: string } | undefined;
  crashes?: readonly Crashes[] | undefined;
  /** The earliest start of the Job that succeeds next. Kubernetes may remove that Job at once. */
  startedMs?: number;
  /** How long the longest of the last successful Jobs has taken. */
  tookMs?: number | undefined;
  /** The last failure, which outlasts its Job. */
  failure?: Failure | undefined;
}

interface Failure {
  readonly atMs: number;
  readonly text: string;
  readonly eventsOf?: string | undefined;
}

interface ZoneOffsets {
  /** The last `lastScheduleTime` that has narrowed the offsets down. */
  readonly scheduledMs: number;
  readonly offsetsMs: readonly number[];
}

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
/** The offsets from UTC that time zones have, the smallest first. */
const allOffsetsMs = Array.from({ length: 105 }, (_, at) => ((at - 48) * hourMs) / 4).sort(
  (a, b) => Math.abs(a) - Math.abs(b),
);

export type CronJob = ReturnType<typeof readCronJob>;
export type Job = ReturnType<typeof readJob>;
type JobWithPods = Job & { readonly pods: readonly Pod[] };

export function readCronJob({ metadata, spec, status }: ApiCronJob) {
  const edits = (metadata.managedFields ?? []).filter(({ fieldsV1 = {} }) => 'f:spec' in fieldsV1);
  return {
    id: idOf('CronJob', metadata),
    title: `CronJob ${metadata.namespace}/${metadata.name}`,
    uid: metadata.uid,
    schedule: spec.suspend ? '' : `${spec.timeZone ? `TZ=${spec.timeZone} ` : ''}${spec.schedule.trim()}`,
    editedMs: Math.max(timeOf(metadata.creationTimestamp), ...edits.map(({ time }) => timeOf(time))),
    scheduledMs: timeOf(status.lastScheduleTime),
    succeededMs: timeOf(status.lastSuccessfulTime),
    isActive: (status.active?.length ?? 0) > 0,
    /** How long Kubernetes keeps a failed Job. */
    keepsFailuresMs:
      spec.failedJobsHistoryLimit === 0
        ? 0
        : (spec.jobTemplate.spec.ttlSecondsAfterFinished ?? Infinity) * 1_000,
  };
}

export function readJob({ metadata, spec, status }: ApiJob) {
  const [complete, failed] = ['Complete', 'Failed']
    .map((type) => conditionOf(status, type))
    .map((each) => (each?.status === 'True' ? each : undefined));
  return {
    id: idOf('Job', metadata),
    name: metadata.name,
    uid: metadata.uid,
    createdMs: timeOf(status.startTime ?? metadata.creationTimestamp),
    isActive: !complete && !failed && !spec.suspend,
    hasRunPods: Boolean(status.failed || status.succeeded),
    succeededMs: timeOf(complete?.lastTransitionTime),
    failedMs: timeOf(failed?.lastTransitionTime),
    message: failed?.message,
  };
}

/** Returns the result of a CronJob, and the record for the next run. While `isDraining`, pods may wait for a node. */
export function judgeCronJob(
  cronJob: CronJob,
  jobs: readonly JobWithPods[],
  isDraining: boolean,
  earlier: CronJobRecord,
  timing: Timing,
): [Finding, CronJobRecord] {
  const { title, schedule } = cronJob;
  const { nowMs, limits } = timing;
  if (schedule === '') return [passing(`${title} is suspended`), { schedule }];
  const succeededMs = jobs.reduce((ms, job) => Math.max(ms, job.succeededMs), cronJob.succeededMs);
  const crash =
    jobs.flatMap(crashesOf).at(-1) ??
    (jobs.some(({ uid }) => uid === earlier.crash?.jobUid) ? earlier.crash : undefined);
  // A Job from before the last success may wait for ever, and must not hide newer ones.
  const waiting = jobs
    .flatMap((job) => waitOf(job, isDraining))
    .filter(({ atMs }) => atMs > succeededMs)
    .sort((a, b) => a.atMs - b.atMs)[0];
  const waitingMs = waiting && ((earlier.waitingMs ?? 0) > succeededMs ? earlier.waitingMs! : waiting.atMs);
  const stuck = waiting && nowMs - waitingMs! >= limits.podMs ? { ...waiting, atMs: waitingMs! } : undefined;
  const active = jobs.filter((job) => job.isActive && job.createdMs > succeededMs).flatMap((job) => job.pods);
  const running = active.filter((pod) => !pod.hasEnded);
  const crashing = countCrashes(running, earlier.crashes ?? [], timing);
  const crashes = crashesToKeep(crashing, running, earlier.crashes ?? [], timing);
  const fault =
    crashing.find((each) => isLoop(each.crashes, timing))?.exit.text ?? failingPod(active, timing)?.reason;
  const loop: Failure | undefined =
    fault === undefined ? undefined : { atMs: nowMs, text: `is in a crash loop: ${fault}` };
  const startedMs = jobs
    .filter((job) => job.isActive && job.createdMs >= succeededMs)
    .reduce((ms, job) => Math.min(ms, job.createdMs), nowMs);
  const tookMs =
    jobs.reduce((ms, job) => Math.max(ms, job.succeededMs - job.createdMs), 0) ||
    Math.max(0, succeededMs - (earlier.startedMs ?? succeededMs)) ||
    earlier.tookMs;
  // Only a success ends a failure.
  const failure = [
    stuck,
    failedJob(jobs, crash),
    loop,
    earlier.failure,
    removedJob(cronJob, jobs, nowMs),
  ].find((each) => each && each.atMs > succeededMs);
  const scheduleMs =
    earlier.schedule === undefined
      ? cronJob.editedMs
      : earlier.schedule === schedule
        ? earlier.scheduleMs!
        : nowMs;
  const zone = zoneOffsets(cronJob, scheduleMs, earlier.schedule === schedule ? earlier.zone : undefined);
  const record = {
    schedule,
    scheduleMs,
    zone,
    seenMs: earlier.seenMs ?? nowMs,
    waitingMs,
    crash,
    crashes,
    startedMs,
    tookMs,
    failure,
  };
  if (failure) return [{ ...critical(`${title} ${failure.text}`), eventsOf: failure.eventsOf }, record];
  const lateAt = (offsetMs: number) =>
    lateness(cronJob, offsetMs, jobs, Math.max(succeededMs, scheduleMs), tookMs ?? 0, timing);
  const offsets = zone?.offsetsMs ?? [0];
  // On the day on which summer time ends, the first Job comes an hour later than the earlier ones suggest.
  const isLate = offsets.every((ms) => lateAt(ms) && (ms === 0 || lateAt(ms - hourMs)));
  const late = isLate ? lateAt(offsets[0]!) : null;
  const output = `${title} ${succeededMs === 0 ? 'has not succeeded yet' : `last succeeded at ${timeText(succeededMs)}`}`;
  // A Job may have failed and been removed before this check began, so an open problem keeps its status.
  const isUnknown = succeededMs < Math.min(cronJob.scheduledMs, record.seenMs);
  return [late ?? { ...passing(output), isInconclusive: isUnknown }, record];
}

function waitOf(
  { name, uid, isActive, hasRunPods, createdMs, pods }: JobWithPods,
  isDraining: boolean,
): Failure[] {
  if (!isActive || pods.some((pod) => !pod.hasEnded && !pod.isWaiting)) return [];
  if (pods.length === 0 && !hasRunPods)
    return [{ atMs: createdMs, text: `cannot start. Job ${name} has no pod`, eventsOf: uid }];
  return pods
    .filter((pod) => pod.isWaiting && !(isDraining && pod.isUnschedulable))
    .map(({ changedMs, reason, uid }) => ({
      atMs: changedMs,
      text: withMessage('cannot start its pod', reason),
      eventsOf: reason === '' ? uid : undefined,
    }));
}

function crashesOf({ uid, isActive, pods }: JobWithPods) {
  return pods.filter((pod) => isActive && pod.hasFault).map((pod) => ({ jobUid: uid, text: pod.reason }));
}

function failedJob(jobs: readonly JobWithPods[], crash: CronJobRecord['crash']): Failure | undefined {
  const [job] = jobs.toSorted((a, b) => b.failedMs - a.failedMs);
  if (!job?.failedMs) return undefined;
  const pod = newest(job.pods.filter(({ reason }) => reason !== ''));
  const cause = pod?.reason ?? (crash?.jobUid === job.uid ? crash.text : '');
  const ofJob = withMessage(`Job ${job.name}`, job.message);
  return { atMs: job.failedMs, text: cause ? `has failed: ${cause}\n${ofJob}` : `has failed. ${ofJob}` };
}

/** Finds a Job that has failed and was removed between two runs of the check. */
function removedJob(
  { isActive, scheduledMs, keepsFailuresMs }: CronJob,
  jobs: readonly Job[],
  nowMs: number,
): Failure | undefined {
  if (isActive || nowMs - scheduledMs < keepsFailuresMs || jobs.some((job) => job.createdMs >= scheduledMs))
    return undefined;
  return {
    atMs: scheduledMs,
    text: `has no success for its Job of ${timeText(scheduledMs)}, and Kubernetes has removed that Job`,
  };
}

/**
 * Without `timeZone`, a CronJob runs in the zone of the controller manager, which the API does not tell. Returns
 * the offsets from UTC that fit all Jobs seen so far, or undefined if the zone is named, unknown or of no effect.
 */
function zoneOffsets(
  { schedule, scheduledMs }: CronJob,
  scheduleMs: number,
  earlier: ZoneOffsets | undefined,
): ZoneOffsets | undefined {
  if (scheduledMs <= Math.max(scheduleMs, earlier?.scheduledMs ?? 0)) return earlier;
  const next = /^((CRON_)?TZ=|@every |\S+(\s+\*){4}$)/.test(schedule) ? null : parseSchedule(schedule);
  if (next === null) return undefined;
  const fits = (ms: number) => next(scheduledMs + ms - 1) === scheduledMs + ms;
  const narrowed = earlier?.offsetsMs.filter(fits) ?? [];
  // None is left after a change of the clocks.
  const offsetsMs = narrowed.length > 0 ? narrowed : allOffsetsMs.filter(fits);
  return offsetsMs.length > 0 ? { scheduledMs, offsetsMs } : earlier;
}

/** Fails if the first due time after `sinceMs` lies three periods back, or one period and a day. */
function lateness(
  { title, uid, schedule }: CronJob,
  offsetMs: number,
  jobs: readonly Job[],
  sinceMs: number,
  tookMs: number,
  { nowMs, limits }: Timing,
): Finding | null {
  if (nowMs - sinceMs < limits.lateJobMs) return null;
  const next = parseSchedule(schedule);
  if (next === null) return null;
  const after = (ms: number) => (ms > nowMs ? ms : (next(ms + offsetMs) ?? Infinity) - offsetMs);
  const dueMs = after(sinceMs);
  const lateMs = Math.min(
    after(after(after(dueMs))),
    Math.max(after(dueMs), dueMs + dayMs) + limits.lateJobMs,
  );
  if (nowMs - dueMs < limits.lateJobMs || lateMs > nowMs) return null;
  const output = `${title} has not succeeded since it was due at ${timeText(dueMs)}`;
  const active = jobs.find((job) => job.isActive);
  if (active === undefined) return { ...critical(output), eventsOf: uid };
  // Some Jobs always take several periods, and rely on `concurrencyPolicy: Forbid`.
  return nowMs - dueMs < 2 * tookMs ? null : critical(`${output}. Job ${active.name} has not finished`);
}

/** Returns null for a schedule that never comes, such as February 31, with which people turn a CronJob off. */
export function parseSchedule(schedule: string): NextTime | null {
  const [, zone = 'UTC', expression = ''] = /^(?:(?:CRON_)?TZ=(\S+)\s+)*(.*)/.exec(schedule)!;
  if (expression.startsWith('@every ')) {
    const period = parseDuration(expression.slice('@every '.length));
    return period.ok ? (ms) => ms + period.ms : null;
  }
  // Unlike Debian's cron, Kubernetes reads `?` as `*`, and the minutes `5/10` as `5-59/10`.
  const highest = [59, 23, 31, 12, 6];
  const fields = expression
    .replaceAll('?', '*')
    .split(/\s+/)
    .map((field, at) => field.replace(/(?<=^|,)(\w+)\//g, `$1-${highest[at]}/`));
  const cron = parseCron(fields.join(' '), zone);
  return cron.ok ? cron.next : null;
}
