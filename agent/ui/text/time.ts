/** Times for people: in the time zone and the language of the browser. */
import { Calendar } from '../../../proto/time/period.ts';
import { formatJobTimes } from '../../../proto/wording/job-times.ts';
import { browserZone } from './plans.ts';

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const dayMs = 24 * hourMs;

const clock = new Intl.DateTimeFormat(undefined, {
  hour: '2-digit',
  minute: '2-digit',
  second: '2-digit',
  hourCycle: 'h23',
});
const day = new Intl.DateTimeFormat(undefined, { weekday: 'short', day: 'numeric', month: 'short' });
const dateTime = new Intl.DateTimeFormat(undefined, {
  year: 'numeric',
  month: 'short',
  day: 'numeric',
  hour: 'numeric',
  minute: '2-digit',
  timeZoneName: 'short',
});
const full = new Intl.DateTimeFormat(undefined, { dateStyle: 'full', timeStyle: 'long' });

/** Formats a time such as `20:41:07`, with the date if it is not today. */
export function formatTime(wallMs: number, nowWallMs: number): string {
  const time = clock.format(wallMs);
  return day.format(wallMs) === day.format(nowWallMs) && nowWallMs - wallMs < dayMs
    ? time
    : `${day.format(wallMs)}, ${time}`;
}

/** Converts the times that the servers wrote about a cron job to local time. */
export function withLocalTimes(output: string, nowWallMs: number): string {
  return formatJobTimes(output, (time) => formatTime(Date.parse(time), nowWallMs));
}

export function formatClock(wallMs: number): string {
  return clock.format(wallMs);
}

/** Formats a calendar day such as `2026-11-22`, without converting it between time zones. */
export function formatDate(date: string): string {
  return day.format(new Date(`${date}T12:00`));
}

export function formatDateTime(wallMs: number): string {
  return dateTime.format(wallMs);
}

const clockWithoutSeconds = { hour: '2-digit', minute: '2-digit', hourCycle: 'h23' } as const;
const minute = new Intl.DateTimeFormat(undefined, clockWithoutSeconds);
const date = new Intl.DateTimeFormat(undefined, { day: 'numeric', month: 'short' });
const month = new Intl.DateTimeFormat(undefined, { month: 'short' });
const utcDay = new Intl.DateTimeFormat(undefined, { dateStyle: 'medium', timeZone: 'UTC' });

/** Formats a tick of a time axis whose ticks are `stepMs` apart: `14:30`, `Nov 22`, `Nov` or `2027`. */
export function formatTick(wallMs: number, stepMs: number): string {
  const time = new Date(wallMs);
  if (stepMs >= 28 * dayMs) return time.getMonth() === 0 ? `${time.getFullYear()}` : month.format(time);
  return (stepMs >= dayMs || time.getHours() + time.getMinutes() === 0 ? date : minute).format(time);
}

/** Formats a step of measured values, such as `Sun, Nov 22, 14:00–15:00`. The servers' days are those of UTC. */
export function formatStep(fromWallMs: number, lengthMs = 0): string {
  if (lengthMs >= dayMs) return utcDay.format(fromWallMs);
  const end = lengthMs > minuteMs ? `–${minute.format(fromWallMs + lengthMs)}` : '';
  return `${day.format(fromWallMs)}, ${minute.format(fromWallMs)}${end}`;
}

export function formatFull(wallMs: number): string {
  return full.format(wallMs);
}

/**
 * Formats a share as a percentage such as `99.98 %`. It rounds down, because showing 100 % would hide a short
 * outage.
 */
export function formatShare(share: number): string {
  const percent = Math.floor(share * 10_000) / 100;
  return `${percent === 100 || percent === 0 ? percent : percent.toFixed(2)} %`;
}

/** Converts RFC 3339 to the value of a `datetime-local` input. */
export function inputTime(time: string, zone = browserZone): string {
  return time && new Calendar(zone).text(Date.parse(time)).slice(0, 16).replace(' ', 'T');
}
