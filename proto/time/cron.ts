/**
 * Cron expressions (`30 3 * * 1-5`, with optional seconds as the first of six fields), with the meaning that
 * they have in Debian's cron. The library croner finds the matching dates and times of day. This file adds
 * the time zone, because croner and Debian's cron disagree about the nights in which the clocks change.
 */
import { Cron } from 'croner';
import { messageOf } from '../errors.ts';
import { TimeZone } from './time-zone.ts';

/** Returns the next time after the given one, both in Unix milliseconds; null if there is none. */
export type NextTime = (afterWallMs: number) => number | null;

export type ParsedCron =
  | {
      readonly ok: true;
      /** The times at which Debian's cron runs a job with this expression. */
      readonly next: NextTime;
      /**
       * Like `next`, but when the clocks go back and an hour occurs twice, skips the runs in the second
       * occurrence of that hour.
       */
      readonly nextInFirstPass: NextTime;
    }
  | { readonly ok: false; readonly message: string };

const secondMs = 1_000;
const dayMs = 86_400_000;
/** Debian's cron treats a change of the clocks by up to three hours as daylight saving time. */
export const clockChangeMsMax = 3 * 3_600_000;
/** The lowest and highest value of second, minute, hour, day of the month, month and day of the week. */
const fieldRanges = ['0-59', '0-59', '0-23', '1-31', '1-12', '0-7'];

/** Parses a cron expression. `timezone` is an IANA name, such as `Europe/Berlin`. */
export function parseCron(expression: string, timezone: string): ParsedCron {
  const [, schedule, command] = /^\s*(@\w+|(?:\S+\s+){4}\S+)\s+([^\s\d*].*)/.exec(expression) ?? [];
  // The last of six fields may be a day such as MON.
  const isCommand =
    command !== undefined && (command.includes(':') || !parseStoredCron(expression, 'UTC').ok);
  if (isCommand && parseCron(schedule!, 'UTC').ok) {
    const part = schedule!.startsWith('@') ? schedule : 'the first five fields';
    return { ok: false, message: `enter only ${part}. The command stays in the crontab.` };
  }
  // croner takes a text with a colon as one date, and ignores any words before that date.
  if (expression.includes(':'))
    return { ok: false, message: 'a cron expression has no colon: for 03:00 on each day, write "0 3 * * *"' };
  return parseStoredCron(expression, timezone);
}

/** Like `parseCron`, but accepts a date, because a stored silence or cron job may have one. */
export function parseStoredCron(expression: string, timezone: string): ParsedCron {
  const zone = TimeZone.named(timezone);
  if (zone === null)
    return { ok: false, message: `Invalid timezone "${timezone}": use a name such as Europe/Berlin` };
  try {
    const schedule = localScheduleOf(expression);
    const { isFixedTime } = schedule;
    // Compute one run time now, because only that reveals an impossible date such as February 31.
    if (schedule.firstFrom(0) === null) return { ok: false, message: `"${expression}" never comes` };
    return {
      ok: true,
      next: (afterWallMs) => nextRun(schedule, zone, afterWallMs, !isFixedTime),
      nextInFirstPass: (afterWallMs) => nextRun(schedule, zone, afterWallMs, false),
    };
  } catch (error) {
    return { ok: false, message: messageOf(error).replace(/^Cron\w+: /, '') };
  }
}

/**
 * Whether periods of `lengthMs` that start at the times of the expression follow each other without a gap. It
 * looks at up to 500 periods after `fromWallMs` (Unix milliseconds).
 */
export function leavesNoGap(
  expression: string,
  timezone: string,
  lengthMs: number,
  fromWallMs: number,
): boolean {
  const cron = parseCron(expression, timezone);
  if (!cron.ok) return false;
  let startWallMs = cron.next(fromWallMs) ?? Infinity;
  for (let count = 0; count < 500 && startWallMs < Infinity; count++) {
    const endWallMs = startWallMs + lengthMs;
    // A start in the last minute skips the many starts before it.
    const starts = [Math.max(startWallMs, endWallMs - 60_000), startWallMs].map(
      (each) => cron.next(each) ?? Infinity,
    );
    startWallMs = starts.find((each) => each <= endWallMs) ?? Infinity;
  }
  return startWallMs < Infinity;
}

/**
 * Whether the expression uses `#`, `L`, `W`, `?` or `+`. rollcall understands them as the scheduler Quartz
 * does, but Debian's cron does not: it runs `0 3 * * 1#2` on every Monday, not on the second Monday of the
 * month.
 */
