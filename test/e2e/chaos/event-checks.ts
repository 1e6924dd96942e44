/** Compares the events of subscribers with the event log. */
import { isDeepStrictEqual } from 'node:util';
import { type HealthEvent, healthEvent } from '../../../proto/schema/event.ts';

/** Returns '' if both have the same events in the same order. */
export function findFirstDifference(received: readonly HealthEvent[], log: readonly HealthEvent[]): string {
  const at = log.findIndex((event, index) => !isDeepStrictEqual(event, received[index]));
  if (at === -1)
    return received.length === log.length ? '' : `${received.length - log.length} more than there are`;
  return `instead of ${log[at]!.Offset} came ${received[at]?.Offset ?? 'nothing'} (${received.length} of ${log.length})`;
}

/**
 * Checks the schema, that offsets are consecutive and times increase, and that each status follows from the
 * one before.
 */
export function findInvalidEvents(log: readonly HealthEvent[]): string[] {
  const faults: string[] = [];
  const statuses = new Map<string, string>();
  for (const [index, event] of log.entries()) {
    const { Offset, Time, Kind, Node, Check, From, To, Life } = event;
    const { error } = healthEvent.safeParse(event);
    if (error !== undefined) faults.push(`event ${Offset}: ${error.message}`);
    if (Offset !== index + 1) faults.push(`offset ${Offset} in place ${index + 1}`);
    if (Time < (log[index - 1]?.Time ?? ''))
      faults.push(`event ${Offset} has an earlier time than the one before`);
    if (!Kind.startsWith('check.') && !(Kind.startsWith('node.') && From !== To)) continue;
    const key = `${Node}/${Check}`;
    const before = statuses.get(key) ?? '';
    if (From !== before)
      faults.push(`event ${Offset}, ${Kind} of ${key}, life ${Life}: from ${From}, not ${before}`);
    statuses.set(key, To);
  }
  return faults;
}

/** Offsets that a subscriber with a cursor did not receive. Duplicates are allowed. */
export function findMissedEvents(
  received: readonly HealthEvent[],
  log: readonly HealthEvent[],
  first: number,
): number[] {
  const offsets = new Set(received.map(({ Offset }) => Offset));
  return log.map(({ Offset }) => Offset).filter((offset) => offset >= first && !offsets.has(offset));
}
