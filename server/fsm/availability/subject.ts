/** The figures, days and incidents of one service or node. All times are Unix milliseconds. */
import type { AvailabilityFigures, Incident } from '../../../proto/rpc.ts';
import { pastPeriods } from './past.ts';
import { joined, type MeasuredPeriod, measure, type Period, sum } from './periods.ts';
import { keptFromMs, type RecordTime, wallOf } from './time.ts';
import { recentPeriods, type Track } from './track.ts';

/** All periods until now. */
export function wallPeriods({ past, recent }: Track, time: RecordTime): Period[] {
  const periods = pastPeriods(past, recent[0]![0]).concat(recentPeriods(recent, time.nowMs, time));
  if (time.aheadMs === 0) return joined(periods);
  const converted = periods.map((period) => {
    const [fromMs, untilMs] = [wallOf(time, period.fromMs), wallOf(time, period.untilMs)];
    const { status, totals } = period;
    // Totals may have been added up before a jump of the clock was undone.
    const undoneMs = period.untilMs - period.fromMs - (untilMs - fromMs);
    const unknownMs = Math.max(0, (totals?.unknownMs ?? 0) - undoneMs);
    return { fromMs, untilMs, status, totals: totals && { ...totals, unknownMs } };
  });
  return joined(converted);
}

export class Subject {
  readonly periods: readonly MeasuredPeriod[];
  /** Older periods may or may not have been deleted, so they never count. */
  readonly keptMs: number;
  readonly #missed: readonly number[];

  constructor(track: Track | undefined, time: RecordTime) {
    this.periods = track === undefined ? [] : measure(wallPeriods(track, time));
    this.keptMs = wallOf(time, keptFromMs(time));
    this.#missed = track?.missed?.map((atMs) => wallOf(time, atMs)) ?? [];
  }

  figures(sinceMs: number, untilMs: number): AvailabilityFigures {
    const { totals, isEstimated } = sum(this.periods, Math.max(sinceMs, this.keptMs), untilMs);
    const { degradedMs, downMs, maintenanceMs, unknownMs, recovered, recoveryMs, longestMs } = totals;
    const [missedFromMs = untilMs, missedUntilMs = sinceMs] = this.#missed;
    const isRegistered = this.periods.findLast(({ fromMs }) => fromMs < untilMs)?.status !== 'absent';
    return {
      upMs: totals.upMs + degradedMs,
      degradedMs,
      downMs,
      maintenanceMs,
      unknownMs,
      incidents: totals.began + totals.continued,
      recovered,
      recoveryMs,
      longestMs,
      isOngoing: totals.openMs > 0 && isRegistered,
      isEstimated: isEstimated || (missedFromMs < untilMs && missedUntilMs > sinceMs),
    };
  }

  /** Of the days that have begun. */
  days(startsMs: readonly number[], untilMs: number): AvailabilityFigures[] {
    return startsMs
      .filter((startMs) => startMs < untilMs)
      .map((startMs, at) => this.figures(startMs, Math.min(untilMs, startsMs[at + 1] ?? untilMs)));
  }

  /** Those with down time between the two times, each with its whole length. Those within `flapping` periods are missing. */
  incidents(sinceMs: number, untilMs: number): Incident[] {
    const found: Incident[] = [];
    let open: { fromMs: number; downMs: number; isWanted: boolean } | null = null;
    for (const { fromMs, untilMs: endMs, status, totals } of this.periods) {
      if (status === 'down') {
        open ??= { fromMs, downMs: 0, isWanted: false };
        open.downMs = totals.openMs;
        open.isWanted ||= fromMs < untilMs && endMs > Math.max(sinceMs, this.keptMs);
      } else if (status === 'flapping') open = null;
      else if (open !== null && totals.openMs === 0) {
        const end = status === 'absent' ? 'removed' : 'recovered';
        if (open.isWanted) found.push({ fromMs: open.fromMs, untilMs: fromMs, downMs: open.downMs, end });
        open = null;
      }
    }
    if (!open?.isWanted) return found;
    const last = this.periods.at(-1)!;
    const ending = last.status === 'absent' ? ({ untilMs: last.fromMs, end: 'removed' } as const) : ongoing;
    return [...found, { fromMs: open.fromMs, downMs: open.downMs, ...ending }];
  }
}

const ongoing = { untilMs: null, end: '' } as const;
