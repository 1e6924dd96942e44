/**
 * Defines "recorded time", the clock by which availability is recorded. It follows the leader's wall clock
 * but never goes back, so a wrong wall clock cannot change a recorded period. Jumps of the wall clock are
 * detected by comparing it with the cluster time, and affect only how recorded times are displayed.
 */
import * as z from 'zod';
import { availabilityDays } from '../../../../proto/schema/constants.ts';

export const dayMs = 86_400_000;
/**
 * Jumps of the wall clock, and times without a leader, are ignored in the uptime history if they are shorter
 * than this. The clocks of two leaders always differ a little, and an ordinary election should not leave an
 * unrecorded span in the history.
 */
const toleranceMs = 5_000;
/**
 * Maximum number of unrecorded spans that are stored. Beyond that, the shortest span
 * is forgotten.
 */
const spansMax = 1_000;

/**
 * A span of time in which no leader was recording uptime. `isUndone` means that the span never existed: the
 * wall clock jumped over it and was later set back. `isAbsence` means that the time has really passed while the
 * servers were away, and that the agents can report afterwards what has happened in it.
 */
const span = z
  .object({
    fromRecordedMs: z.int(),
    untilRecordedMs: z.int(),
    isUndone: z.boolean(),
    isAbsence: z.literal(true).exactOptional(),
  })
  .readonly();
export type UnrecordedSpan = z.infer<typeof span>;

export const recordTime = z
  .object({
    /**
     * Time of the newest command on the clock of the uptime history, which never goes back. `wallMs` and
     * `clusterMs` are the wall clock time and the cluster time of the same command.
     */
    nowRecordedMs: z.int(),
    wallMs: z.int(),
    clusterMs: z.number(),
    /**
     * How far the clock of the uptime history is ahead of the wall clock. That clock never goes back, so this
     * is the total by which the wall clock was set back.
     */
    aheadMs: z.int(),
    /**
     * Start of the whole uptime history. `ownSinceRecordedMs` is the start of the part that this cluster has
     * recorded itself. The two differ after restoring another cluster's snapshot.
     */
    sinceRecordedMs: z.int(),
    ownSinceRecordedMs: z.int(),
    /** The spans of time in which no leader was recording uptime, oldest first and without overlaps. */
    gaps: z.array(span).readonly(),
  })
  .readonly();
export type RecordTime = z.infer<typeof recordTime>;

/**
 * Advances the clock of the uptime history to the given wall clock and cluster times, and handles jumps of
 * the wall clock. `time` is null before the first command.
 */
export function advance(time: RecordTime | null, exactWallMs: number, clusterMs: number): RecordTime {
  const wallMs = Math.floor(exactWallMs);
  if (time === null)
    return {
      nowRecordedMs: wallMs,
      wallMs,
      clusterMs,
      aheadMs: 0,
      sinceRecordedMs: wallMs,
      ownSinceRecordedMs: wallMs,
      gaps: [],
    };
  if (wallMs === time.wallMs && clusterMs === time.clusterMs) return time;
  const jumpMs = Math.round(wallMs - time.wallMs - (clusterMs - time.clusterMs));
  let jumped = time;
  if (jumpMs > toleranceMs) jumped = jumpForward(time, jumpMs, wallMs);
  else if (jumpMs < -toleranceMs) jumped = jumpBack(time, -jumpMs, wallMs);
  const { aheadMs, sinceRecordedMs, ownSinceRecordedMs, gaps } = jumped;
  const nowRecordedMs = Math.max(time.nowRecordedMs, wallMs + aheadMs);
  return { nowRecordedMs, wallMs, clusterMs, aheadMs, sinceRecordedMs, ownSinceRecordedMs, gaps };
}

/**
 * Handles a forward jump of the wall clock, which means that no server was running or that someone set the
 * clock. The skipped time is stored as an unrecorded span in the uptime history, except for the part that
 * corrects an earlier backward jump.
 */
function jumpForward(time: RecordTime, jumpMs: number, wallMs: number): RecordTime {
  const setBackMs = time.aheadMs - undoneAfter(time.gaps, Number.NEGATIVE_INFINITY);
  const correctedMs = jumpMs >= setBackMs - toleranceMs ? setBackMs : 0;
  const aheadMs = time.aheadMs - correctedMs;
  const nowRecordedMs = Math.max(time.nowRecordedMs, wallMs + aheadMs);
  return withUnrecordedSpan(
    { ...time, aheadMs, nowRecordedMs },
    Math.max(time.nowRecordedMs, nowRecordedMs - (jumpMs - correctedMs)),
  );
}

