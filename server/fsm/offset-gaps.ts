/**
 * Gaps are ranges of event offsets that were skipped. Restoring a snapshot creates a gap, because it changes the
 * catalog without an event for each row. Recovery from quorum loss creates a gap, because the remaining server does not
 * know which offsets the lost servers had used. Subscribers that receive a gap must read the catalog again.
 */

export interface Gap {
  /** First skipped offset. `to` is the last skipped offset. */
  readonly from: number;
  readonly to: number;
  /** Why the offsets were skipped, as shown to operators. */
  readonly reason: string;
  /** Leader's time when the offsets were skipped, as RFC 3339. */
  readonly time?: string;
}

/** The gap that contains this offset. */
export function gapAt(gaps: readonly Gap[], offset: number): Gap | undefined {
  return gaps.find(({ from, to }) => from <= offset && offset <= to);
}

/**
 * Returns `offset` if it is not in a gap, and otherwise the first offset after the gap. `gaps` must be ascending, and
 * one gap may directly follow another.
 */
export function nextOffsetAfterGap(gaps: readonly Gap[], offset: number): number {
  return gaps.reduce((next, { from, to }) => (from <= next && next <= to ? to + 1 : next), offset);
}

/** Number of events from `first` to `last`, without the offsets in gaps. */
export function countEvents(gaps: readonly Gap[], first: number, last: number): number {
  const missing = gaps.reduce(
    (sum, { from, to }) => sum + Math.max(0, Math.min(to, last) - Math.max(from, first) + 1),
    0,
  );
  return Math.max(0, last - first + 1 - missing);
}

/** Returns the offset that is `count` events after `first`, not counting the offsets in gaps. */
export function addOffsets(gaps: readonly Gap[], first: number, count: number): number {
  let offset = nextOffsetAfterGap(gaps, first);
  let left = count;
  for (const { from, to } of gaps) {
    if (from <= offset) continue;
    if (offset + left < from) break;
    left -= from - offset;
    offset = to + 1;
  }
  return offset + left;
}

/**
 * Number of offsets that are skipped after an operator repairs the servers, so that no offset that a lost server may
 * have used is used again. A cluster with 10,000 events per second would need three years to use this many.
 */
export const repairGapOffsets = 1_000_000_000_000;