export function hasExtensions(expression: string): boolean {
  return !expression.trim().startsWith('@') && /[#?+lw]/i.test(expression.replace(/jul|wed/gi, ''));
}

/**
 * A cron expression evaluated in local time, without knowing the time zone. Local times are passed as if they
 * were UTC: 03:00 local time is the Unix milliseconds of 03:00 UTC on the same date.
 */
interface LocalSchedule {
  /** Returns the first matching local time that is not before `localMs`, or null. */
  firstFrom(localMs: number): number | null;
  /**
   * Whether the job runs at fixed times of day, which means that neither the minute nor the hour begins with
   * `*`. Debian's cron runs such a job exactly once even if its time is skipped or repeated when the clocks
   * change.
   */
  readonly isFixedTime: boolean;
}

function localScheduleOf(expression: string): LocalSchedule {
  const fields = expression.trim().split(/\s+/);
  const first = fields.length === 5 ? 1 : 0;
  const [, minute, hour, day, , weekday] = fieldRanges.map((_, at) => fields[at - first]?.startsWith('*'));
  const pattern = fields.map((field, at) => withoutLongSteps(field, fieldRanges[at + first])).join(' ');
  // Cron runs a job if either day field matches, unless one of them begins with `*`. Then both must match.
  const cron = new Cron(pattern, { utcOffset: 0, domAndDow: Boolean(day || weekday) });
  return {
    firstFrom: (localMs) => cron.nextRun(new Date(localMs - secondMs))?.getTime() ?? null,
    isFixedTime: !minute && !hour && pattern.toLowerCase() !== '@hourly',
  };
}

/**
 * Rewrites steps that croner would refuse because they are longer than their range. Such a step is replaced
 * by the first value of the range, which is the only value that Debian's cron selects. For example, a step of
 * 90 over all minutes selects only minute 0.
 */
function withoutLongSteps(field: string, range = '*'): string {
  return field.replace(/(?<=^|,)(\*|\d+-\d+)\/(\d+)(?=,|$)/g, (item, values: string, step: string) => {
    const [lowest = 0, highest = Number.NaN] = (values === '*' ? range : values).split('-').map(Number);
    const isValid = lowest <= highest && highest <= Number(range.split('-')[1]);
    return isValid && Number(step) > highest - lowest ? String(lowest) : item;
  });
}

/**
 * Finds the next run. Each round of the loop assumes that the zone keeps its offset from UTC. If the clocks
 * change before the run that it has found, the next round starts at that change.
 */
function nextRun(
  { firstFrom, isFixedTime }: LocalSchedule,
  zone: TimeZone,
  afterWallMs: number,
  runsInSecondPass: boolean,
): number | null {
  let fromWallMs = (Math.floor(afterWallMs / secondMs) + 1) * secondMs;
  while (true) {
    const offsetMs = zone.offsetMs(fromWallMs);
    const earlierOffsetMs = zone.offsetMs(fromWallMs - clockChangeMsMax);
    let fromLocalMs = fromWallMs + offsetMs;
    if (earlierOffsetMs !== offsetMs) {
      const changeWallMs = zone.nextChange(fromWallMs - clockChangeMsMax);
      const reachedLocalMs = changeWallMs + earlierOffsetMs;
      // If the clocks have gone back, skip the repeated hour by continuing at the local time that had already
      // been reached.
      if (!runsInSecondPass) fromLocalMs = Math.max(fromLocalMs, reachedLocalMs);
      // If the clocks go forward at this moment, search the skipped hour too. Debian's cron runs a job whose
      // fixed time was skipped right after the change.
      if (isFixedTime && changeWallMs === fromWallMs) fromLocalMs = reachedLocalMs;
    }
    const localMs = firstFrom(fromLocalMs);
    if (localMs === null) return null;
    const runWallMs = Math.max(fromWallMs, localMs - offsetMs);
    // Check whether the clocks change before the run that was found. It is enough to look at the first day
    // after the start of the search and the last day before the run, because the expression matches no time
    // in between.
    const untilWallMs = Math.min(runWallMs, fromWallMs + dayMs);
    if (zone.offsetMs(untilWallMs) !== offsetMs) fromWallMs = zone.nextChange(fromWallMs);
    else if (untilWallMs === runWallMs) return runWallMs;
    else fromWallMs = Math.max(untilWallMs, runWallMs - dayMs);
  }
}
