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
const gap = z.object({ fromMs: z.int(), untilMs: z.int(), isUndone: z.boolean() }).readonly();
export type Gap = z.infer<typeof gap>;

export const recordTime = z
  .object({
    /** Recorded time of the newest command, and its two other times. */
    nowMs: z.int(),
    wallMs: z.int(),
    elapsedMs: z.number(),
    /** How far the wall clock was set back in total. */
    aheadMs: z.int(),
    /** Start of the record, and of the part that this cluster has recorded itself. They differ after a restore. */
    sinceMs: z.int(),
    ownSinceMs: z.int(),
    /** Oldest first, without overlaps. */
    gaps: z.array(gap).readonly(),
  })
  .readonly();
export type RecordTime = z.infer<typeof recordTime>;

/** The time at a later moment. `time` is null before the first command. */
export function advance(time: RecordTime | null, exactWallMs: number, elapsedMs: number): RecordTime {
  const wallMs = Math.floor(exactWallMs);
  if (time === null)
    return { nowMs: wallMs, wallMs, elapsedMs, aheadMs: 0, sinceMs: wallMs, ownSinceMs: wallMs, gaps: [] };
  if (wallMs === time.wallMs && elapsedMs === time.elapsedMs) return time;
  const jumpMs = Math.round(wallMs - time.wallMs - (elapsedMs - time.elapsedMs));
  let jumped = time;
  if (jumpMs > toleranceMs) jumped = jumpForward(time, jumpMs, wallMs);
  else if (jumpMs < -toleranceMs) jumped = jumpBack(time, -jumpMs, wallMs);
  const { aheadMs, sinceMs, ownSinceMs, gaps } = jumped;
  const nowMs = Math.max(time.nowMs, wallMs + aheadMs);
  return { nowMs, wallMs, elapsedMs, aheadMs, sinceMs, ownSinceMs, gaps };
}

/** No server ran, or the clock was set. If it had been set back before, this corrects it. */
function jumpForward(time: RecordTime, jumpMs: number, wallMs: number): RecordTime {
  const setBackMs = time.aheadMs - undoneAfter(time.gaps, Number.NEGATIVE_INFINITY);
  const correctedMs = jumpMs >= setBackMs - toleranceMs ? setBackMs : 0;
  const aheadMs = time.aheadMs - correctedMs;
  const nowMs = Math.max(time.nowMs, wallMs + aheadMs);
  return withGap({ ...time, aheadMs, nowMs }, Math.max(time.nowMs, nowMs - (jumpMs - correctedMs)));
}

/** Undoes the forward jump that this one corrects. Without one, the clock was always ahead or is wrong now: the whole record moves with it. */
function jumpBack(time: RecordTime, backMs: number, wallMs: number): RecordTime {
  const at = time.gaps.findLastIndex(({ fromMs, untilMs, isUndone }) => {
    const restMs = untilMs - fromMs - backMs;
    return !isUndone && restMs >= -toleranceMs && (restMs <= toleranceMs || wallOf(time, untilMs) > wallMs);
  });
  if (at === -1) return { ...time, aheadMs: time.aheadMs + backMs };
  const { fromMs, untilMs } = time.gaps[at]!;
  const undoneMs = Math.max(fromMs, untilMs - backMs);
  const parts = [
    { fromMs, untilMs: undoneMs, isUndone: false },
    { fromMs: undoneMs, untilMs, isUndone: true },
  ].filter((part) => part.fromMs < part.untilMs);
  return { ...time, aheadMs: time.aheadMs + untilMs - undoneMs, gaps: time.gaps.toSpliced(at, 1, ...parts) };
}

/** Adds a gap from this recorded time until now, unless it is very short. */
export function withGap(time: RecordTime, sinceMs: number): RecordTime {
  if (time.nowMs - sinceMs < toleranceMs) return time;
  const keptMs = keptFromMs(time);
  const gaps = time.gaps.filter(({ untilMs }) => untilMs > keptMs);
  let fromMs = sinceMs;
  for (let last = gaps.at(-1); last !== undefined && last.untilMs >= fromMs; last = gaps.at(-1)) {
    if (last.isUndone) {
      fromMs = last.untilMs;
      break;
    }
    fromMs = Math.min(fromMs, last.fromMs);
    gaps.pop();
  }
  gaps.push({ fromMs, untilMs: time.nowMs, isUndone: false });
  if (gaps.length > gapsMax) {
    const lengths = gaps.map((each) => each.untilMs - each.fromMs);
    gaps.splice(lengths.indexOf(Math.min(...lengths)), 1);
  }
  return { ...time, gaps };
}

/** What has ended before this recorded time may be deleted. Gaps do not count, so a clock that jumps forward deletes nothing. */
export function keptFromMs({ nowMs, gaps }: RecordTime): number {
  // The first day must be whole in every time zone.
  let fromMs = nowMs - (availabilityDays + 1) * dayMs;
  for (const each of gaps.toReversed()) if (each.untilMs > fromMs) fromMs -= each.untilMs - each.fromMs;
  return fromMs;
}

/** Converts a recorded time to Unix milliseconds. */
export function wallOf({ aheadMs, gaps }: RecordTime, atMs: number): number {
  return aheadMs === 0 ? atMs : atMs - aheadMs + undoneAfter(gaps, atMs);
}

function undoneAfter(gaps: readonly Gap[], atMs: number): number {
  let totalMs = 0;
  for (let at = gaps.length - 1; at >= 0 && gaps[at]!.untilMs > atMs; at--) {
    const { fromMs, untilMs, isUndone } = gaps[at]!;
    if (isUndone) totalMs += untilMs - Math.max(fromMs, atMs);
  }
  return totalMs;
}
