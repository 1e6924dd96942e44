/** Tracks how far a subscriber has read the event log. */
import type { StreamRecord } from './event.ts';

/**
 * Returns the offset after which a subscriber would resume once it has read this message of an event stream.
 * `before` is the offset that it had reached earlier, or null if unknown.
 */
export function positionOf<Before extends number | null>(
  record: StreamRecord,
  before: Before,
): number | Before {
  if ('Offset' in record) return record.Offset;
  if ('Position' in record) return Math.max(before ?? 0, record.Position);
  if ('Gap' in record) return isRewind(record) ? record.Gap.To : Math.max(before ?? 0, record.Gap.To);
  return before;
}

/**
 * Whether the record is a gap that sends the subscriber back, because the servers do not have the offset that
 * it has reached.
 */
export function isRewind(record: StreamRecord): boolean {
  return 'Gap' in record && record.Gap.To < record.Gap.From;
}
