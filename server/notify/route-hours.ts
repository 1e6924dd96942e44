/** When a route with `hours` or `weekdays` applies. Times are Unix milliseconds; a route whose hours are null always applies. */
import { type RouteHours, weekdayNames } from '../../proto/schema/notify/hours.ts';

const minuteMs = 60_000;
/** Two weeks, because the start of daylight saving time can skip the only hour of a week. */
const searchMs = 15 * 24 * 60 * minuteMs;

/** A time in which the route applies throughout, or not at all. */
interface Period {
  readonly active: boolean;
  readonly fromWallMs: number;
  /** Null: it never ends. */
  readonly untilWallMs: number | null;
}

/** Converting to a time zone is slow, and is asked for each problem. */
const lastPeriods = new WeakMap<RouteHours, Period>();

export function isActive(hours: RouteHours | null, wallMs: number): boolean {
  return hours === null || periodAt(hours, wallMs).active;
}

function periodAt(hours: RouteHours, wallMs: number): Period {
  const last = lastPeriods.get(hours);
  if (last !== undefined && last.fromWallMs <= wallMs && wallMs < (last.untilWallMs ?? Infinity)) return last;
  const period = findPeriod(hours, Math.floor(wallMs / minuteMs) * minuteMs);
  lastPeriods.set(hours, period);
  return period;
}

function findPeriod(hours: RouteHours, fromWallMs: number): Period {
  const localTime = localTimeIn(hours.timezone);
  const limits = hours.ranges.flatMap(({ from, to }) => [from, to]);
  const active = includes(hours, localTime(fromWallMs));
  for (let atWallMs = fromWallMs; atWallMs < fromWallMs + searchMs; ) {
    const time = localTime(atWallMs);
    if (includes(hours, time) !== active) return { active, fromWallMs, untilWallMs: atWallMs };
    // Days begin, and daylight saving time changes, at a full quarter of an hour.
    const nextQuarter = time.minute - (time.minute % 15) + 15;
    atWallMs +=
      (Math.min(nextQuarter, ...limits.filter((limit) => limit > time.minute)) - time.minute) * minuteMs;
  }
  return { active, fromWallMs, untilWallMs: null };
}

interface LocalTime {
  readonly weekday: number;
  /** After midnight. */
  readonly minute: number;
}

function includes({ ranges, weekdays }: RouteHours, { weekday, minute }: LocalTime): boolean {
  return (
    weekdays.includes(weekday) &&
    ranges.some(({ from, to }) => (from < to ? from <= minute && minute < to : from <= minute || minute < to))
  );
}

function localTimeIn(timeZone: string): (wallMs: number) => LocalTime {
  const format = new Intl.DateTimeFormat('en-US', {
    timeZone,
    weekday: 'long',
    hour: 'numeric',
    minute: 'numeric',
    hourCycle: 'h23',
  });
  return (wallMs) => {
    const parts = format.formatToParts(wallMs);
    const part = (name: string) => parts.find(({ type }) => type === name)!.value;
    return {
      weekday: weekdayNames.indexOf(part('weekday').toLowerCase()),
      minute: Number(part('hour')) * 60 + Number(part('minute')),
    };
  };
}
