/**
 * Merges the availability of a snapshot that an operator restores. What this cluster has recorded itself stays, so an older snapshot
 * of it changes nothing. That of another cluster adds the time before this one began, and the time in between is unknown.
 */
import type { RestoreContext } from '../fsm/table.ts';
import { pastOf, pastPeriods } from './past.ts';
import type { Period } from './periods.ts';
import { type RecordChange, recordMinimum, recordNode } from './record.ts';
import { type AvailabilityState, putTrack, subjectKinds, trackOf } from './state.ts';
import { wallPeriods } from './subject.ts';
import { advance, type RecordTime, wallOf } from './time.ts';
import { emptyTrack, statusNow, type Track } from './track.ts';

export function restoreAvailability(
  change: RecordChange,
  saved: AvailabilityState,
  { isSameLog }: RestoreContext,
): void {
  const { state, catalog, timeMs } = change;
  // A restore can raise the time of the cluster, which is no jump of the wall clock.
  const before = state.recordTime;
  const passed = advance(before, timeMs, before === null ? 0 : before.elapsedMs + timeMs - before.wallMs);
  const time = { ...passed, elapsedMs: state.elapsedMs };
  state.recordTime = time;
  const nodes = new Set([...state.countedNodes.keys(), ...catalog.names(), ...state.absentNodes.keys()]);
  for (const node of nodes) recordNode(change, node, timeMs);
  for (const name of state.tracks.service.present.keys()) recordMinimum(change, name);
  if (!isSameLog && saved.recordTime !== null) addEarlier(state, time, saved, saved.recordTime);
}

function addEarlier(
  state: AvailabilityState,
  present: RecordTime,
  saved: AvailabilityState,
  savedTime: RecordTime,
): void {
  const shiftMs = present.ownSinceMs - wallOf(present, present.ownSinceMs);
  const recordedOf = (savedMs: number) => wallOf(savedTime, savedMs) + shiftMs;
  const sinceMs = recordedOf(savedTime.sinceMs);
  const endMs = Math.min(recordedOf(savedTime.nowMs), present.ownSinceMs);
  if (sinceMs >= endMs) return;
  const time = { ...present, sinceMs: Math.min(present.sinceMs, sinceMs) };
  state.recordTime = time;
  for (const kind of subjectKinds) {
    const [tracks, from] = [state.tracks[kind], saved.tracks[kind]];
    if (from.forgottenMs !== 0)
      tracks.forgottenMs = Math.max(tracks.forgottenMs, recordedOf(from.forgottenMs));
    for (const [name, row] of [...from.removed, ...from.present]) {
      const earlier = wallPeriods(row, savedTime).map((period) => ({
        ...period,
        fromMs: period.fromMs + shiftMs,
        untilMs: period.untilMs + shiftMs,
      }));
      const removedMs = statusNow(row) === 'absent' ? recordedOf(row.recent.at(-1)![0]) : time.nowMs;
      const own = trackOf(tracks, name) ?? emptyTrack(removedMs);
      const missed = row.missed && ([recordedOf(row.missed[0]), recordedOf(row.missed[1])] as const);
      const merged = withEarlier(own, earlier, Math.min(endMs, own.recent[0]![0]), time);
      putTrack(tracks, name, { ...merged, missed: merged.missed ?? missed }, time);
    }
  }
}

/** Takes the time before `endMs` from `earlier`. */
function withEarlier(own: Track, earlier: readonly Period[], endMs: number, time: RecordTime): Track {
  const [recentMs] = own.recent[0]!;
  const taken = earlier
    .filter(({ fromMs }) => fromMs < endMs)
    .map((period) => clipped(period, period.fromMs, Math.min(period.untilMs, endMs)));
  const kept = pastPeriods(own.past, recentMs)
    .filter(({ untilMs }) => untilMs > endMs)
    .map((period) => clipped(period, Math.max(period.fromMs, endMs), period.untilMs));
  if (taken.length === 0) return own;
  const status = taken.at(-1)!.status === 'absent' ? 'absent' : 'unknown';
  const between = { fromMs: endMs, untilMs: kept[0]?.fromMs ?? recentMs, status } as const;
  return { ...own, past: pastOf([...taken, between, ...kept], time) };
}

/** Of a part of a `flapping` period, nothing is known. */
function clipped(period: Period, fromMs: number, untilMs: number): Period {
  if (fromMs === period.fromMs && untilMs === period.untilMs) return period;
  return { fromMs, untilMs, status: period.status === 'flapping' ? 'unknown' : period.status };
}
