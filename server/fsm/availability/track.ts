/**
 * The recorded availability of one service or node. A node is like a service with one instance.
 *
 *     past (statuses, and daily totals where they changed too often) ──▶ recent (instances counted by their health) ──▶ now
 *
 * The recent part has counts, because agents report late and in any order: a change of one instance moves it to another count
 * from the time at which it happened. All times are recorded times (`time.ts`).
 */
import { z } from 'zod';
import { type Health, healths } from './health.ts';
import { packedPast, withPeriods } from './past.ts';
import { type Period, type Status, withGaps } from './periods.ts';
import type { RecordTime } from './time.ts';

/** Applies from its time until the next one: the time, the instances in the order of `healths`, and `min_passing`. */
const counts = z.tuple([z.int(), z.int(), z.int(), z.int(), z.int(), z.int(), z.int()]).readonly();
type Counts = z.infer<typeof counts>;
const minimumColumn = 6;

export const track = z
  .object({
    past: packedPast,
    recent: z.array(counts).min(1).readonly(),
    /** From the first to the last time for which a change came too late to be recorded. */
    missed: z.tuple([z.int(), z.int()]).readonly().nullable(),
  })
  .readonly();
export type Track = z.infer<typeof track>;

/** Old counts move to the past when there are this many, and newer ones only beyond `recentMax`. */
const oldMax = 16;
const recentMax = 128;
const removedAtOnce = 32;
/** How long changes are expected after they happened, or after a leader was elected. */
const lateMs = 10 * 60_000;

/** Without instances from this time on. */
export function emptyTrack(fromRecordedMs: number): Track {
  return { past: null, recent: [[fromRecordedMs, 0, 0, 0, 0, 0, 0]], missed: null };
}

export interface Move {
  readonly fromRecordedMs: number;
  /** Infinity for a change that lasts. */
  readonly untilRecordedMs: number;
  readonly before: Health;
  readonly after: Health;
}

/** One instance had another health than recorded. */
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

/** `minimum` is a number of instances. It also applies to a change of the last second, which has usually brought it. */
export function withMinimum(known: Track, minimum: number, time: RecordTime): Track {
  const last = known.recent.at(-1)!;
  if (last[minimumColumn] === minimum) return known;
  const fromRecordedMs = time.nowRecordedMs - last[0] < 1_000 ? last[0] : time.nowRecordedMs;
  return changed(known, fromRecordedMs, Number.POSITIVE_INFINITY, time, (row) => {
    row[minimumColumn] = minimum;
  });
}

export function statusNow({ recent }: Track): Status {
  return statusOf(recent.at(-1)!);
}

/** The periods of these counts, with the gaps of `time`. */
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
  return withGaps(periods, time.gaps);
}

function statusOf(row: Counts): Status {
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
  if (moved === 0) return { past, recent, missed };
  const periods = recentPeriods(recent.slice(0, moved), recent[moved]![0], time);
  return { past: withPeriods(past, periods, time), recent: recent.slice(moved), missed };
}

/** Makes counts begin at this time, and returns their index. */
function splitAt(recent: Counts[], atRecordedMs: number): number {
  const at = recent.findLastIndex((row) => row[0] <= atRecordedMs);
  if (recent[at]![0] === atRecordedMs) return at;
  recent.splice(at + 1, 0, recent[at]!.with(0, atRecordedMs) as unknown as Counts);
  return at + 1;
}

/** How many of the oldest counts move to the past. It rather removes counts that did not change the status. */
function countToMove(recent: Counts[], { nowRecordedMs, gaps }: RecordTime): number {
  if (recent.length <= oldMax) return 0;
  const gap = gaps.at(-1);
  const oldRecordedMs =
    (gap !== undefined && nowRecordedMs - gap.untilRecordedMs < lateMs ? gap.fromRecordedMs : nowRecordedMs) -
    lateMs;
  if (recent[recent.length > recentMax ? 1 : oldMax]![0] < oldRecordedMs) {
    // A failure that is split within a gap would look as if an agent had seen it there.
    const isSplit = (row: Counts, at: number) =>
      statusOf(row) === 'down' &&
      statusOf(recent[at - 1]!) === 'down' &&
      gaps.some(({ fromRecordedMs, untilRecordedMs }) => fromRecordedMs < row[0] && row[0] < untilRecordedMs);
    const count = recent.findLastIndex((row, at) => at > 0 && row[0] < oldRecordedMs && !isSplit(row, at));
    if (count > 0) return count;
  }
  if (recent.length <= recentMax) return 0;
  removeShortest(recent);
  return recent.length <= recentMax ? 0 : recentMax / 2;
}

/** Removes up to `removedAtOnce` counts that did not change the status. Never two neighbors, so that no change moves far. */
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
