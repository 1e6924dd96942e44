/**
 * A track is the recorded availability history of one service or node. A node is treated like a service with
 * one instance.
 *
 *   past (statuses, and daily totals where they changed too often) ──▶ recent (instances counted by their health) ──▶ now
 *
 * The recent part stores the number of instances with each health instead of a status, because agents report
 * late and in any order. A late report moves one instance from one count to another, starting at the time
 * when the change happened. All times are recorded times (`time.ts`).
 */
import * as z from 'zod';
import { nodeRow } from '../../../../proto/schema/catalog.ts';
import { type Health, healths } from './health.ts';
import { packedPast, withPeriods } from './past.ts';
import { type Period, type Status, withUnrecordedSpans } from './periods.ts';
import type { RecordTime } from './time.ts';

/**
 * One row in the recent part of an uptime history: a start time, the number of instances with each health
 * (up, down and so on, in the order of `healths`), and the service's `min_passing`. A row applies until the
 * next row starts.
 */
const counts = z.tuple([z.int(), z.int(), z.int(), z.int(), z.int(), z.int(), z.int()]).readonly();
type Counts = z.infer<typeof counts>;
const minimumColumn = 6;

export const track = z
  .object({
    past: packedPast,
    recent: z.array(counts).min(1).readonly(),
    /**
     * The span of time in which the history may be wrong, because an agent reported a change after that part
     * of the history had been packed. Null if that never happened. Figures that cover this span are marked as
     * estimated.
     */
    missed: z.tuple([z.int(), z.int()]).readonly().nullable(),
    /**
     * Copied from the catalog row of a target or cron job, so that reports still know its kind after its
     * removal.
     */
    appliedAs: nodeRow.shape.appliedAs,
    /**
     * For a service, the host of its first instance. After its removal, the history counts toward that host's
     * share of `removedMax`.
     */
    node: z.string().optional(),
  })
  .readonly();
export type Track = z.infer<typeof track>;

/**
 * Limits for the `recent` part of an uptime history, which late reports from agents can still correct. Rows
 * move from `recent` to the packed `past` part as soon as `oldMax` rows are too old to expect a correction.
 * Newer rows move only when `recent` has more than `recentMax` rows.
 */
const oldMax = 16;
const recentMax = 128;
const removedAtOnce = 32;
/**
 * How long after a health change an agent may still be expected to report it. If the cluster was without a
 * leader, the time counts from the election of the new leader.
 */
export const lateMs = 10 * 60_000;

/** Creates the uptime history of a service or node, starting at `fromRecordedMs` with no instances. */
export function emptyTrack(fromRecordedMs: number): Track {
  return { past: null, recent: [[fromRecordedMs, 0, 0, 0, 0, 0, 0]], missed: null };
}

export interface Move {
  readonly fromRecordedMs: number;
  /** End of the span that the change applies to; Infinity if the new health still applies. */
  readonly untilRecordedMs: number;
  readonly before: Health;
  readonly after: Health;
}

/**
 * Returns a copy of the uptime history in which one instance has the health `after` instead of `before`, from
 * `fromRecordedMs` to `untilRecordedMs`.
 */
export function withMove(
  known: Track,
  { fromRecordedMs, untilRecordedMs, before, after }: Move,
  time: RecordTime,
): Track {
  return changed(known, fromRecordedMs, untilRecordedMs, time, (row) => {
    if (before !== 'absent') row[healths.indexOf(before) + 1]! -= 1;
    if (after !== 'absent') row[healths.indexOf(after) + 1]! += 1;
  });
}

/**
 * Returns a copy of the uptime history with a new `min_passing`, given as a number of instances. If the
 * history's last change was within the last second, the new minimum applies from that change, which is
 * usually the registration that set the minimum.
 */
export function withMinimum(known: Track, minimum: number, time: RecordTime): Track {
  const last = known.recent.at(-1)!;
  if (last[minimumColumn] === minimum) return known;
  const fromRecordedMs = time.nowRecordedMs - last[0] < 1_000 ? last[0] : time.nowRecordedMs;
  const history = changed(known, fromRecordedMs, Number.POSITIVE_INFINITY, time, (row) => {
    row[minimumColumn] = minimum;
  });
  return { ...known, ...history };
}

export function statusNow({ recent }: Track): Status {
  return statusOf(recent.at(-1)!);
}

/**
 * Converts rows of instance counts to periods with one status each. Time in which no leader was recording
 * (`time.gaps`) is marked as unknown, as `withUnrecordedSpans` describes.
 */
export function recentPeriods(
  recent: readonly Counts[],
  untilRecordedMs: number,
  time: RecordTime,
): Period[] {
  const periods = recent.map((row, at) => ({
    fromMs: row[0],
    untilMs: recent[at + 1]?.[0] ?? untilRecordedMs,
    status: statusOf(row),
  }));
  return withUnrecordedSpans(periods, time.gaps);
}

