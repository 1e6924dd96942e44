/**
 * Defines the order of the records in an agent's journal, the list of changes that the servers have not
 * acknowledged yet.
 */
import type { JournalRecord } from './journal.ts';

/**
 * Returns the revision (sequence number) that the servers must have applied right before this journal record.
 * A `lost` record replaces `count` dropped records, so it covers that many revisions.
 */
export function revisionBefore(record: JournalRecord): number {
  return record.kind === 'lost' ? record.revision - record.count : record.revision - 1;
}
