/**
 * Keeps the batches of a remote agent so small that its link carries each within a few seconds. Pings and other
 * calls then pass between two batches, and a lost connection wastes little.
 */
import { estimateBytes } from '../../../proto/runtime/slices/size.ts';
import type { JournalRecord } from '../../../proto/schema/journal.ts';

/** This takes 2 s at 32 kbit/s. */
const bytesMin = 8 * 1024;
const bytesMax = 1024 * 1024;
const wantedMs = 3_000;

export class BatchSize {
  #bytes = bytesMin;

  /** Returns how many of the records fill the next batch. The last of them may exceed its size. */
  countOf(records: readonly JournalRecord[]): number {
    let count = 0;
    for (let bytes = 0; bytes < this.#bytes && count < records.length; count++)
      bytes += estimateBytes(records[count], this.#bytes);
    return count;
  }

  /** Takes the speed of the link from a batch that the servers have answered. */
  noteSent(records: readonly JournalRecord[], durationMs: number): void {
    const bytes = (estimateBytes(records, bytesMax) * wantedMs) / Math.max(1, durationMs);
    // A throttled link often lets the first kilobytes pass at full speed, so the size grows in steps.
    this.#bytes = Math.max(bytesMin, Math.min(bytesMax, 2 * this.#bytes, bytes));
  }

  /** Call this method after a failure or a pause, because the link may be slower by then. */
  reset(): void {
    this.#bytes = bytesMin;
  }
}
