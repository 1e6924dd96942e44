/**
 * Defines a period of the uptime history, which is a span of time with one status. Also computes totals from
 * periods: up and down time, interruptions and recoveries. All lengths are in milliseconds.
 */
import type { UnrecordedSpan } from './time.ts';

/**
 * The statuses that a period can have. `failed` means down because the hosts are down. `flapping` marks a
 * span that changed so often that only its totals are kept. Snapshots store a status as its index in this
 * list.
 */
export const statuses = [
  'up',
  'degraded',
  'down',
  'failed',
  'maintenance',
  'unknown',
  'absent',
  'flapping',
] as const;
export type Status = (typeof statuses)[number];

/**
 * The totals of one or more periods of the uptime history. An interruption begins when the status becomes down,
 * and ends when the status is up or degraded again. Only down time counts toward the length of an interruption.
 */
export interface Totals {
  /** Time with the status `up`, not including `degradedMs`. */
  upMs: number;
  degradedMs: number;
  downMs: number;
  maintenanceMs: number;
  unknownMs: number;
  /** Number of interruptions that began within these periods. */
  began: number;
  /**
   * 1 if an interruption that began before these periods has down time within them, and otherwise 0. Adding
   * `began` gives the number of interruptions in these periods.
   */
  continued: number;
  /**
   * Number of interruptions that ended with a recovery. `recoveryMs` is the sum of their full lengths, and
   * `longestMs` is the greatest of those lengths.
   */
  recovered: number;
  recoveryMs: number;
  longestMs: number;
  /**
   * Down time so far of the interruption that is still open at the end of these periods; 0 if no interruption is
   * open.
   */
  openMs: number;
}

export interface Period {
  readonly fromMs: number;
  readonly untilMs: number;
  readonly status: Status;
  /** The totals of this period. Always set if the status is `flapping`. */
  readonly totals?: Readonly<Totals> | undefined;
}

export interface MeasuredPeriod extends Period {
  readonly totals: Readonly<Totals>;
}

/**
 * How long a service or node can be unregistered without ending its open interruption. If a crashing instance
 * keeps registering again within this time, the whole crash loop counts as one interruption.
 */
const absentMsMax = 5 * 60_000;

export function noTotals(): Totals {
  return {
    upMs: 0,
    degradedMs: 0,
    downMs: 0,
    maintenanceMs: 0,
    unknownMs: 0,
    began: 0,
    continued: 0,
    recovered: 0,
    recoveryMs: 0,
    longestMs: 0,
    openMs: 0,
  };
}

/** Merges adjacent periods that have the same status, and drops empty periods. */
export function joined(periods: readonly Period[]): Period[] {
  const result: Period[] = [];
  for (const period of periods) {
    const { fromMs, untilMs, status } = period;
    const last = result.at(-1);
    if (untilMs <= fromMs) continue;
    if (last?.status !== status || status === 'flapping') result.push(period);
    else result[result.length - 1] = { fromMs: last.fromMs, untilMs, status };
  }
  return result;
}

/**
 * Marks the times in which no leader was recording uptime (`spans`) as unknown. A period keeps its status
 * during an unrecorded span only if that status is certain:
 * - `failed`: the host had failed before and was not seen again. The result has `down` in place of `failed`.
 * - `down` in an absence of the servers, and if an agent reported later that the failure began or ended during
 *   the span. A jump of the clock adds no down time.
 * - `maintenance` and `absent`.
 * - Any status from a recovery in an absence of the servers on. The agent that has reported the recovery would
 *   have reported a further failure too.
 */
