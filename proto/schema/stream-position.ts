/** Tracks how far a subscriber has read the event log. */
import type { StreamRecord } from './event.ts';

/** After its filter has skipped about this many events in a row, a subscriber is told its position. */
export const skippedMax = 1_000;
/**
 * If a subscriber was sent nothing for this long, it is told its position, so that it knows that it is still
 * connected.
 */
export const keepaliveMs = 15_000;

/** A record of a stream, or a page of several events. */
type Item = StreamRecord | { readonly Offsets: readonly number[] };

/**
 * Returns the offset after which a subscriber would resume once it has read this message of an event stream.
 * `before` is the offset that it had reached earlier, or null if unknown.
 */
export function positionOf<Before extends number | null>(record: Item, before: Before): number | Before {
  if ('Offsets' in record) return record.Offsets.at(-1)!;
  if ('Offset' in record) return record.Offset;
  if ('Position' in record) return Math.max(before ?? 0, record.Position);
  if ('Gap' in record) return isRewind(record) ? record.Gap.To : Math.max(before ?? 0, record.Gap.To);
  return before;
}

/**
 * Whether the record is a gap that sends the subscriber back, because the servers do not have the offset that
 * it has reached.
 */
export function isRewind(record: Item): boolean {
  return 'Gap' in record && record.Gap.To < record.Gap.From;
}
