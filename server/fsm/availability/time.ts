/**
 * The time in which availability is recorded. It follows the leader's wall clock, but never goes back, so a wrong clock changes no
 * recorded period. Jumps of the wall clock are found by comparing it with the time of the cluster, and only change how recorded times are shown.
 */
import { z } from 'zod';
import { availabilityDays } from '../../../proto/schema/constants.ts';

export const dayMs = 86_400_000;
/** The clocks of two leaders differ a little, and an ordinary election takes less. */
const toleranceMs = 5_000;
/** With more, the shortest is forgotten. */
const gapsMax = 1_000;

/** A time that no leader has seen. `isUndone`: the wall clock jumped over it and was set back, so this time did not exist. */
const gap = z.object({ fromRecordedMs: z.int(), untilRecordedMs: z.int(), isUndone: z.boolean() }).readonly();
export type Gap = z.infer<typeof gap>;

export const recordTime = z
  .object({
    /** Recorded time of the newest command, and its two other times. */
    nowRecordedMs: z.int(),
    wallMs: z.int(),
    clusterMs: z.number(),
    /** How far the wall clock was set back in total. */
    aheadMs: z.int(),
    /** Start of the record, and of the part that this cluster has recorded itself. They differ after a restore. */
    sinceRecordedMs: z.int(),
    ownSinceRecordedMs: z.int(),
    /** Oldest first, without overlaps. */
    gaps: z.array(gap).readonly(),
  })
  .readonly();
export type RecordTime = z.infer<typeof recordTime>;

/** The time at a later moment. `time` is null before the first command. */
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

/** No server ran, or the clock was set. If it had been set back before, this corrects it. */
function jumpForward(time: RecordTime, jumpMs: number, wallMs: number): RecordTime {
  const setBackMs = time.aheadMs - undoneAfter(time.gaps, Number.NEGATIVE_INFINITY);
  const correctedMs = jumpMs >= setBackMs - toleranceMs ? setBackMs : 0;
  const aheadMs = time.aheadMs - correctedMs;
  const nowRecordedMs = Math.max(time.nowRecordedMs, wallMs + aheadMs);
  return withGap(
    { ...time, aheadMs, nowRecordedMs },
    Math.max(time.nowRecordedMs, nowRecordedMs - (jumpMs - correctedMs)),
  );
}

/** Undoes the forward jump that this one corrects. Without one, the clock was always ahead or is wrong now: the whole record moves with it. */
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
    { fromRecordedMs, untilRecordedMs: undoneMs, isUndone: false },
    { fromRecordedMs: undoneMs, untilRecordedMs, isUndone: true },
  ].filter((part) => part.fromRecordedMs < part.untilRecordedMs);
  return {
    ...time,
    aheadMs: time.aheadMs + untilRecordedMs - undoneMs,
    gaps: time.gaps.toSpliced(at, 1, ...parts),
  };
}

/** Adds a gap from this recorded time until now, unless it is very short. */
export function withGap(time: RecordTime, sinceRecordedMs: number): RecordTime {
  if (time.nowRecordedMs - sinceRecordedMs < toleranceMs) return time;
  const keptRecordedMs = keptFromRecordedMs(time);
  const gaps = time.gaps.filter(({ untilRecordedMs }) => untilRecordedMs > keptRecordedMs);
  let fromRecordedMs = sinceRecordedMs;
  for (
    let last = gaps.at(-1);
    last !== undefined && last.untilRecordedMs >= fromRecordedMs;
    last = gaps.at(-1)
  ) {
    if (last.isUndone) {
      fromRecordedMs = last.untilRecordedMs;
      break;
    }
    fromRecordedMs = Math.min(fromRecordedMs, last.fromRecordedMs);
    gaps.pop();
  }
  gaps.push({ fromRecordedMs, untilRecordedMs: time.nowRecordedMs, isUndone: false });
  if (gaps.length > gapsMax) {
    const lengths = gaps.map((each) => each.untilRecordedMs - each.fromRecordedMs);
    gaps.splice(lengths.indexOf(Math.min(...lengths)), 1);
  }
  return { ...time, gaps };
}

/** What has ended before this recorded time may be deleted. Gaps do not count, so a clock that jumps forward deletes nothing. */
export function keptFromRecordedMs({ nowRecordedMs, gaps }: RecordTime): number {
  // The first day must be whole in every time zone.
  let fromRecordedMs = nowRecordedMs - (availabilityDays + 1) * dayMs;
  for (const each of gaps.toReversed())
    if (each.untilRecordedMs > fromRecordedMs) fromRecordedMs -= each.untilRecordedMs - each.fromRecordedMs;
  return fromRecordedMs;
}

/** Converts a recorded time to Unix milliseconds. */
export function wallOf({ aheadMs, gaps }: RecordTime, atRecordedMs: number): number {
  return aheadMs === 0 ? atRecordedMs : atRecordedMs - aheadMs + undoneAfter(gaps, atRecordedMs);
}

function undoneAfter(gaps: readonly Gap[], atRecordedMs: number): number {
  let totalMs = 0;
  for (let at = gaps.length - 1; at >= 0 && gaps[at]!.untilRecordedMs > atRecordedMs; at--) {
    const { fromRecordedMs, untilRecordedMs, isUndone } = gaps[at]!;
    if (isUndone) totalMs += untilRecordedMs - Math.max(fromRecordedMs, atRecordedMs);
  }
  return totalMs;
}
