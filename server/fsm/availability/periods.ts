/** Periods of one status, and what they add up to: times, incidents and recoveries. All lengths are in milliseconds. */
import type { Gap } from './time.ts';

/** `failed` is `down` because of the hosts. `flapping` changed so often that only its totals are kept. Stored by their index. */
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

/** An incident begins when the status is down, and ends when it is up or degraded again. Only its down time counts as its length. */
export interface Totals {
  /** Without `degradedMs`. */
  upMs: number;
  degradedMs: number;
  downMs: number;
  maintenanceMs: number;
  unknownMs: number;
  /** Number of incidents that began. */
  began: number;
  /** 1 if some of the down time belongs to an incident that began earlier. */
  continued: number;
  /** Number of incidents that ended with a recovery, the sum of their whole lengths, and the longest. */
  recovered: number;
  recoveryMs: number;
  longestMs: number;
  /** Length so far of the incident that is open at the end; 0 without one. */
  openMs: number;
}

export interface Period {
  readonly fromMs: number;
  readonly untilMs: number;
  readonly status: Status;
  /** Always there for `flapping`. */
  readonly totals?: Readonly<Totals> | undefined;
}

export interface MeasuredPeriod extends Period {
  readonly totals: Readonly<Totals>;
}

/** As for problems, a crash loop whose instances are registered again within this time is one incident. */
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

/** Joins neighbors with the same status, and leaves out empty periods. */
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
 * Makes the time in gaps unknown, unless it is known that the status was down: a host had failed and was not seen again, or an agent has
 * reported later that a failure began or ended in the gap. The result has `down` for `failed`.
 */
export function withGaps(periods: readonly Period[], gaps: readonly Gap[]): Period[] {
  const result: Period[] = [];
  let first = 0;
  for (const { fromMs, untilMs, status } of joined(periods)) {
    let restMs = fromMs;
    while (first < gaps.length && gaps[first]!.untilRecordedMs <= fromMs) first += 1;
    const isKnown = status === 'failed' || status === 'absent' || status === 'maintenance';
    for (let at = first; !isKnown && at < gaps.length && gaps[at]!.fromRecordedMs < untilMs; at++) {
      const gap = gaps[at]!;
      if (status === 'down' && (fromMs > gap.fromRecordedMs || untilMs < gap.untilRecordedMs)) continue;
      const gapFromMs = Math.max(restMs, gap.fromRecordedMs);
      result.push({ fromMs: restMs, untilMs: gapFromMs, status });
      restMs = Math.min(untilMs, gap.untilRecordedMs);
      result.push({ fromMs: gapFromMs, untilMs: restMs, status: 'unknown' });
    }
    result.push({ fromMs: restMs, untilMs, status: status === 'failed' ? 'down' : status });
  }
  return joined(result);
}

/** Gives each period its totals. Pass all periods: an incident can be open since any earlier one. */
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

/** `isEstimated`: one of the two times is within a `flapping` period, which then counts by its share. */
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
    // A recovery is at the start of its period.
    const recovered = isFlapping ? Math.round(totals.recovered * share) : totals.recovered;
    if (recovered === 0 || (!isFlapping && fromMs < sinceMs)) continue;
    all.recovered += recovered;
    all.recoveryMs += Math.round((totals.recoveryMs * recovered) / totals.recovered);
    all.longestMs = Math.max(all.longestMs, totals.longestMs);
  }
  return { totals: all, isEstimated };
}

/** Index of the first period that ends after this time. */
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
