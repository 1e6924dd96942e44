/** Days and months in a time zone, and the times that people write for them. All results are Unix milliseconds. */
import { parseDuration } from './duration.ts';

const dayMs = 86_400_000;

/** The name of this host's time zone. */
export function localTimezone(): string {
  // Undefined or Etc/Unknown if `TZ` has no known name.
  const name: string | undefined = new Intl.DateTimeFormat().resolvedOptions().timeZone;
  return name === undefined || name === 'Etc/Unknown' ? 'UTC' : name;
}

export class Calendar {
  readonly #format: Intl.DateTimeFormat;

  /** Throws a RangeError for an unknown time zone. */
  constructor(timeZone: string) {
    const numeric = { year: 'numeric', month: 'numeric', day: 'numeric' } as const;
    const clock = { hour: 'numeric', minute: 'numeric', second: 'numeric', hourCycle: 'h23' } as const;
    this.#format = new Intl.DateTimeFormat('en-US', { timeZone, ...numeric, ...clock });
  }

  /** `2026-11-22 03:12:00` */
  text(wallMs: number): string {
    return new Date(this.#local(wallMs)).toISOString().slice(0, 19).replace('T', ' ');
  }

  /** `2026-11-22` */
  date(wallMs: number): string {
    return this.text(wallMs).slice(0, 10);
  }

  /** The start of the day that is `days` after that of this time. */
  dayStart(wallMs: number, days = 0): number {
    return this.#instant((Math.floor(this.#local(wallMs) / dayMs) + days) * dayMs);
  }

  /** `sinceWallMs`, and the start of each later day before `untilWallMs`. */
  dayStarts(sinceWallMs: number, untilWallMs: number): number[] {
    const starts: number[] = [];
    for (let atWallMs = sinceWallMs; atWallMs < untilWallMs; ) {
      starts.push(atWallMs);
      // Most days have 24 hours, which is five times faster to confirm.
      const isUsual = atWallMs !== sinceWallMs && this.#local(atWallMs + dayMs) % dayMs === 0;
      atWallMs = isUsual ? atWallMs + dayMs : this.dayStart(atWallMs, 1);
    }
    return starts;
  }

  /** The start and end of `2026-11`, or of `last`, the month before that of `nowWallMs`. Null for other texts. */
  month(text: string, nowWallMs: number): readonly [sinceWallMs: number, untilWallMs: number] | null {
    const isLast = text === 'last';
    const [, year, month] =
      /^(\d{4})-(0[1-9]|1[0-2])$/.exec(isLast ? this.date(nowWallMs).slice(0, 7) : text) ?? [];
    if (year === undefined || Number(year) < 1970) return null;
    const startOf = (after: number) => this.#instant(Date.UTC(Number(year), Number(month) - 1 + after));
    return isLast ? [startOf(-1), startOf(0)] : [startOf(0), startOf(1)];
  }

  /**
   * A duration before `nowWallMs` (`12h`, or `30d` with days of 24 hours), a day (`2026-11-22`: its start), or a time with or without an
   * offset (`2026-11-22T03:00`). Null for other texts.
   */
  parse(text: string, nowWallMs: number): number | null {
    const [, date, time = '00:00', offset] =
      /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?)(Z|[+-]\d\d:?\d\d)?)?$/i.exec(text) ?? [];
    if (date === undefined) {
      const duration = parseDuration(text.replace(/^(\d+\.?\d*)d/, (_, days) => `${Number(days) * 24}h`));
      return duration.ok && duration.ms > 0 ? Math.max(0, Math.floor(nowWallMs - duration.ms)) : null;
    }
    const wallMs = Date.parse(`${date}T${time}${offset ?? 'Z'}`);
    // `Date.parse` reads the 31st of November as the 1st of December.
    if (!(wallMs >= 0) || new Date(`${date}T00:00Z`).getUTCDate() !== Number(date.slice(8))) return null;
    return offset === undefined ? this.#instant(wallMs) : wallMs;
  }

  /** What a clock in this zone shows, as if it were UTC. */
  #local(wallMs: number): number {
    const parts = this.#format.formatToParts(wallMs);
    const of = (type: string) => Number(parts.find((part) => part.type === type)!.value);
    const wholeMs = Date.UTC(of('year'), of('month') - 1, of('day'), of('hour'), of('minute'), of('second'));
    return wholeMs + (wallMs - Math.floor(wallMs / 1_000) * 1_000);
  }

  /** The first time at which a clock in this zone shows `localMs`. If it skips that, the time as if it had not. */
  #instant(localMs: number): number {
    const candidates = [localMs - dayMs, localMs + dayMs].map(
      (nearMs) => localMs - this.#local(nearMs) + nearMs,
    );
    return Math.min(...candidates.filter((wallMs) => this.#local(wallMs) >= localMs));
  }
}
