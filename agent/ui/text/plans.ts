/** Converts between the times of planned maintenance and what people type and read. */
import { durationText, parseDuration } from '../../../proto/time/duration.ts';
import type { ApiSilence } from '../../api/http/notify/silences-schemas.ts';

const weekdays = ['Sunday', 'Monday', 'Tuesday', 'Wednesday', 'Thursday', 'Friday', 'Saturday', 'Sunday'];

export const browserZone = Intl.DateTimeFormat().resolvedOptions().timeZone;

/** Returns the cron expression for the weekday and the time of day of a `datetime-local` value. */
export function weeklyFrom(start: string): string {
  const first = new Date(`${start}Z`);
  return `${first.getUTCMinutes()} ${first.getUTCHours()} * * ${first.getUTCDay()}`;
}

export function isWeekly(cron: string): boolean {
  return /^\d+ \d+ \* \* [0-7]$/.test(cron);
}

/** Such as `for 1 h`, or `for 1 h every Sunday at 03:00`. Only a time zone other than the browser's is named. */
export function lengthText({ For, Cron, Timezone }: Pick<ApiSilence, 'For' | 'Cron' | 'Timezone'>): string {
  const parsed = parseDuration(For);
  const length = `for ${parsed.ok ? durationText(parsed.ms) : For}`;
  if (Cron === '') return length;
  const [, minute, hour = '', day] = /^(\d+) (\d+) \* \* ([0-7*])$/.exec(Cron) ?? [];
  const times =
    minute === undefined
      ? `at the times “${Cron}”`
      : `every ${weekdays[Number(day)] ?? 'day'} at ${hour.padStart(2, '0')}:${minute.padStart(2, '0')}`;
  return `${length} ${times}${Timezone === browserZone ? '' : ` (${Timezone})`}`;
}
