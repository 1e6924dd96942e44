/** The offset of a time zone from UTC, and the moments at which its clocks change. */

/** Maximum number of cached zones. A full cache is emptied. */
const zonesMax = 1_000;
const zones = new Map<string, TimeZone>();

export class TimeZone {
  /** The name by which `Temporal` knows this zone. */
  readonly #id: string;
  /** The time between two clock changes that was asked for last. Asking `Temporal` for each event would be slow. */
  #span = { fromWallMs: 0, untilWallMs: 0, offsetMs: 0 };

  /** Throws a RangeError for an unknown time zone. */
  constructor(name: string) {
    try {
      // An agent that only needs UTC loads no time zone data.
      this.#id = name === 'UTC' ? name : new Temporal.ZonedDateTime(0n, name).timeZoneId;
    } catch {
      // Only `Intl` knows names such as `PST`.
      const { timeZone } = new Intl.DateTimeFormat('en-US', { timeZone: name }).resolvedOptions();
      this.#id = new Temporal.ZonedDateTime(0n, withoutSystemV(timeZone)).timeZoneId;
    }
  }

  /** Returns the zone with this IANA name, such as `Europe/Berlin`, or null if there is none. */
  static named(name: string): TimeZone | null {
    if (zones.size >= zonesMax) zones.clear();
    try {
      return zones.getOrInsertComputed(name, () => new TimeZone(name));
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
    return this.#id === 'UTC' ? 0 : this.#spanAt(wallMs).offsetMs;
  }

  /** Returns when the clocks next change after `wallMs`, or Infinity. */
  nextChange(wallMs: number): number {
    return this.#spanAt(wallMs).untilWallMs;
  }

  /** Converts a time to this zone's local time, encoded as if that local time were UTC. */
  localMs(wallMs: number): number {
    return wallMs + this.offsetMs(wallMs);
  }

  /**
   * Converts a local time back to Unix milliseconds. If daylight saving time repeats that local time, this
   * returns the first occurrence. If it skips that time, the offset from before the change is used.
   */
  wallMs(localMs: number): number {
    if (this.#id === 'UTC') return localMs;
    return zoned(localMs, 'UTC').toPlainDateTime().toZonedDateTime(this.#id).epochMilliseconds;
  }

  #spanAt(wallMs: number) {
    if (this.#span.fromWallMs <= wallMs && wallMs < this.#span.untilWallMs) return this.#span;
    const time = zoned(wallMs, this.#id);
    this.#span = {
      fromWallMs:
        time.add({ nanoseconds: 1 }).getTimeZoneTransition('previous')?.epochMilliseconds ?? -Infinity,
      untilWallMs: time.getTimeZoneTransition('next')?.epochMilliseconds ?? Infinity,
      offsetMs: time.offsetNanoseconds / 1_000_000,
    };
    return this.#span;
  }
}

/** Stored definitions can have names such as `SystemV/EST5EDT` and `SystemV/EST5`, which `Temporal` lacks. */
function withoutSystemV(name: string): string {
  if (name === 'SystemV/AST4ADT') return 'America/Halifax';
  if (name === 'SystemV/YST9YDT') return 'America/Anchorage';
  return name.replace(/^SystemV\/[A-Z]+(\d+)$/, 'Etc/GMT+$1').replace(/^SystemV\//, '');
}

function zoned(wallMs: number, zone: string): Temporal.ZonedDateTime {
  return Temporal.Instant.fromEpochMilliseconds(Math.floor(wallMs)).toZonedDateTimeISO(zone);
}
