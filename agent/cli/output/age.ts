/**
 * Formats times as ages for a terminal. Output to a pipe or a file, and `--format json`, use full timestamps,
 * because an age would soon be wrong.
 */

import { hostZone } from '../../../proto/runtime/host-zone.ts';
import { durationText } from '../../../proto/time/duration.ts';
import { Calendar } from '../../../proto/time/period.ts';
import { type Display, isTerminal } from '../terminal.ts';

/**
 * Formats a time as an age such as `12 min ago`, or as '' if it is empty or invalid. A future time, which can
 * come from a host with a different clock, becomes `0 s ago`.
 */
export function ago(time: string | undefined, nowWallMs = Date.now()): string {
  const ms = Date.parse(time ?? '');
  return Number.isNaN(ms) ? '' : `${durationText(nowWallMs - ms)} ago`;
}

/** `12 min ago` on a terminal, otherwise the time itself. */
export function timeOrAge(time: string | undefined, display: Display): string {
  return isTerminal(display) ? ago(time) : (time ?? '');
}

/** Formats a time that may be in the future, such as `in 12 min` or `12 min ago`. */
export function relativeTime(time: string, nowWallMs = Date.now()): string {
  const aheadMs = Date.parse(time) - nowWallMs;
  return aheadMs > 0 ? `in ${durationText(aheadMs)}` : ago(time, nowWallMs);
}

/** Formats a time in the local time zone, such as `20:41:05`. The date is added if it is not today. */
export function clockTime(time: string, nowWallMs = Date.now()): string {
  const [calendar, wallMs] = [new Calendar(hostZone().name), Date.parse(time)];
  return Number.isNaN(wallMs) ? time : calendar.text(wallMs).replace(`${calendar.date(nowWallMs)} `, '');
}

/** Returns the banner for outdated data, such as `STALE: data of 20:41:05, 25 s ago`. */
export function staleSince(readAtWallMs: number, nowWallMs = Date.now()): string {
  const time = new Date(readAtWallMs).toISOString();
  return `STALE: data of ${clockTime(time, nowWallMs)}, ${ago(time, nowWallMs)}`;
}
