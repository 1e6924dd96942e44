/**
 * Formats times as ages for a terminal. Output to a pipe or a file, and `--format json`, use full timestamps,
 * because an age would soon be wrong.
 */
import { type Display, isTerminal } from '../terminal.ts';

const units = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['m', 60_000],
  ['s', 1_000],
] as const;

/**
 * Formats a time as an age such as `12m ago`, or as '' if it is empty or invalid. A future time, which can
 * come from a host with a different clock, becomes `0s ago`.
 */
export function ago(time: string | undefined, nowWallMs = Date.now()): string {
  const ms = Date.parse(time ?? '');
  return Number.isNaN(ms) ? '' : `${shortDuration(nowWallMs - ms)} ago`;
}

/** Formats a duration in its largest unit, rounded down, such as `12m`. */
export function shortDuration(ms: number): string {
  const [unit, size] = units.find(([, length]) => ms >= length) ?? ['s', 1_000];
  return `${Math.max(0, Math.floor(ms / size))}${unit}`;
}

/** `12m ago` on a terminal, otherwise the time itself. */
export function timeOrAge(time: string | undefined, display: Display): string {
  return isTerminal(display) ? ago(time) : (time ?? '');
}

/** Formats a time that may be in the future, such as `in 12m` or `12m ago`. */
export function relativeTime(time: string, nowWallMs = Date.now()): string {
  const aheadMs = Date.parse(time) - nowWallMs;
  return aheadMs > 0 ? `in ${shortDuration(aheadMs)}` : ago(time, nowWallMs);
}

/** Formats a time in the local time zone, such as `20:41:05`. The date is added if it is not today. */
export function clockTime(time: string, nowWallMs = Date.now()): string {
  const date = new Date(time);
  const two = (value: number) => String(value).padStart(2, '0');
  const clock = [date.getHours(), date.getMinutes(), date.getSeconds()].map(two).join(':');
  if (date.toDateString() === new Date(nowWallMs).toDateString()) return clock;
  return `${date.getFullYear()}-${two(date.getMonth() + 1)}-${two(date.getDate())} ${clock}`;
}

/** Returns the banner for outdated data, such as `STALE: data of 20:41:05, 25s ago`. */
export function staleSince(readAtWallMs: number, nowWallMs = Date.now()): string {
  const time = new Date(readAtWallMs).toISOString();
  return `STALE: data of ${clockTime(time, nowWallMs)}, ${ago(time, nowWallMs)}`;
}
