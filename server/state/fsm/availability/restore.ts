/**
 * Merges the uptime history from a snapshot that an operator restores into the current history. Whatever this
 * cluster has recorded itself is kept, so an older snapshot of the same cluster changes nothing. A snapshot
 * of another cluster adds the history from before this cluster began, and the time between the two histories
 * counts as unknown.
 */
import { forEachSliced } from '../../../../proto/runtime/slices/lists.ts';
import type { Work } from '../../../../proto/runtime/slices/scheduler.ts';
import { forgetCauses } from '../causes/declared.ts';
import type { RestoreContext } from '../table.ts';
import { pastOf, pastPeriods, withPeriods } from './past.ts';
import { joined, type Period } from './periods.ts';
import { type RecordChange, recordMinimum, recordNode, recordRemovals } from './record.ts';
import { type AvailabilityState, putTrack, subjectKinds, trackOf } from './state.ts';
import { wallPeriods } from './subject.ts';
import { advance, type RecordTime, wallOf } from './time.ts';
import { emptyTrack, statusNow, type Track } from './track.ts';

export function* restoreAvailability(
  change: RecordChange,
  saved: AvailabilityState,
  { isSameLog }: RestoreContext,
): Work<void> {
  const { state, catalog, wallMs } = change;
  // A restore can move the cluster time forward. `advance` would see that cluster time and wall clock
  // disagree, and conclude that the wall clock has jumped. So pass it a cluster time that has moved exactly
  // as far as the wall clock.
  const before = state.recordTime;
  const passed = advance(before, wallMs, before === null ? 0 : before.clusterMs + wallMs - before.wallMs);
  const time = { ...passed, clusterMs: state.clusterMs };
  state.recordTime = time;
  const nodes = new Set([...state.countedNodes.keys(), ...catalog.names(), ...state.absentNodes.keys()]);
  forgetCauses(state);
  yield* forEachSliced(nodes, (node) => recordNode(change, node, wallMs));
  recordRemovals(change, [...state.countedRemovals.keys(), ...state.removedInstances.keys()]);
  for (const name of state.tracks.service.present.keys()) recordMinimum(change, name);
  // After the loss of all servers the event log is the same, but the new server has recorded nothing.
  if ((!isSameLog || before === null) && saved.recordTime !== null)
    yield* addEarlier(state, time, saved, saved.recordTime);
}

function* addEarlier(
  state: AvailabilityState,
  present: RecordTime,
  saved: AvailabilityState,
  savedTime: RecordTime,
): Work<void> {
  const shiftMs = present.ownSinceRecordedMs - wallOf(present, present.ownSinceRecordedMs);
  const recordedOf = (savedRecordedMs: number) => wallOf(savedTime, savedRecordedMs) + shiftMs;
  const sinceRecordedMs = recordedOf(savedTime.sinceRecordedMs);
  const endRecordedMs = Math.min(recordedOf(savedTime.nowRecordedMs), present.ownSinceRecordedMs);
  if (sinceRecordedMs >= endRecordedMs) return;
  const time = { ...present, sinceRecordedMs: Math.min(present.sinceRecordedMs, sinceRecordedMs) };
  state.recordTime = time;
  for (const kind of subjectKinds) {
    const [tracks, from] = [state.tracks[kind], saved.tracks[kind]];
    if (from.forgottenRecordedMs !== 0)
      tracks.forgottenRecordedMs = Math.max(tracks.forgottenRecordedMs, recordedOf(from.forgottenRecordedMs));
    for (const [name, row] of [...from.removed, ...from.present]) {
      yield;
      const removedRecordedMs =
        statusNow(row) === 'absent' ? recordedOf(row.recent.at(-1)![0]) : time.nowRecordedMs;
      const own = trackOf(tracks, name) ?? emptyTrack(removedRecordedMs);
      const missed = row.missed && ([recordedOf(row.missed[0]), recordedOf(row.missed[1])] as const);
      const untilMs = Math.min(endRecordedMs, own.recent[0]![0]);
      // If no times have to be shifted, which is the usual case, reuse the snapshot's packed history as it
      // is. Unpacking a year of history for every node would take too long for one command.
      const isPastTaken =
        savedTime.aheadMs === 0 && shiftMs === 0 && own.past === null && row.recent[0]![0] < untilMs;
      const earlier = wallPeriods(isPastTaken ? { ...row, past: null } : row, savedTime).map((period) => ({
        ...period,
        fromMs: period.fromMs + shiftMs,
        untilMs: period.untilMs + shiftMs,
      }));
      const periods = withEarlier(own, earlier, untilMs);
      const past = isPastTaken ? withPeriods(row.past, periods, time) : pastOf(periods, time);
      const { appliedAs, node } = trackOf(tracks, name) ?? row;
      putTrack(
        tracks,
        name,
        {
          past,
          recent: own.recent,
          missed: own.missed ?? missed,
          ...(appliedAs && { appliedAs }),
          ...(node !== undefined && { node }),
        },
        time,
      );
    }
  }
}

/**
 * Returns the older periods of this cluster's uptime history (`own`), with everything before `endRecordedMs`
 * replaced by the snapshot's periods (`earlier`).
 */
function withEarlier(own: Track, earlier: readonly Period[], endRecordedMs: number): Period[] {
  const [recentRecordedMs] = own.recent[0]!;
  const taken = earlier
    .filter(({ fromMs }) => fromMs < endRecordedMs)
    .map((period) => clipped(period, period.fromMs, Math.min(period.untilMs, endRecordedMs)));
  const kept = pastPeriods(own.past, recentRecordedMs)
    .filter(({ untilMs }) => untilMs > endRecordedMs)
    .map((period) => clipped(period, Math.max(period.fromMs, endRecordedMs), period.untilMs));
  if (taken.length === 0) return pastPeriods(own.past, recentRecordedMs);
  const status = taken.at(-1)!.status === 'absent' ? 'absent' : 'unknown';
  const between = { fromMs: endRecordedMs, untilMs: kept[0]?.fromMs ?? recentRecordedMs, status } as const;
  return joined([...taken, between, ...kept]);
}

/**
 * Cuts a period to the given span. A partial `flapping` period becomes `unknown`, because only the totals of
 * the whole period are stored.
 */
function clipped(period: Period, fromMs: number, untilMs: number): Period {
  if (fromMs === period.fromMs && untilMs === period.untilMs) return period;
  return { fromMs, untilMs, status: period.status === 'flapping' ? 'unknown' : period.status };
}
