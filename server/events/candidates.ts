/** Finds in the index the offsets of the events that a search has to read, in the order of its answer. */
import type { EventSearch } from '../../proto/rpc/rpc.ts';
import type { Work } from '../../proto/runtime/slices/scheduler.ts';
import type { EventGroup, IndexColumns, IndexedEvent } from './index-columns.ts';

/** The index has no outputs, so a search with an expression or words reads up to this many events. */
const examinedMax = 10_000;
const eventsPerStep = 1_024;

/**
 * `last` is the newest offset to look at. The index does not know what an alert stands for, so all alerts that stand
 * for something are included.
 */
export function* findCandidates(
  columns: IndexColumns,
  search: EventSearch,
  last: number,
  isMatch: (event: IndexedEvent) => boolean,
  matchesMax: number,
): Work<{ offsets: number[]; isComplete: boolean }> {
  const { filter, after, timeline } = search;
  const wantsAlerts = filter.kinds.length === 0 || filter.kinds.some((kind) => kind.startsWith('alert.'));
  const hasLarger = wantsAlerts && columns.lastLargerOffset > Math.max(after, columns.first - 1);
  const ofNode = filter.nodes.length === 1 && !hasLarger ? columns.ofNode(filter.nodes[0]!) : null;
  const isWanted = (event: IndexedEvent) =>
    event.Offset <= last && ((wantsAlerts && event.isLarger) || isMatch(event));
  const offsets: number[] = [];
  let [count, matched] = [0, 0];
  const neededMax = Math.min(hasLarger ? Infinity : matchesMax, examinedMax + 1);
  const events = timeline
    ? byTime(columns, search, ofNode, isWanted, neededMax)
    : byOffset(columns, search, ofNode, isWanted);
  for (const event of events) {
    if (++count % eventsPerStep === 0) yield;
    if (event === null) continue;
    if (!event.isLarger || isMatch(event)) matched += 1;
    if (offsets.push(event.Offset) > examinedMax || matched === matchesMax)
      return { offsets, isComplete: false };
  }
  return { offsets, isComplete: true };
}

/** Yields null for each event that it looks at in vain, so that the caller can pause. */
function* byOffset(
  columns: IndexColumns,
  { after, before, sinceWallMs }: EventSearch,
  ofNode: Iterable<IndexedEvent> | null,
  isWanted: (event: IndexedEvent) => boolean,
): Generator<IndexedEvent | null> {
  for (const event of ofNode ?? columns.upTo(before ?? Infinity)) {
    if (event.Offset <= after) return;
    const mayBeRecent = sinceWallMs === undefined || columns.mayBeWrittenSince(event.Offset, sinceWallMs);
    yield event.Offset < (before ?? Infinity) && mayBeRecent && isWanted(event) ? event : null;
  }
}

/**
 * A late event belongs far from its offset, so an event waits until no further block can have one that precedes it.
 * Only the first `neededMax` events are sure to be yielded.
 */
function* byTime(
  columns: IndexColumns,
  { after, before, timeline, sinceWallMs = -Infinity, untilWallMs = Infinity }: EventSearch,
  ofNode: Iterable<IndexedEvent> | null,
  isWanted: (event: IndexedEvent) => boolean,
  neededMax: number,
): Generator<IndexedEvent | null> {
  const sign = timeline === 'oldest' ? 1 : -1;
  type Place = Pick<IndexedEvent, 'atWallMs' | 'Offset'>;
  const compare = (a: Place, b: Place) => sign * (a.atWallMs - b.atWallMs || a.Offset - b.Offset);
  // An event that the index no longer has is older than all others.
  const start = {
    Offset: before ?? 0,
    atWallMs: before === null ? -sign * Infinity : (columns.timeOf(before) ?? -Infinity),
  };
  const ends = ({ fromWallMs, toWallMs }: EventGroup) =>
    sign === 1 ? ([fromWallMs, toWallMs] as const) : ([-toWallMs, -fromWallMs] as const);
  const groups: EventGroup[] = (
    ofNode
      ? [{ fromWallMs: -Infinity, toWallMs: Infinity, between: () => ofNode }]
      : columns.blocksAfter(after)
  )
    .filter(
      (each) =>
        each.toWallMs >= sinceWallMs &&
        each.fromWallMs < untilWallMs &&
        ends(each)[1] >= sign * start.atWallMs,
    )
    .sort((a, b) => ends(a)[0] - ends(b)[0]);
  let waiting: IndexedEvent[] = [];
  /** The time beyond which no event is needed any more. */
  let endWallMs = sign * Infinity;
  for (const [at, group] of groups.entries()) {
    const [fromWallMs, toWallMs] = sign === 1 ? [start.atWallMs, endWallMs] : [endWallMs, start.atWallMs];
    for (const event of group.between(fromWallMs, toWallMs)) {
      if (event.Offset <= after) break;
      const isInPeriod = event.atWallMs >= sinceWallMs && event.atWallMs < untilWallMs;
      if (isInPeriod && compare(event, start) > 0 && isWanted(event)) waiting.push(event);
      yield null;
    }
    const nextMs = at + 1 < groups.length ? ends(groups[at + 1]!)[0] : Infinity;
    waiting.sort((a, b) => compare(b, a));
    if (waiting.length >= neededMax) {
      waiting = waiting.slice(-neededMax);
      endWallMs = waiting[0]!.atWallMs;
    }
    while (waiting.length > 0 && sign * waiting.at(-1)!.atWallMs < nextMs) yield waiting.pop()!;
  }
}
