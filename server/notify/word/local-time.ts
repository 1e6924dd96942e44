/** Formats the times in a notification in the time zone of `notify.timezone`. */
import { TimeZone } from '../../../proto/time/time-zone.ts';

/** When a notification was created, in Unix milliseconds, and the IANA name of its zone. Default: UTC. */
export interface ReaderClock {
  readonly atWallMs: number;
  readonly timezone?: string | undefined;
}

/** Formats a time as `03:12 CET`, preceded by the date if that is not the date of the notification. */
export function localTime(
  wallMs: number,
  { atWallMs, timezone = 'UTC' }: ReaderClock,
  hasSeconds = false,
): string {
  const zone = TimeZone.named(timezone);
  const partsOf = (ms: number) => new Date(zone?.localMs(ms) ?? ms).toISOString().split('T');
  const [date, time = ''] = partsOf(wallMs);
  const name = zone === null || timezone === 'UTC' ? 'UTC' : zoneName(timezone, wallMs);
  return `${date === partsOf(atWallMs)[0] ? '' : `${date} `}${time.slice(0, hasSeconds ? 8 : 5)} ${name}`;
}

/** Replaces the timestamps in sentences such as `The job was due at 2026-12-31T20:49:00Z`. */
export function withLocalTimes(text: string, clock: ReaderClock): string {
  const timestamps =
    /(?<=(?:^|\s)(?:at|by|since|until|from|to) )\d{4}-\d\d-\d\dT\d\d:\d\d:(\d\d)(?:\.\d+)?Z/gi;
  return text.replace(timestamps, (time, seconds) =>
    Number.isNaN(Date.parse(time)) ? time : localTime(Date.parse(time), clock, seconds !== '00'),
  );
}

/** The formats of the zone that was used last, because creating them is slow. */
let last: { timeZone: string; formats: Intl.DateTimeFormat[] } | undefined;

/** Returns a name such as `CET` or `EST`, or else `GMT+9`. Each locale has the names of its own region. */
function zoneName(timeZone: string, wallMs: number): string {
  if (last?.timeZone !== timeZone) {
    const options = { timeZone, timeZoneName: 'short' } as const;
    last = {
      timeZone,
      formats: ['en-GB', 'en-US'].map((locale) => new Intl.DateTimeFormat(locale, options)),
    };
  }
  const names = last.formats.map(
    (format) => format.formatToParts(wallMs).find(({ type }) => type === 'timeZoneName')!.value,
  );
  return names.find((name) => !/\d/.test(name)) ?? names[0]!;
}
