/** The note that the previous release reads in the record of each receiver. */
import type { ReceiverRecord } from './records.ts';

/** Returns the note for the record of a receiver. A limited one without a note gets none. */
export function noteOfDefaults(saved: ReceiverRecord | undefined, getsDefaults: boolean) {
  return getsDefaults || !saved || 'getsDefaults' in saved ? { getsDefaults } : {};
}
