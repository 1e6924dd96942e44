/**
 * Decides whether a notification route with `hours` or `weekdays` is active at a given time. Times are Unix
 * milliseconds. A route whose hours are null is always active.
 */

import type { RouteHours } from '../../../../proto/schema/notify/hours.ts';
import { TimeZone } from '../../../../proto/time/time-zone.ts';

const minuteMs = 60_000;
/**
 * How far ahead to search for the next time at which a route turns on or off. One week is not enough, because
 * the start of daylight saving time can skip a route's only hour of that week.
 */
const searchMs = 15 * 24 * 60 * minuteMs;

/** A span of time during which the route is either always active or always inactive. */
interface Period {
  readonly active: boolean;
  readonly fromWallMs: number;
  /** End of the period; null if it never ends. */
  readonly untilWallMs: number | null;
}

/**
 * Caches, for each route's `hours`, whether the route is active and until when. Finding that out is
 * slow, and `isActive` is called for every problem.
 */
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
  const zone = new TimeZone(hours.timezone);
  const limits = hours.ranges.flatMap(({ from, to }) => [from, to]);
  const active = includes(hours, localTimeIn(zone, fromWallMs));
  for (let atWallMs = fromWallMs; atWallMs < fromWallMs + searchMs;) {
    const time = localTimeIn(zone, atWallMs);
    if (includes(hours, time) !== active) return { active, fromWallMs, untilWallMs: atWallMs };
    // Advance to the next start or end of the route's hours, or to the next quarter of an hour if that comes
    // first. No change is missed, because a new day or a daylight saving time switch always falls on a full
    // quarter of an hour.
    const nextQuarter = time.minute - (time.minute % 15) + 15;
    atWallMs +=
      (Math.min(nextQuarter, ...limits.filter((limit) => limit > time.minute)) - time.minute) * minuteMs;
  }
  return { active, fromWallMs, untilWallMs: null };
}

interface LocalTime {
  readonly weekday: number;
  /** Minutes since midnight. */
  readonly minute: number;
}

function includes({ ranges, weekdays }: RouteHours, { weekday, minute }: LocalTime): boolean {
  return (
    weekdays.includes(weekday) &&
    ranges.some(({ from, to }) => (from < to ? from <= minute && minute < to : from <= minute || minute < to))
  );
}

function localTimeIn(zone: TimeZone, wallMs: number): LocalTime {
  const local = new Date(zone.localMs(wallMs));
  return { weekday: local.getUTCDay(), minute: local.getUTCHours() * 60 + local.getUTCMinutes() };
}
