/** Tracks how far a subscriber has read the event log. */
import type { StreamRecord } from './event.ts';

/**
 * Returns the offset after which a subscriber would resume once it has read this message of an event stream. `before`
 * is the offset that it had reached earlier, or null if unknown.
 */
export function positionOf<Before extends number | null>(
  record: StreamRecord,
  before: Before,
): number | Before {
  if ('Offset' in record) return record.Offset;
  if ('Position' in record) return Math.max(before ?? 0, record.Position);
  if ('Gap' in record) return Math.max(before ?? 0, record.Gap.To);
  return before;
}