export function withUnrecordedSpans(periods: readonly Period[], spans: readonly UnrecordedSpan[]): Period[] {
  const result: Period[] = [];
  let first = 0;
  let downUntilMs = Number.NEGATIVE_INFINITY;
  for (const { fromMs, untilMs, status } of joined(periods)) {
    let restMs = fromMs;
    while (first < spans.length && spans[first]!.untilRecordedMs <= fromMs) first += 1;
    const isKnown = status === 'failed' || status === 'absent' || status === 'maintenance';
    for (let at = first; !isKnown && at < spans.length && spans[at]!.fromRecordedMs < untilMs; at++) {
      const span = spans[at]!;
      const isReported = fromMs > span.fromRecordedMs || untilMs < span.untilRecordedMs;
      if (status === 'down' && (span.isAbsence || isReported)) continue;
      if (span.isAbsence && span.fromRecordedMs < downUntilMs) continue;
      const spanFromMs = Math.max(restMs, span.fromRecordedMs);
      result.push({ fromMs: restMs, untilMs: spanFromMs, status });
      restMs = Math.min(untilMs, span.untilRecordedMs);
      result.push({ fromMs: spanFromMs, untilMs: restMs, status: 'unknown' });
    }
    result.push({ fromMs: restMs, untilMs, status: status === 'failed' ? 'down' : status });
    if (status === 'down' || status === 'failed') downUntilMs = untilMs;
  }
  return joined(result);
}

/**
 * Computes the totals of each period. Pass the whole history, because an open interruption may have begun in any
 * earlier period.
 */
export function measure(periods: readonly Period[]): MeasuredPeriod[] {
  let openMs = 0;
  return periods.map(({ fromMs, untilMs, status, totals: stored }) => {
    const totals = status === 'flapping' ? stored! : totalsOf(status, untilMs - fromMs, openMs);
    openMs = totals.openMs;
    return { fromMs, untilMs, status, totals };
  });
}

function totalsOf(status: Status, lengthMs: number, openMs: number): Totals {
  const totals = noTotals();
  totals.openMs = openMs;
  if (status === 'up' || status === 'degraded') {
    totals[status === 'up' ? 'upMs' : 'degradedMs'] = lengthMs;
    totals.recovered = openMs > 0 ? 1 : 0;
    totals.recoveryMs = openMs;
    totals.longestMs = openMs;
    totals.openMs = 0;
  } else if (status === 'down') {
    totals.downMs = lengthMs;
    totals[openMs > 0 ? 'continued' : 'began'] = 1;
    totals.openMs += lengthMs;
  } else if (status === 'maintenance') totals.maintenanceMs = lengthMs;
  else if (status === 'unknown') totals.unknownMs = lengthMs;
  else if (lengthMs > absentMsMax) totals.openMs = 0;
  return totals;
}

/**
 * Adds up the totals between `sinceMs` and `endMs`. A `flapping` period stores only its totals. If such a
 * period lies only partly in the range, a proportional share of its totals is counted, and `isEstimated` is
 * true.
 */
export function sum(
  periods: readonly MeasuredPeriod[],
  sinceMs: number,
  endMs: number,
): { totals: Totals; isEstimated: boolean } {
  const all = noTotals();
  let isEstimated = false;
  for (let at = firstAfter(periods, sinceMs); at < periods.length && periods[at]!.fromMs < endMs; at++) {
    const { fromMs, untilMs, status, totals } = periods[at]!;
    const share = (Math.min(untilMs, endMs) - Math.max(fromMs, sinceMs)) / (untilMs - fromMs);
    if (share <= 0) continue;
    const isFlapping = status === 'flapping';
    isEstimated ||= isFlapping && share < 1;
    if (all.began + all.continued === 0) all.continued = totals.continued;
    all.began += Math.ceil(totals.began * share);
    all.upMs += Math.round(totals.upMs * share);
    all.degradedMs += Math.round(totals.degradedMs * share);
    all.downMs += Math.round(totals.downMs * share);
    all.maintenanceMs += Math.round(totals.maintenanceMs * share);
    all.unknownMs += Math.round(totals.unknownMs * share);
    all.openMs = totals.openMs;
    // A recovery happens at the start of its period, so it does not count if that start is before `sinceMs`.
    const recovered = isFlapping ? Math.round(totals.recovered * share) : totals.recovered;
    if (recovered === 0 || (!isFlapping && fromMs < sinceMs)) continue;
    all.recovered += recovered;
    all.recoveryMs += Math.round((totals.recoveryMs * recovered) / totals.recovered);
    all.longestMs = Math.max(all.longestMs, totals.longestMs);
  }
  return { totals: all, isEstimated };
}

/** Returns the index of the first period that ends after `atMs`. */
function firstAfter(periods: readonly Period[], atMs: number): number {
  let low = 0;
  let high = periods.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (periods[middle]!.untilMs > atMs) high = middle;
    else low = middle + 1;
  }
  return low;
}
