/**
 * Records of the Raft log in a `SegmentLog`. This is a disk format: types may be added, but not changed.
 *
 *   1 entry       u48 index, u48 term, u8 kind, data
 *   2 truncate    u48 index: all entries from here on are removed
 *   3 hard state  encoded value, with `publishedOffset` if the server has published events
 *   4 reset       u48 index, u48 term: a snapshot replaces all entries before this record
 */
import { assert } from '../../../proto/assert.ts';
import { decode, encode } from '../../../proto/encoding/codec.ts';
import type { Entry, EntryKind, HardState } from '../../../proto/raft/raft.ts';
import type { LogRecord } from '../../../proto/runtime/store/record.ts';
import { asBuffer } from '../../../proto/runtime/store/segment-files.ts';

export const recordType = { entry: 1, cut: 2, hardState: 3, reset: 4 } as const;

const kinds: readonly EntryKind[] = ['noop', 'command', 'membership'];
const entryHeaderBytes = 13;

/**
 * The Raft state that is stored at the start of each segment file. Replaying the log begins with it once the
 * earlier segments have been deleted.
 */
export interface SegmentHead {
  readonly hardState: HardState;
  readonly lastIndex: number;
}

/** A record to write, with its entry, so that the entry need not be parsed again. */
export interface RaftRecord extends LogRecord {
  readonly entry?: Entry;
}

const blockBytes = 64 * 1024;
let block = Buffer.alloc(0);
let blockUsed = 0;

/**
 * Allocates memory for a log entry, from blocks that only entries share. Entries stay in memory for a long
 * time, so in the process-wide pool of `Buffer.allocUnsafe`, each of them could keep a whole 8 KiB slab
 * alive.
 */
function allocateEntry(bytes: number): Buffer {
  if (bytes > blockBytes / 8) return Buffer.allocUnsafeSlow(bytes);
  if (blockUsed + bytes > block.length) {
    block = Buffer.allocUnsafeSlow(blockBytes);
    blockUsed = 0;
  }
  blockUsed += bytes;
  return block.subarray(blockUsed - bytes, blockUsed);
}

export function entryRecord(entry: Entry): RaftRecord {
  const body = allocateEntry(entryHeaderBytes + entry.data.length);
  body.writeUIntLE(entry.index, 0, 6);
  body.writeUIntLE(entry.term, 6, 6);
  body[12] = kinds.indexOf(entry.kind);
  body.set(entry.data, entryHeaderBytes);
  // Let the entry refer to the copy in `body`. The original data may be a small part of a large message,
  // which it would keep in memory.
  const { index, term, kind } = entry;
  const data = body.subarray(entryHeaderBytes);
  return { type: recordType.entry, body, entry: { index, term, kind, data } };
}

/** Parses an entry record. The entry's data is a view into the record, not a copy. */
export function parseEntry(record: LogRecord): Entry {
  const body = asBuffer(record.body);
  const kind = kinds[body[12] ?? -1];
  assert(kind !== undefined, 'an entry record has a known entry kind');
  return {
    index: body.readUIntLE(0, 6),
    term: body.readUIntLE(6, 6),
    kind,
    data: body.subarray(entryHeaderBytes),
  };
}

export function truncateRecord(from: number): LogRecord {
  const body = Buffer.allocUnsafe(6);
  body.writeUIntLE(from, 0, 6);
  return { type: recordType.cut, body };
}

export function parseTruncate(record: LogRecord): number {
  return asBuffer(record.body).readUIntLE(0, 6);
}

export function hardStateRecord(hardState: HardState, publishedOffset = 0): LogRecord {
  const value = publishedOffset === 0 ? hardState : { ...hardState, publishedOffset };
  return { type: recordType.hardState, body: encode(value) };
}

export function parseHardState(record: LogRecord): HardState & { readonly publishedOffset?: number } {
  return decode(record.body) as HardState;
}

export function resetRecord({ index, term }: { readonly index: number; readonly term: number }): LogRecord {
  const body = Buffer.allocUnsafe(12);
  body.writeUIntLE(index, 0, 6);
  body.writeUIntLE(term, 6, 6);
  return { type: recordType.reset, body };
}

export function parseReset(record: LogRecord): { index: number; term: number } {
  const body = asBuffer(record.body);
  return { index: body.readUIntLE(0, 6), term: body.readUIntLE(6, 6) };
}

export function encodeHead(head: SegmentHead): Uint8Array {
  return encode(head);
}

/**
 * Parses the state at the start of a segment. Returns undefined for the first segment of a log, which has
 * none.
 */
export function parseHead(head: Uint8Array): SegmentHead | undefined {
  return head.length === 0 ? undefined : (decode(head) as SegmentHead);
}
