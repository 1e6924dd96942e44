/**
 * Parses the time periods in requests for histories and reports. Invalid values throw BAD_REQUEST. Times are
 * Unix milliseconds.
 */
import { ExpectedError } from '../../../../proto/errors.ts';
import { availabilityDays } from '../../../../proto/schema/constants.ts';
import { Calendar } from '../../../../proto/time/period.ts';
import { zoneError } from '../../../../proto/time/zone-names.ts';
import { zoneOf } from '../../../../proto/time/zone-rule.ts';
import type { ApiRequest } from '../request.ts';
import type { RouteContext } from '../route.ts';

/** Returns the time zone that the request names, or else that of the cluster. */
export async function timezoneOf(request: ApiRequest, rpc: RouteContext['rpc']): Promise<string> {
  const written = request.get('timezone');
  const mistake = written && zoneError(written);
  if (mistake) throw new ExpectedError('BAD_REQUEST', `Invalid timezone: it ${mistake}`);
  return zoneOf('report', { written, ofCluster: written ? undefined : await clusterTimezone(rpc) });
}

export async function clusterTimezone(rpc: RouteContext['rpc']): Promise<string> {
  return (await rpc.call('status', {})).timezone ?? 'UTC';
}

export function calendarOf(timezone: string): Calendar {
  try {
    return new Calendar(timezone);
  } catch {
    throw invalid('timezone', 'a name such as Europe/Berlin or UTC');
  }
}

/** Parses the query parameter `name` as a point in time. Returns null if it is missing or empty. */
export function timeOf(
  request: ApiRequest,
  name: string,
  calendar: Calendar,
  nowWallMs: number,
): number | null {
  const text = request.get(name);
  const wallMs = calendar.parse(text, nowWallMs);
  if (wallMs !== null || text === '') return wallMs;
  throw invalid(
    name,
    'a duration such as 24h or 30d, a day such as 2026-11-22, or a time such as 2026-11-22T03:00:00Z',
  );
}

/**
 * Returns the start time of each day in the period, except for days that are older than the servers keep
 * uptime data. The last day is the one that contains `untilWallMs`, or the previous day if `untilWallMs` is
 * midnight.
 */
export function recordedDays(
  calendar: Calendar,
  sinceWallMs: number,
  untilWallMs: number,
  nowWallMs: number,
): number[] {
  return calendar.dayStarts(
    Math.max(sinceWallMs, calendar.dayStart(nowWallMs, -availabilityDays)),
    untilWallMs,
  );
}

export function invalid(name: string, expected: string): ExpectedError {
  return new ExpectedError('BAD_REQUEST', `Invalid ${name}: it must be ${expected}`);
}
