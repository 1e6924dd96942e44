/**
 * The file format of the journal, the agent's on-disk queue of changes for the servers, and the in-memory
 * state that is built from the file's records. The same code updates that state when a record is written and
 * when it is read back.
 */

import { assert } from '../../../proto/assert.ts';
import { decode, encode } from '../../../proto/encoding/codec.ts';
import { ExpectedError } from '../../../proto/errors.ts';
import type { LogRecord, StoredRecord } from '../../../proto/runtime/store/record.ts';
import type { JournalRecord } from '../../../proto/schema/journal.ts';
import type { SignedIndex } from '../../../proto/schema/rpc/journal.ts';

/** Type codes of the records. They are stored on disk, so never change them. */
const recordType = { entry: 1, acknowledged: 2, lost: 3, begin: 4 } as const;

export type DroppedRecords = Extract<JournalRecord, { kind: 'lost' }>;

/**
 * The journal's state at the beginning of a segment file. It allows reading the journal after earlier
 * segments were deleted.
 */
export interface JournalHeader {
  readonly id: string;
  /** Revision (sequence number) of the newest journal record. */
  readonly last: number;
  /** Highest revision that the servers have acknowledged. */
  readonly acknowledged: number;
  /** The leader's index at the last acknowledgement; see `Journal.seenIndex`. */
  readonly seenIndex?: SignedIndex | null;
  readonly lost: DroppedRecords | null;
}

export interface PendingRecord {
  readonly record: JournalRecord;
  /** Position in the log file. */
  readonly position: number;
  readonly bytes: number;
}

export function encodeEntry(record: JournalRecord): LogRecord {
  return { type: recordType.entry, body: encode(record) };
}

export function encodeAck(revision: number, seenIndex: SignedIndex | null): LogRecord {
  return { type: recordType.acknowledged, body: encode([revision, seenIndex]) };
}

export function encodeDropped(lost: DroppedRecords): LogRecord {
  return { type: recordType.lost, body: encode(lost) };
}

/** Encodes the record that begins a new journal. All earlier records in the file become obsolete. */
export function encodeHeader(id: string): LogRecord {
  return { type: recordType.begin, body: encode(id) };
}

const unbegun: JournalHeader = { id: '', last: 0, acknowledged: 0, lost: null };

export class JournalState {
  #head = unbegun;
  #headSeen = false;
  #waiting: PendingRecord[] = [];
  #bytes = 0;

  get head(): JournalHeader {
    return this.#head;
  }

  /** Records that are neither acknowledged nor dropped, oldest first. */
  get waiting(): readonly PendingRecord[] {
    return this.#waiting;
  }

  /** Total encoded size of the waiting records, in bytes. */
  get bytes(): number {
    return this.#bytes;
  }

  encodeHead(): () => Uint8Array {
    const head = this.#head;
    return () => encode(head);
  }

  /**
   * Reads the header of a segment file. Only the first segment's header is used, because replaying the
   * records yields the state at the start of each later segment.
   */
  readHeader(bytes: Uint8Array): void {
    if (!this.#headSeen && bytes.length > 0) this.#head = decode(bytes) as JournalHeader;
    this.#headSeen = true;
  }

  /**
   * Applies one record of the file to the state. Returns the journal record in it, or null for bookkeeping
   * records such as acknowledgements.
   */
  apply({ type, body, position }: StoredRecord): JournalRecord | null {
    switch (type) {
      case recordType.entry: {
        const record = decode(body) as JournalRecord;
        assert(record.revision === this.#head.last + 1, 'journal records are dense');
        this.#head = { ...this.#head, last: record.revision };
        this.#waiting.push({ record, position, bytes: body.length });
        this.#bytes += body.length;
        return record;
      }
      case recordType.acknowledged:
        this.#acknowledge(...(decode(body) as [number, SignedIndex | null]));
        return null;
      case recordType.lost: {
        const lost = decode(body) as DroppedRecords;
        this.#head = { ...this.#head, lost };
        this.#dropThrough(lost.revision);
        return null;
      }
      case recordType.begin:
        this.#head = { ...unbegun, id: decode(body) as string };
        this.#waiting = [];
        this.#bytes = 0;
        return null;
      default: {
        const text = `the journal was written by a newer version (record type ${type}): start that version again`;
        throw new ExpectedError('VERSION_TOO_OLD', text);
      }
    }
  }

  #acknowledge(revision: number, seenIndex: SignedIndex | null): void {
    const { lost } = this.#head;
    const acknowledged = Math.max(this.#head.acknowledged, revision);
    const last = Math.max(this.#head.last, revision);
    this.#head = {
      ...this.#head,
      last,
      acknowledged,
      seenIndex,
      lost: lost && lost.revision > revision ? lost : null,
    };
    this.#dropThrough(revision);
  }

  #dropThrough(revision: number): void {
    let count = 0;
    while ((this.#waiting[count]?.record.revision ?? Number.POSITIVE_INFINITY) <= revision) {
      this.#bytes -= this.#waiting[count]!.bytes;
      count++;
    }
    this.#waiting.splice(0, count);
  }
}
