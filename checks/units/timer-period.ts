/**
 * Estimates how often a systemd timer fires. systemd does not show the next time of a timer while its job
 * runs.
 */
import type { Unit } from '../types/systemctl.ts';

const unitsMs = {
  us: 0.001,
  ms: 1,
  s: 1_000,
  min: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
  month: 2_629_800_000,
  y: 31_557_600_000,
};
/** The length of one step of each field of a calendar expression, from the seconds to the year. */
const fieldsMs = [unitsMs.s, unitsMs.min, unitsMs.h, unitsMs.d, unitsMs.month, unitsMs.y];
/** `OnUnitInactiveSec` is only the pause between two runs, so this time is added for the run itself. */
const assumedRunMs = 20 * 60_000;

/**
 * Converts a time span as systemctl prints it, such as `1min 30s`, to milliseconds. Returns 0 for other
 * texts.
 */
export function timeSpanMs(text = ''): number {
  const parts = [...text.matchAll(/([\d.]+)(us|ms|s|min|h|d|w|month|y)\b/g)];
  return parts.reduce(
    (sum, [, count, unit]) => sum + Number(count) * unitsMs[unit as keyof typeof unitsMs],
    0,
  );
}

/**
 * Returns the usual time between two starts by these timers, in milliseconds. Infinity if no timer repeats.
 */
export function periodMsOf(timers: readonly Unit[]): number {
  const settings = timers.map((timer) => `${timer.TimersMonotonic} ${timer.TimersCalendar}`).join(' ');
  const repeating = settings.matchAll(/On(Calendar|UnitActiveUSec|UnitInactiveUSec)=([^;]+)/g);
  const periodsMs = Array.from(repeating, ([, kind, value]) => {
    if (kind === 'Calendar') return calendarPeriodMs(value!);
    return timeSpanMs(value) + (kind === 'UnitInactiveUSec' ? assumedRunMs : 0);
  });
  return Math.min(...periodsMs);
}

/**
 * `expression` is in systemd's normalized form, such as `Mon *-*-* 06,18:00:00`. The smallest field that
 * varies decides.
 */
function calendarPeriodMs(expression: string): number {
  const fields = /(\S+)-(\S+)[-~](\S+) (\S+):(\S+):(\S+)/.exec(expression)?.slice(1).reverse() ?? [];
  const index = fields.findIndex((field) => /[*,/]|\.\./.test(field));
  if (index === -1) return Number.POSITIVE_INFINITY;
  const field = fields[index]!;
  const stepMs = fieldsMs[index]!;
  if (field.includes(',')) return (fieldsMs[index + 1] ?? stepMs) / field.split(',').length;
  const isWeekly = stepMs === unitsMs.d && /^[A-Za-z]{3} /.test(expression);
  return isWeekly ? unitsMs.w : stepMs * Number(field.split('/')[1] ?? 1);
}
