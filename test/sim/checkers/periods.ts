/** The times in which a condition was true, in virtual milliseconds. */

export interface Period {
  readonly fromMs: number;
  /** Infinity while it lasts. */
  untilMs: number;
}

export class Periods {
  readonly list: Period[] = [];

  set(isTrue: boolean, nowMs: number): void {
    const current = this.#current;
    if (isTrue && current === undefined) this.list.push({ fromMs: nowMs, untilMs: Number.POSITIVE_INFINITY });
    else if (!isTrue && current !== undefined) current.untilMs = nowMs;
  }

  /** Whether the condition was true at any time in this range. */
  overlaps(fromMs: number, untilMs: number): boolean {
    return this.list.some((period) => period.fromMs <= untilMs && period.untilMs >= fromMs);
  }

  /** Whether the condition was true during all of this range. */
  covers(fromMs: number, untilMs: number): boolean {
    return this.list.some((period) => period.fromMs <= fromMs && period.untilMs >= untilMs);
  }

  get #current(): Period | undefined {
    const last = this.list.at(-1);
    return last?.untilMs === Number.POSITIVE_INFINITY ? last : undefined;
  }
}