/**
 * Adjusts the clock of the uptime history after the wall clock was set back. If this corrects an earlier
 * forward jump, the unknown time that the forward jump added to the history is removed again (marked
 * `isUndone`). Otherwise all recorded times are displayed earlier by the size of the jump, as if the wall
 * clock had always been ahead.
 */
function jumpBack(time: RecordTime, backMs: number, wallMs: number): RecordTime {
  const at = time.gaps.findLastIndex(({ fromRecordedMs, untilRecordedMs, isUndone }) => {
    const restMs = untilRecordedMs - fromRecordedMs - backMs;
    return (
      !isUndone && restMs >= -toleranceMs && (restMs <= toleranceMs || wallOf(time, untilRecordedMs) > wallMs)
    );
  });
  if (at === -1) return { ...time, aheadMs: time.aheadMs + backMs };
  const { fromRecordedMs, untilRecordedMs } = time.gaps[at]!;
  const undoneMs = Math.max(fromRecordedMs, untilRecordedMs - backMs);
  const parts = [
    { ...time.gaps[at]!, untilRecordedMs: undoneMs },
    { fromRecordedMs: undoneMs, untilRecordedMs, isUndone: true },
  ].filter((part) => part.fromRecordedMs < part.untilRecordedMs);
  return {
    ...time,
    aheadMs: time.aheadMs + untilRecordedMs - undoneMs,
    gaps: time.gaps.toSpliced(at, 1, ...parts),
  };
}

/**
 * Marks the time from `sinceRecordedMs` until now as a span in which no uptime was recorded, unless that time
 * is shorter than `toleranceMs`. `sinceRecordedMs` is on the clock of the uptime history.
 */
export function withUnrecordedSpan(time: RecordTime, sinceRecordedMs: number, isAbsence = false): RecordTime {
  if (time.nowRecordedMs - sinceRecordedMs < toleranceMs) return time;
  const keptRecordedMs = keptFromRecordedMs(time);
  const gaps = time.gaps.filter(({ untilRecordedMs }) => untilRecordedMs > keptRecordedMs);
  let fromRecordedMs = sinceRecordedMs;
  for (
    let last = gaps.at(-1);
    last !== undefined && last.untilRecordedMs >= fromRecordedMs;
    last = gaps.at(-1)
  ) {
    if (last.isUndone || (last.isAbsence && !isAbsence)) {
      fromRecordedMs = last.untilRecordedMs;
      break;
    }
    // The clock was set ahead just before the absence.
    if (isAbsence && !last.isAbsence && last.fromRecordedMs < fromRecordedMs - toleranceMs) {
      gaps[gaps.length - 1] = { ...last, untilRecordedMs: fromRecordedMs };
      break;
    }
    fromRecordedMs = Math.min(fromRecordedMs, last.fromRecordedMs);
    gaps.pop();
  }
  gaps.push({
    fromRecordedMs,
    untilRecordedMs: time.nowRecordedMs,
    isUndone: false,
    ...(isAbsence && { isAbsence }),
  });
  if (gaps.length > spansMax) {
    const lengths = gaps.map((each) => each.untilRecordedMs - each.fromRecordedMs);
    gaps.splice(lengths.indexOf(Math.min(...lengths)), 1);
  }
  return { ...time, gaps };
}

/**
 * Returns the start of the retention period on the clock of the uptime history. Data that ended earlier may
 * be deleted. Unrecorded spans do not count toward the retention, so a wall clock that jumps forward causes
 * no data to be deleted.
 */
export function keptFromRecordedMs({ nowRecordedMs, gaps }: RecordTime): number {
  // Keep one extra day, so that the oldest day is complete in every time zone.
  let fromRecordedMs = nowRecordedMs - (availabilityDays + 1) * dayMs;
  for (const each of gaps.toReversed())
    if (each.untilRecordedMs > fromRecordedMs) fromRecordedMs -= each.untilRecordedMs - each.fromRecordedMs;
  return fromRecordedMs;
}

/** Converts a time on the clock of the uptime history to Unix milliseconds. */
export function wallOf({ aheadMs, gaps }: RecordTime, atRecordedMs: number): number {
  return aheadMs === 0 ? atRecordedMs : atRecordedMs - aheadMs + undoneAfter(gaps, atRecordedMs);
}

function undoneAfter(gaps: readonly UnrecordedSpan[], atRecordedMs: number): number {
  let totalMs = 0;
  for (let at = gaps.length - 1; at >= 0 && gaps[at]!.untilRecordedMs > atRecordedMs; at--) {
    const { fromRecordedMs, untilRecordedMs, isUndone } = gaps[at]!;
    if (isUndone) totalMs += untilRecordedMs - Math.max(fromRecordedMs, atRecordedMs);
  }
  return totalMs;
}
