/** The types of records in an event stream: events, gaps and positions. */
import type { HealthEvent, ProblemEvent } from './event-types.ts';

/** The offsets from `From` to `To` are missing. The stream continues after `To`, even if that is lower. */
export type Gap = { From: number; To: number; Reason: string };
/**
 * Stands for events that are no longer stored or were never written. After a gap, read the current state from
 * `/v1/events/snapshot`.
 */
export type GapRecord = { Gap: Gap };
/** A record that says that every event up to this offset was either sent or did not match the filter. */
export type PositionRecord = { Position: number; Takeover?: true };
export type LogRecord = HealthEvent | GapRecord | PositionRecord;

/** Returns the offset after which the stream continues. */
export function offsetOf(record: LogRecord): number {
  return 'Position' in record ? record.Position : 'Offset' in record ? record.Offset : record.Gap.To;
}

export function isProblemEvent(record: LogRecord): record is ProblemEvent {
  return 'Kind' in record && /^(alert|problem)\./.test(record.Kind);
}

/** Builds the gap record that tells the consumer about a new event log, whose offsets start at 1 again. */
export function logChangedGap(log: string): GapRecord {
  const Reason = `the servers have a new event log instead of ${log}; its events follow from the oldest one`;
  return { Gap: { From: 0, To: 0, Reason } };
}

/** Parses a line of a response. Throws if it is an error record, which is the last record of a stream. */
export function parseRecord<Item extends object>(line: string): Item {
  let record: Item | { readonly Error: { readonly Code: string; readonly Message: string } };
  try {
    record = JSON.parse(line);
  } catch {
    throw new Error(`the response is not JSON ("${line.slice(0, 60)}"): is this an agent?`);
  }
  if ('Error' in record) throw new Error(record.Error.Message);
  return record;
}

/**
 * The same rule as in `proto/schema/stream-position.ts`, because this library is published without the code
 * of that folder.
 */
export function isRewind(record: LogRecord): boolean {
  return 'Gap' in record && record.Gap.To < record.Gap.From;
}