export function statusOf(row: Counts): Status {
  const [, up, down, failed, maintenance, unknown, minimum] = row;
  if (up > 0) return down > 0 || failed > 0 || up + maintenance + unknown < minimum ? 'degraded' : 'up';
  if (down > 0) return 'down';
  if (failed > 0) return 'failed';
  if (unknown > 0) return 'unknown';
  return maintenance > 0 ? 'maintenance' : 'absent';
}

function changed(
  known: Track,
  wantedRecordedMs: number,
  untilRecordedMs: number,
  time: RecordTime,
  edit: (row: number[]) => void,
): Track {
  const { past } = known;
  let { missed } = known;
  const recent = [...known.recent];
  const firstRecordedMs = recent[0]![0];
  if (wantedRecordedMs < firstRecordedMs && past === null)
    recent.unshift(emptyTrack(wantedRecordedMs).recent[0]!);
  else if (wantedRecordedMs < firstRecordedMs - 1_000)
    missed = [
      Math.min(wantedRecordedMs, missed?.[0] ?? wantedRecordedMs),
      Math.max(firstRecordedMs, missed?.[1] ?? firstRecordedMs),
    ];
  const fromRecordedMs = Math.max(wantedRecordedMs, recent[0]![0]);
  if (fromRecordedMs < untilRecordedMs) {
    const first = splitAt(recent, fromRecordedMs);
    const end =
      untilRecordedMs === Number.POSITIVE_INFINITY ? recent.length : splitAt(recent, untilRecordedMs);
    for (let at = first; at < end; at++) {
      const row = recent[at]!.slice();
      edit(row);
      recent[at] = row as unknown as Counts;
    }
  }
  const moved = countToMove(recent, time);
  // The copy has none of the spare room that `splice` leaves.
  if (moved === 0) return { past, recent: recent.slice(), missed };
  const periods = recentPeriods(recent.slice(0, moved), recent[moved]![0], time);
  return { past: withPeriods(past, periods, time), recent: recent.slice(moved), missed };
}

/**
 * Makes sure that a row of `recent` starts exactly at `atRecordedMs`, splitting a row if necessary. Returns
 * the index of that row.
 */
function splitAt(recent: Counts[], atRecordedMs: number): number {
  const at = recent.findLastIndex((row) => row[0] <= atRecordedMs);
  if (recent[at]![0] === atRecordedMs) return at;
  recent.splice(at + 1, 0, recent[at]!.with(0, atRecordedMs) as unknown as Counts);
  return at + 1;
}

/**
 * Returns how many of the oldest rows of `recent` should move to `past`. If `recent` is too long but its rows
 * are still new, first deletes rows from `recent` that did not change the status.
 */
function countToMove(recent: Counts[], { nowRecordedMs, gaps }: RecordTime): number {
  if (recent.length <= oldMax) return 0;
  const span = gaps.at(-1);
  const oldRecordedMs =
    (span !== undefined && nowRecordedMs - span.untilRecordedMs < lateMs
      ? span.fromRecordedMs
      : nowRecordedMs) - lateMs;
  if (recent[recent.length > recentMax ? 1 : oldMax]![0] < oldRecordedMs) {
    // Choose where to cut between the rows that move to `past` and the rows that stay. The cut must not
    // divide a down period during an unrecorded span (a time without a leader). Both halves would then start
    // or end inside the span, which `withUnrecordedSpans` takes as proof that an agent saw the failure. The
    // span would count as down time instead of unknown time. Nor must the cut divide an absence of the
    // servers, in which the status after a recovery is known only because of the down time before it.
    const isSplit = (row: Counts, at: number) =>
      gaps.some(
        ({ fromRecordedMs, untilRecordedMs, isAbsence }) =>
          fromRecordedMs < row[0] &&
          row[0] < untilRecordedMs &&
          (isAbsence || (statusOf(row) === 'down' && statusOf(recent[at - 1]!) === 'down')),
      );
    const count = recent.findLastIndex((row, at) => at > 0 && row[0] < oldRecordedMs && !isSplit(row, at));
    if (count > 0) return count;
  }
  if (recent.length <= recentMax) return 0;
  removeShortest(recent);
  return recent.length <= recentMax ? 0 : recentMax / 2;
}

/**
 * Makes room in the recent part of an uptime history by deleting up to `removedAtOnce` rows. Deletes the
 * shortest rows that have the same status as the row before them. Never deletes two adjacent rows, so that no
 * change is shifted far in time.
 */
function removeShortest(recent: Counts[]): void {
  const statuses = recent.map(statusOf);
  const candidates: Array<{ readonly at: number; readonly lengthMs: number }> = [];
  for (let at = 1; at < recent.length - 1; at++)
    if (statuses[at] === statuses[at - 1])
      candidates.push({ at, lengthMs: recent[at + 1]![0] - recent[at]![0] });
  const removed = new Set<number>();
  for (const { at } of candidates.sort((a, b) => a.lengthMs - b.lengthMs).slice(0, removedAtOnce))
    if (!removed.has(at - 1) && !removed.has(at + 1)) removed.add(at);
  for (const at of [...removed].sort((a, b) => b - a)) recent.splice(at, 1);
}
