/**
 * Format of a record in a log file (integers are little endian):
 *
 *      0  u32  CRC-32 of everything after it
 *      4  u32  checksum of the previous record: a leftover record of an older write does not match
 *      8  u32  size of the body
 *     12  u48  position: 1, 2, 3 … in the log
 *     18  u32  ahead: position minus the last position that was durable when this record was written
 *     22  u8   type, 1 to 126; 127 is the marker at the start of a file. 0x80 is set on the last record of a group
 *     23  body
 *
 * `ahead` distinguishes damage from an incomplete write. For example, if a readable record says that
 * everything up to position 40 was durable, an unreadable record 38 must be damage. A group consists of the
 * records of one `append` call, and is valid only as a whole.
 *
 * CRC-32 is used because the implementation built into Node.js is faster than CRC-32C written in JavaScript.
 */
import { crc32 } from 'node:zlib';
import { assert } from '../../assert.ts';

export interface LogRecord {
  /** Type of the record, from 1 to 126. The owner of the log defines what the types mean. */
  readonly type: number;
  readonly body: Uint8Array;
}

export interface StoredRecord extends LogRecord {
  readonly position: number;
}

export const recordHeaderBytes = 23;
export const markerType = 127;
const groupEnd = 0x80;

/** A record as it was read from a log file, with the header fields that `scan.ts` checks. */
export interface ParsedRecord extends StoredRecord, RecordPlace {
  readonly checksum: number;
  /** Byte offset at which the next record starts. */
  readonly next: number;
}

export interface RecordPlace {
  readonly position: number;
  readonly previous: number;
  /** Position of the last record of the log that was already durable when this record was written. */
  readonly durable: number;
  readonly endsGroup: boolean;
}

/** Writes the record at `at` and returns its checksum. */
export function writeRecord(target: Buffer, at: number, record: LogRecord, place: RecordPlace): number {
  const ahead = place.position - place.durable;
  assert(ahead > 0 && record.type > 0 && record.type <= markerType, 'the record is new and has a valid type');
  target.writeUInt32LE(place.previous, at + 4);
  target.writeUInt32LE(record.body.length, at + 8);
  target.writeUIntLE(place.position, at + 12, 6);
  target.writeUInt32LE(ahead, at + 18);
  target[at + 22] = record.type | (place.endsGroup ? groupEnd : 0);
  target.set(record.body, at + recordHeaderBytes);
  const checksum = crc32(target.subarray(at + 4, at + recordHeaderBytes + record.body.length));
  target.writeUInt32LE(checksum, at);
  return checksum;
}

/**
 * The record at `at`, or undefined when none is readable before `end`. The body shares memory with `bytes`.
 */
export function parseRecord(bytes: Buffer, at: number, end: number): ParsedRecord | undefined {
  const next = recordEnd(bytes, at, end);
  if (next === undefined || next > end) return undefined;
  const checksum = bytes.readUInt32LE(at);
  if (crc32(bytes.subarray(at + 4, next)) !== checksum) return undefined;
  const position = bytes.readUIntLE(at + 12, 6);
  const type = bytes[at + 22]!;
  return {
    checksum,
    previous: bytes.readUInt32LE(at + 4),
    position,
    durable: position - bytes.readUInt32LE(at + 18),
    type: type & ~groupEnd,
    endsGroup: (type & groupEnd) !== 0,
    body: bytes.subarray(at + recordHeaderBytes, next),
    next,
  };
}

/**
 * Returns the offset at which the record at `at` ends according to its header, which may be beyond `end`.
 * Returns undefined if there is no complete header.
 */
export function recordEnd(bytes: Buffer, at: number, end: number): number | undefined {
  if (at + recordHeaderBytes > end || (bytes[at + 22]! & ~groupEnd) === 0) return undefined;
  return at + recordHeaderBytes + bytes.readUInt32LE(at + 8);
}

/**
 * Searches for readable records after an unreadable record at byte `at`. Each record stores how much of the
 * log was durable when it was written. Returns the highest such position, or 0 if no record is found. Every
 * byte offset is tried, because the size of the unreadable record is unknown.
 */
export function findDurableBehind(
  bytes: Buffer,
  at: number,
  position: number,
  found: (record: ParsedRecord) => void,
): number {
  let end = bytes.length;
  while (end > at && bytes[end - 1] === 0) end--;
  // Search a little beyond the last non-zero byte, because the last record may itself end with zeros.
  const last = Math.min(bytes.length, end + recordHeaderBytes);
  let proven = 0;
  for (let from = at; from + recordHeaderBytes <= last; from++) {
    if ((bytes[from + 22]! & ~groupEnd) === 0) continue;
    if (bytes.readUInt32LE(from + 8) > bytes.length - from) continue;
    const claimed = bytes.readUIntLE(from + 12, 6);
    if (claimed < position || claimed > position + bytes.length) continue;
    const record = parseRecord(bytes, from, bytes.length);
    if (!record) continue;
    proven = Math.max(proven, record.durable);
    found(record);
    from = record.next - 1;
  }
  return proven;
}
