/**
 * Gaps are ranges of event offsets that were skipped. Restoring a snapshot creates a gap, because it changes
 * the catalog without an event for each row. Recovery from quorum loss creates a gap, because the remaining
 * server does not know which offsets the lost servers had used. Events that the disks of all servers have lost
 * become a gap too. Subscribers that receive a gap must read the catalog again.
 */

/** A range of offsets that includes both ends. */
export interface OffsetRange {
  readonly from: number;
  readonly to: number;
}

export interface Gap {
  /** First skipped offset. `to` is the last skipped offset. */
  readonly from: number;
  readonly to: number;
  /** Why the offsets were skipped, as shown to operators. */
  readonly reason: string;
  /** Leader's time when the offsets were skipped, as RFC 3339. */
  readonly time?: string;
  /** Set if these offsets had events, which no server has any more. The state has lost nothing. */
  readonly isLost?: true;
}

/** Returns the gap for events that no server has any more. `time` is when the servers found that out. */
export function lostGap({ from, to }: OffsetRange, time: string): Gap {
  const reason =
    'no server has these events any more, because a file of the event log was damaged or deleted';
  return { from, to, reason, time, isLost: true };
}

/** Returns the parts of `ranges` that lie in none of `removed`. Both lists and the result are ascending. */
export function without<Range extends OffsetRange>(
  ranges: readonly Range[],
  removed: readonly OffsetRange[],
): Range[] {
  return ranges.flatMap((range) => {
    const parts: Range[] = [];
    let { from } = range;
    for (const other of removed) {
      if (other.to < from || other.from > range.to) continue;
      if (other.from > from) parts.push({ ...range, from, to: other.from - 1 });
      from = other.to + 1;
    }
    return from <= range.to ? [...parts, { ...range, from }] : parts;
  });
}

/** Adds the offsets of `gap` that are in no gap yet. */
export function withGap(gaps: readonly Gap[], gap: Gap): Gap[] {
  return [...gaps, ...without([gap], gaps)].sort((a, b) => a.from - b.from);
}

/** The gap that contains this offset. */
export function gapAt(gaps: readonly Gap[], offset: number): Gap | undefined {
  return gaps.find(({ from, to }) => from <= offset && offset <= to);
}

/**
 * Returns `offset` if it is not in a gap, and otherwise the first offset after the gap. `gaps` must be
 * ascending, and one gap may directly follow another.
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
 * Number of offsets that are skipped together with a Raft entry (`operator skip-entry`). A server that has
 * applied the entry may have used the next offsets.
 */
export const repairGapOffsets = 1_000_000_000_000;

/** No cluster writes more than 10,000 events or Raft entries per second on average. */
const numbersPerMs = 10;
/** The event log stores offsets in 48 bits. A correct clock reaches this limit in the year 2192. */
const byClockMax = 2 ** 46;
const numbersWithoutClock = 1_000_000_000;

/**
 * Returns a number that is higher than every offset or index that lost Raft entries may have used. `last` is
 * the highest number that is still known, and `wallMs` is the time in Unix milliseconds.
 *
 * The result is ten times `wallMs`, for example 17,672,256,000,000 at the start of 2026. Adding a constant to
 * `last` would give the same numbers again when the same backup is restored twice. A constant is used only if
 * the clock is behind `last`.
 */
export function afterLostHistory(last: number, wallMs: number): number {
  const byClock = Math.min(Math.floor(wallMs) * numbersPerMs, byClockMax);
  return byClock > last ? byClock : last + numbersWithoutClock;
}
