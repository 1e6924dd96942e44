/** The offset of a time zone from UTC, and the moments at which its clocks change. */
import { Calendar } from './period.ts';

const dayMs = 86_400_000;
/** Maximum number of entries in each cache of this file. A full cache is emptied. */
const cachedMax = 1_000;
const zones = new Map<string, TimeZone>();

export class TimeZone {
  /**
   * The calendar that looks up the offsets of this time zone. Null for UTC, which needs no time zone data.
   */
  readonly #calendar: Calendar | null;
  /**
   * Caches the offset from UTC at the start of each UTC day, by the number of days since 1970. Asking `Intl`
   * each time would be slow.
   */
  readonly #dayOffsets = new Map<number, number>();

  private constructor(name: string) {
    this.#calendar = name === 'UTC' ? null : new Calendar(name);
  }

  /** Returns the zone with this IANA name, such as `Europe/Berlin`, or null if there is none. */
  static named(name: string): TimeZone | null {
    try {
      return cached(zones, name, () => new TimeZone(name));
    } catch (error) {
      if (error instanceof RangeError) return null;
      throw error;
    }
  }

  /**
   * Returns by how many milliseconds the local time is ahead of UTC at `wallMs`, such as 3,600,000 in
   * Berlin's winter.
   */
  offsetMs(wallMs: number): number {
    const calendar = this.#calendar;
    if (calendar === null) return 0;
    const atStartOf = (day: number) => cached(this.#dayOffsets, day, () => calendar.offsetMs(day * dayMs));
    const day = Math.floor(wallMs / dayMs);
    return atStartOf(day) === atStartOf(day + 1) ? atStartOf(day) : calendar.offsetMs(wallMs);
  }

  /**
   * Returns the first second with the new offset, in Unix milliseconds. Both times must be whole seconds, and
   * the clocks must change exactly once between them.
   */
  changeBetween(beforeWallMs: number, afterWallMs: number): number {
    const oldOffsetMs = this.offsetMs(beforeWallMs);
    let [low, high] = [beforeWallMs / 1_000, afterWallMs / 1_000];
    while (high - low > 1) {
      const middle = Math.floor((low + high) / 2);
      if (this.offsetMs(middle * 1_000) === oldOffsetMs) low = middle;
      else high = middle;
    }
    return high * 1_000;
  }
}

function cached<Key, Value>(cache: Map<Key, Value>, key: Key, compute: () => Value): Value {
  const known = cache.get(key);
  if (known !== undefined) return known;
  if (cache.size >= cachedMax) cache.clear();
  const value = compute();
  cache.set(key, value);
  return value;
}
