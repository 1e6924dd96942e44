/** Converts between the times of a plan and the fields of its form. */
import { durationText, parseDuration } from '../../../proto/time/duration.ts';
import { isoTime } from '../../../proto/time/iso-time.ts';
import { Calendar } from '../../../proto/time/period.ts';
import type { ApiSilence } from '../../api/http/notify/silences-schemas.ts';
import { duration } from '../edit/forms.ts';
import { browserZone, isWeekly, weeklyFrom } from '../text/plans.ts';
import { inputTime } from '../text/time.ts';

const dayMs = 24 * 3_600_000;

export type StoredTimes = Pick<
  ApiSilence,
  'For' | 'Cron' | 'Start' | 'End' | 'Next' | 'ActiveUntil' | 'Timezone' | 'InClusterZone'
>;

/** The texts by their labels. `kept` stands for stored times that the form cannot show, such as every day. */
export type TimeTexts = Readonly<Record<'Start' | 'Time zone' | 'Length', string>> & {
  readonly When: 'now' | 'later' | 'weekly' | 'kept';
};

type Outcome =
  | { readonly mistake: string; readonly label: keyof TimeTexts }
  | {
      readonly fields: Partial<StoredTimes>;
      /** Set if the plan is running, or begins when it is saved although the user has not chosen "Now". */
      readonly untilWallMs?: number;
    };

export function timeTextsOf(stored: StoredTimes | undefined): TimeTexts {
  const { For = '2h', Cron = '', Start = '', Next = '', Timezone } = stored ?? {};
  const parsed = parseDuration(For);
  const isRound = parsed.ok && parsed.ms % (parsed.ms < dayMs ? 60_000 : 3_600_000) === 0;
  const zone = Timezone || browserZone;
  const start = inputTime(Cron ? Next : Start, zone);
  return {
    When: stored === undefined ? 'now' : Cron === '' ? 'later' : isWeekly(Cron) ? 'weekly' : 'kept',
    Start: start && isWeekly(Cron) ? asScheduled(start, Cron) : start,
    'Time zone': zone,
    Length: isRound ? durationText(parsed.ms) : For,
  };
}

/** If the clocks skip the next time of a plan, it begins later that once. The form shows the usual time. */
function asScheduled(start: string, cron: string): string {
  const [minute, hour, , , weekday] = cron.split(' ').map(Number);
  const time = new Date(`${start}Z`);
  time.setUTCDate(time.getUTCDate() - ((time.getUTCDay() + 7 - weekday!) % 7));
  time.setUTCHours(hour!, minute);
  return time.toISOString().slice(0, 16);
}

/** Returns the fields of the request, or what is wrong with the texts. */
export function timesOf(texts: TimeTexts, stored: StoredTimes | undefined, nowWallMs: number): Outcome {
  const { When: way, Start: start, 'Time zone': zone } = texts;
  const For = duration(texts.Length);
  const [length, daysMax] = [parseDuration(For), way === 'weekly' ? 6 : 366];
  if (!length.ok || length.ms < 1_000 || length.ms > daysMax * dayMs)
    return { mistake: `Enter a length such as 30 min or 2 h, of at most ${daysMax} days.`, label: 'Length' };
  if (way === 'now') return { fields: { For } };
  const first = timeTextsOf(stored);
  const isRunning = Date.parse(stored?.ActiveUntil ?? '') > nowWallMs;
  // A plan that follows the cluster goes on doing so, unless its zone is changed.
  const Timezone = stored?.InClusterZone && zone === stored.Timezone ? '' : zone;
  const isSameStart = way === 'kept' || (start === first.Start && zone === first['Time zone']);
  const refuse = (mistake: string) => ({ mistake, label: 'Start' }) as const;

  if (stored && way === first.When && isSameStart) {
    const { Cron, End, ActiveUntil } = stored;
    // The form shows the next time. With the stored start, a time that has ended could cover the present.
    const Start = isRunning || !Cron ? stored.Start : isoTime(Math.max(Date.parse(stored.Start), nowWallMs));
    const fields = { For, Start, Cron, End, Timezone: Cron && Timezone };
    const before = parseDuration(stored.For);
    if (!isRunning || !before.ok || zone !== first['Time zone']) return { fields };
    const untilWallMs = Date.parse(ActiveUntil) - before.ms + length.ms;
    if (Cron || untilWallMs > nowWallMs) return { fields, untilWallMs };
    return { mistake: 'With this length it would be over already. End it instead.', label: 'Length' };
  }

  const calendar = new Calendar(zone);
  const startWallMs = calendar.parse(start, 0);
  if (startWallMs === null) return refuse('Enter a date and a time.');
  if (isRunning && startWallMs > nowWallMs)
    return refuse('A later start would end the maintenance that is running. End it first.');
  const weekly = way === 'weekly' && { Cron: weeklyFrom(start), Timezone, End: stored?.End ?? '' };
  if (weekly && Date.parse(weekly.End) <= startWallMs)
    return refuse('The plan stops repeating before this start. Make a new plan instead.');
  const fields = { For, Start: isoTime(startWallMs), ...weekly };
  if (startWallMs > nowWallMs) return { fields };
  const beganWallMs = weekly ? lastWeekly(start, calendar, nowWallMs) : startWallMs;
  const untilWallMs = beganWallMs + length.ms;
  if (untilWallMs <= nowWallMs) return weekly ? { fields } : refuse('This time is over already.');
  const isUsualTime = stored?.Cron === weeklyFrom(start) && zone === stored.Timezone;
  if (isUsualTime && !isRunning && Date.parse(stored.Start) <= nowWallMs)
    return refuse(
      'This repetition of the plan has already ended, and does not begin again. Plan further work separately.',
    );
  return { fields, untilWallMs };
}

/** Returns the last time that has passed, and that has the weekday and the time of day of `start`. */
function lastWeekly(start: string, calendar: Calendar, nowWallMs: number): number {
  const [startMs, nowMs] = [
    Date.parse(`${start}Z`),
    Date.parse(`${calendar.text(nowWallMs).replace(' ', 'T')}Z`),
  ];
  const lastMs = nowMs - (Math.max(0, nowMs - startMs) % (7 * dayMs));
  return calendar.parse(isoTime(lastMs).slice(0, 16), 0)!;
}
