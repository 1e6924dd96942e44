/**
 * Calculates days and months in a time zone, and parses the dates and times that users write. Points in time
 * are in Unix milliseconds.
 */
import { parseDuration } from './duration.ts';
import { TimeZone } from './time-zone.ts';

const dayMs = 86_400_000;

/** Whether a date with a time ends in `Z` or in an offset such as `+01:00`. */
export function hasZone(time: string): boolean {
  return /(Z|[+-]\d\d:?\d\d)$/i.test(time);
}

export class Calendar {
  readonly #zone: TimeZone;

  /** Throws a RangeError for an unknown time zone. */
  constructor(timeZone: string) {
    this.#zone = new TimeZone(timeZone);
  }

  /** Formats a time in this time zone, as in `2026-11-22 03:12:00`. */
  text(wallMs: number): string {
    return new Date(this.#zone.localMs(wallMs)).toISOString().slice(0, 19).replace('T', ' ');
  }

  /** Formats the date of a time in this time zone, as in `2026-11-22`. */
  date(wallMs: number): string {
    return this.text(wallMs).slice(0, 10);
  }

  /** Returns the start of the day that contains `wallMs`, or of the day `days` days later. */
  dayStart(wallMs: number, days = 0): number {
    return this.#zone.wallMs((Math.floor(this.#zone.localMs(wallMs) / dayMs) + days) * dayMs);
  }

  /** Returns `sinceWallMs`, followed by the start of each later day before `untilWallMs`. */
  dayStarts(sinceWallMs: number, untilWallMs: number): number[] {
    const starts: number[] = [];
    for (let atWallMs = sinceWallMs; atWallMs < untilWallMs; atWallMs = this.dayStart(atWallMs, 1))
      starts.push(atWallMs);
    return starts;
  }

  /**
   * Returns the start and end of a month, given as `2026-11` or as `last` (the month before that of
   * `nowWallMs`). Returns null for any other text.
   */
  month(text: string, nowWallMs: number): readonly [sinceWallMs: number, untilWallMs: number] | null {
    const isLast = text === 'last';
    const [, year, month] =
      /^(\d{4})-(0[1-9]|1[0-2])$/.exec(isLast ? this.date(nowWallMs).slice(0, 7) : text) ?? [];
    if (year === undefined || Number(year) < 1970) return null;
    const startOf = (after: number) => this.#zone.wallMs(Date.UTC(Number(year), Number(month) - 1 + after));
    return isLast ? [startOf(-1), startOf(0)] : [startOf(0), startOf(1)];
  }

  /**
   * Parses a point in time, or returns null if the text is invalid. The text can be a duration before
   * `nowWallMs` (`12h`, or `30d` with days of 24 hours), a date (`2026-11-22`, meaning its start), or a time
   * with or without a UTC offset (`2026-11-22T03:00`).
   */
  parse(text: string, nowWallMs: number): number | null {
    const [, date, time = '00:00', offset] =
      /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?)(Z|[+-]\d\d:?\d\d)?)?$/i.exec(text) ?? [];
    if (date === undefined) {
      const duration = parseDuration(text);
      return duration.ok && duration.ms > 0 ? Math.max(0, Math.floor(nowWallMs - duration.ms)) : null;
    }
    const wallMs = Date.parse(`${date}T${time}${offset ?? 'Z'}`);
    // Reject days that do not exist. `Date.parse` would read November 31 as December 1.
    if (!(wallMs >= 0) || new Date(`${date}T00:00Z`).getUTCDate() !== Number(date.slice(8))) return null;
    return offset === undefined ? this.#zone.wallMs(wallMs) : wallMs;
  }
}
