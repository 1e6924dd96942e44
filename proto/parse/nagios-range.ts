/**
 * Parses the thresholds in performance data, which are Nagios ranges such as `10`, `10:`, `~:10`, `5:10` or
 * `@5:10`.
 */

export interface NagiosRange {
  /**
   * The ends that the text names. A missing end is infinite, also the start of `10`, which Nagios takes to
   * be 0.
   */
  readonly start: number;
  readonly end: number;
  /** Whether values inside the range cause an alert (`@`), and not those outside. */
  readonly alertsInside: boolean;
}

/** Returns null if the text is empty or not a range. */
export function parseRange(text: string): NagiosRange | null {
  const [, at, first = '', last = ''] = /^(@)?(?:([^:]*):)?([^:]*)$/.exec(text) ?? [];
  if (first === '' && last === '') return null;
  const start = first === '' || first === '~' ? Number.NEGATIVE_INFINITY : Number(first);
  const end = last === '' ? Number.POSITIVE_INFINITY : Number(last);
  return start <= end ? { start, end, alertsInside: at !== undefined } : null;
}

/**
 * Whether the value calls for an alert. False for an invalid range, and exactly at an end, because plugins
 * round values.
 */
export function violatesRange(value: number, text: string): boolean {
  const range = text === '' ? null : parseRange(text);
  if (range === null) return false;
  const { start, end, alertsInside } = range;
  return alertsInside ? value > start && value < end : value < start || value > end;
}
