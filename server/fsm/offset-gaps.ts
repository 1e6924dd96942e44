/**
 * Gaps: offsets without an event. Restoring a snapshot changes the catalog without an event for each row, and a server that was
 * recovered after quorum loss does not know which offsets the lost servers had used. Both skip offsets. Subscribers receive the
 * gap and read the catalog again.
 */

export interface Gap {
  /** Both included. */
  readonly from: number;
  readonly to: number;
  /** Shown to operators. */
  readonly reason: string;
  /** Leader's time when the offsets were skipped, as RFC 3339. */
  readonly time?: string;
}

/** The gap that contains this offset. */
export function gapAt(gaps: readonly Gap[], offset: number): Gap | undefined {
  return gaps.find(({ from, to }) => from <= offset && offset <= to);
}

/** The offset itself, or the first one after the gap that contains it. Gaps are ascending and can follow each other directly. */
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

/** The offset that is `count` events after `first`. */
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
 * Size of the gap after a repair of the servers, which keeps the offsets that a lost server may have used from being used again.
 * A cluster with 10,000 events per second would need three years for them.
 */
export const repairGapOffsets = 1_000_000_000_000;
