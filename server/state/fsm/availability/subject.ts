/**
 * Computes the availability figures, daily totals and interruptions of one service or node. All times are Unix
 * milliseconds.
 */
import type { AvailabilityFigures, Interruption } from '../../../../proto/rpc/rpc.ts';
import { pastPeriods } from './past.ts';
import { joined, type MeasuredPeriod, measure, type Period, sum } from './periods.ts';
import { keptFromRecordedMs, type RecordTime, wallOf } from './time.ts';
import { recentPeriods, type Track } from './track.ts';

/**
 * Returns all periods in the uptime history of one service or node up to now, with their times converted to
 * Unix milliseconds.
 */
export function wallPeriods({ past, recent }: Track, time: RecordTime): Period[] {
  const periods = pastPeriods(past, recent[0]![0]).concat(recentPeriods(recent, time.nowRecordedMs, time));
  if (time.aheadMs === 0) return joined(periods);
  const converted = periods.map((period) => {
    const [fromMs, untilMs] = [wallOf(time, period.fromMs), wallOf(time, period.untilMs)];
    const { status, totals } = period;
    // Stored totals may include unknown time from a forward clock jump that was corrected later. Subtract
    // that time, since it never existed.
    const undoneMs = period.untilMs - period.fromMs - (untilMs - fromMs);
    const unknownMs = Math.max(0, (totals?.unknownMs ?? 0) - undoneMs);
    return { fromMs, untilMs, status, totals: totals && { ...totals, unknownMs } };
  });
  return joined(converted);
}

export class Subject {
  readonly periods: readonly MeasuredPeriod[];
  /**
   * Start of the retention period. Older periods are never counted, because they may or may not have been
   * deleted yet.
   */
  readonly keptWallMs: number;
  readonly #missed: readonly number[];

  constructor(track: Track | undefined, time: RecordTime) {
    this.periods = track === undefined ? [] : measure(wallPeriods(track, time));
    this.keptWallMs = wallOf(time, keptFromRecordedMs(time));
    this.#missed = track?.missed?.map((atRecordedMs) => wallOf(time, atRecordedMs)) ?? [];
  }

  figures(sinceWallMs: number, untilWallMs: number): AvailabilityFigures {
    const { totals, isEstimated } = sum(this.periods, Math.max(sinceWallMs, this.keptWallMs), untilWallMs);
    const { degradedMs, downMs, maintenanceMs, unknownMs, recovered, recoveryMs, longestMs } = totals;
    const [missedFromWallMs = untilWallMs, missedUntilWallMs = sinceWallMs] = this.#missed;
    const isRegistered = this.periods.findLast(({ fromMs }) => fromMs < untilWallMs)?.status !== 'absent';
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
      isEstimated: isEstimated || (missedFromWallMs < untilWallMs && missedUntilWallMs > sinceWallMs),
    };
  }

  /** Returns the figures of each day in `startsWallMs` that begins before `untilWallMs`. */
  days(startsWallMs: readonly number[], untilWallMs: number): AvailabilityFigures[] {
    return startsWallMs
      .filter((startWallMs) => startWallMs < untilWallMs)
      .map((startWallMs, at) =>
        this.figures(startWallMs, Math.min(untilWallMs, startsWallMs[at + 1] ?? untilWallMs)),
      );
  }

  /**
   * Returns the interruptions that have down time between `sinceWallMs` and `untilWallMs`, each with its full
   * length. Interruptions within `flapping` periods are missing, because such periods store only totals.
   */
  interruptions(sinceWallMs: number, untilWallMs: number): Interruption[] {
    const found: Interruption[] = [];
    let open: { fromWallMs: number; downMs: number; isWanted: boolean } | null = null;
    for (const { fromMs: fromWallMs, untilMs: endWallMs, status, totals } of this.periods) {
      if (status === 'down') {
        open ??= { fromWallMs, downMs: 0, isWanted: false };
        open.downMs = totals.openMs;
        open.isWanted ||= fromWallMs < untilWallMs && endWallMs > Math.max(sinceWallMs, this.keptWallMs);
      } else if (status === 'flapping') open = null;
      else if (open !== null && totals.openMs === 0) {
        const end = status === 'absent' ? 'removed' : 'recovered';
        if (open.isWanted)
          found.push({ fromWallMs: open.fromWallMs, untilWallMs: fromWallMs, downMs: open.downMs, end });
        open = null;
      }
    }
    if (!open?.isWanted) return found;
    const last = this.periods.at(-1)!;
    const ending =
      last.status === 'absent' ? ({ untilWallMs: last.fromMs, end: 'removed' } as const) : ongoing;
    return [...found, { fromWallMs: open.fromWallMs, downMs: open.downMs, ...ending }];
  }
}

const ongoing = { untilWallMs: null, end: '' } as const;
