/**
 * Decides where a batch of journal records may end. A service without checks counts as passing, so the
 * catalog must get a service and its checks in one command. Agents and servers both shorten batches.
 */
import type { JournalRecord } from './journal.ts';

/** A check that is registered at most this long after its service belongs to the same registration. */
const registrationMs = 5_000;

/**
 * Returns the records before which a batch should not end: all that follow a service, up to the last of its
 * checks.
 */
export function insideRegistrations(records: readonly JournalRecord[]): Set<JournalRecord> {
  const inside = new Set<JournalRecord>();
  const services = new Map<string, { lastAt: number; readonly wallMs: number }>();
  for (const [at, record] of records.entries()) {
    const wallMs = record.observedAtWallMs;
    if (record.kind === 'service.put') services.set(record.service.id, { lastAt: at, wallMs });
    const service = record.kind === 'check.put' ? services.get(record.check.serviceId) : undefined;
    if (service === undefined || wallMs - service.wallMs > registrationMs) continue;
    while (service.lastAt < at) inside.add(records[++service.lastAt]!);
  }
  return inside;
}

/**
 * Returns the length of a batch that divides no registration: the largest up to `wanted`, or else the
 * smallest up to `lengthMax`. If registrations overlap so that there is none, the batch ends before a
 * service, which keeps at least the checks that directly follow each service with it. Returns undefined if
 * that is impossible too.
 */
export function batchLength(
  records: readonly JournalRecord[],
  wanted: number,
  lengthMax: number,
): number | undefined {
  if (records.length <= wanted) return records.length;
  const inside = insideRegistrations(records);
  const lengths = records.slice(0, lengthMax).map((_, at) => at + 1);
  const whole = lengths.filter((length) => length === records.length || !inside.has(records[length]!));
  const usable =
    whole.length > 0 ? whole : lengths.filter((length) => records[length]!.kind === 'service.put');
  return usable.findLast((length) => length <= wanted) ?? usable[0];
}
