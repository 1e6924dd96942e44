/** Parses the keys `hours`, `weekdays` and `timezone`, which limit when a notification route applies. */
import { TimeZone } from '../../time/time-zone.ts';

/**
 * When a notification route applies: the local day must be one of `weekdays`, and the local time must be
 * within one of `ranges`.
 */
export interface RouteHours {
  /**
   * Time ranges in minutes after midnight, where `to` is exclusive. A range whose `to` is before its `from`
   * wraps around midnight.
   */
  readonly ranges: ReadonlyArray<{ readonly from: number; readonly to: number }>;
  /** Days of the week as numbers, where 0 is Sunday. */
  readonly weekdays: readonly number[];
  /** Set for a route that names no zone. `NotifyRules` gives it that of the cluster. */
  readonly isInClusterZone?: true;
  /** IANA name of the time zone, such as `Europe/Berlin`. */
  readonly timezone: string;
}

const weekdayNames = ['sunday', 'monday', 'tuesday', 'wednesday', 'thursday', 'friday', 'saturday'];

/** Parses `09:00-17:00`. Null if it is invalid or empty. */
export function parseTimeRange(text: string): RouteHours['ranges'][number] | null {
  const found = /^(\d\d?):([0-5]\d) ?- ?(\d\d?):([0-5]\d)$/.exec(text);
  if (found === null) return null;
  const from = Number(found[1]) * 60 + Number(found[2]);
  const to = Number(found[3]) * 60 + Number(found[4]);
  return from < 24 * 60 && to <= 24 * 60 && from !== to ? { from, to } : null;
}

/** Parses `mon`, `Monday` or `fri-mon`. Null if it is invalid. */
export function parseWeekdays(text: string): number[] | null {
  const ends = text
    .toLowerCase()
    .split('-')
    .map((given) => weekdayNames.findIndex((name) => [name, name.slice(0, 3)].includes(given.trim())));
  if (ends.length > 2 || ends.includes(-1)) return null;
  const [first = 0, last = first] = ends;
  return Array.from({ length: ((last - first + 7) % 7) + 1 }, (_, index) => (first + index) % 7);
}

export function isTimezone(name: string): boolean {
  return TimeZone.named(name) !== null;
}
