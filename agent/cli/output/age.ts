/** Times for people. In a pipe or a file, and with `--format json`, times are complete: an age would soon be wrong. */
import { type Display, isTerminal } from '../terminal.ts';

const units = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['m', 60_000],
  ['s', 1_000],
] as const;

/** `12m ago`, `3h ago`; '' for an empty or unknown time. A time in the future, of a host with another clock, is `0s ago`. */
export function ago(time: string | undefined, nowWallMs = Date.now()): string {
  const ms = Date.parse(time ?? '');
  return Number.isNaN(ms) ? '' : `${shortDuration(nowWallMs - ms)} ago`;
}

/** One unit, rounded down, such as `12m`. */
export function shortDuration(ms: number): string {
  const [unit, size] = units.find(([, length]) => ms >= length) ?? ['s', 1_000];
  return `${Math.max(0, Math.floor(ms / size))}${unit}`;
}

/** `12m ago` on a terminal, otherwise the time itself. */
export function timeOrAge(time: string | undefined, display: Display): string {
  return isTerminal(display) ? ago(time) : (time ?? '');
}

/** Local time of a person: `20:41:05`, with the date if it is another day. */
export function clockTime(time: string, nowWallMs = Date.now()): string {
  const date = new Date(time);
  const two = (value: number) => String(value).padStart(2, '0');
  const clock = [date.getHours(), date.getMinutes(), date.getSeconds()].map(two).join(':');
  if (date.toDateString() === new Date(nowWallMs).toDateString()) return clock;
  return `${date.getFullYear()}-${two(date.getMonth() + 1)}-${two(date.getDate())} ${clock}`;
}

/** `STALE: data of 20:41:05, 25s ago` */
export function staleSince(readAtWallMs: number, nowWallMs = Date.now()): string {
  const time = new Date(readAtWallMs).toISOString();
  return `STALE: data of ${clockTime(time, nowWallMs)}, ${ago(time, nowWallMs)}`;
}
