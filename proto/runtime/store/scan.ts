/**
 * Checks the records of one segment file (docs/internals/raft.md, Damaged disks). The result is one of:
 *
 *     clean    all records are valid, followed by zeros
 *     torn     the end is unreadable and was probably never durable, so it can be removed
 *     damaged  records that were durable are missing; only the user of the log may decide to remove the damage
 *
 * A record is known to have been durable if a later record, a later segment or the hint file
 * (`commit-hint.ts`) says so.
 */
import { decode, encode } from '../../encoding/codec.ts';
import { ExpectedError } from '../../errors.ts';
import {
  findDurableBehind,
  markerType,
  type ParsedRecord,
  parseRecord,
  type StoredRecord,
} from './record.ts';

/** Version of the segment file format. Increase it when the format changes. */
const segmentFormat = 1;
/**
 * Distance between the records in a segment's index: the index stores the byte offset of every 64th record.
 */
export const indexStride = 64;

/** The marker is the first record of each segment, and describes the segment. */
export interface Marker {
  /**
   * The IDs of the node, cluster or journal that the log belongs to, keyed by name (`node`, `cluster`,
   * `journal` …). An ID is '' if it was not known yet.
   */
  readonly owner: Readonly<Record<string, string>>;
  /**
   * Log position of the first record of this segment. `previousFirst` is the same for the previous segment,
   * or 0 if there is none.
   */
  readonly first: number;
  readonly previousFirst: number;
  /** Checksum of the last record of the previous segment. */
  readonly previousChecksum: number;
  /**
   * Data that the log's user stores at the start of this segment: the state that it could not rebuild once
   * the earlier segments are deleted.
   */
  readonly head: Uint8Array;
}

export interface ScannedMarker extends Marker {
  readonly checksum: number;
  readonly end: number;
}

/**
 * What is known about a segment before its records are scanned, from its file name, the next segment and the
 * hint file (`commit-hint.ts`).
 */
export interface SegmentContext {
  /** Position of the first record, from the file name. */
  readonly first: number;
  /**
   * The first record (marker) of the next segment, or null if there is none. A segment is created only after
   * all earlier records are durable, so if a next segment exists, all of this segment was durable.
   */
  readonly following: Pick<Marker, 'first' | 'previousChecksum'> | null;
  /**
   * Position of the last record that is known to have been acknowledged, as stored in the hint file
   * (`commit-hint.ts`); 0 if unknown.
   */
  readonly acknowledged: number;
}

export interface Scan {
  /** Log position after the last valid record. `end` is the byte offset at which that record ends. */
  readonly next: number;
  readonly end: number;
  readonly checksum: number;
  /** Byte offsets of every 64th record: those at the positions first, first + 64, first + 128 … */
  readonly index: number[];
  /**
   * Byte offset from which the records may not be durable, because no later record proves that they were
   * flushed. Equal to `end` if all are proven.
   */
  readonly unproven: number;
  readonly result: 'clean' | 'torn' | 'damaged';
  /** Explains the result; '' when clean. */
  readonly reason: string;
  /** The last position that is known to have been durable, if the result is `damaged`. */
  readonly lostTo: number;
}

/**
 * Callbacks that receive the records of a scan. Record bodies are views into the buffer of the whole file, so
 * copy any body that you keep.
 */
export interface ScanVisitor {
  record?(record: StoredRecord): void;
  /** Called for readable records after the damage. They are not part of the log. */
  salvaged?(record: StoredRecord): void;
}

/**
 * Encodes a marker, the first record of a segment. The format number is the first byte, so that every version
 * of rollcall can find it.
 */
export function encodeMarker(marker: Marker): Uint8Array {
  return Buffer.concat([Uint8Array.of(segmentFormat), encode(marker)]);
}

/**
 * Parses the marker at the start of a segment, or returns undefined if it is unreadable. Throws
 * VERSION_TOO_OLD if the file has a newer format.
 */
export function readMarker(bytes: Buffer): ScannedMarker | undefined {
  const record = parseRecord(bytes, 0, bytes.length);
  if (record?.type !== markerType) return undefined;
  const format = record.body[0];
  if (format !== segmentFormat) {
    const text = `log file has format ${format}, this version supports ${segmentFormat}: start the newer version again`;
    throw new ExpectedError('VERSION_TOO_OLD', text);
  }
  const marker = decode(record.body.subarray(1)) as Marker;
  return { ...marker, checksum: record.checksum, end: record.next };
}

export function scanSegment(
  bytes: Buffer,
  marker: ScannedMarker,
  around: SegmentContext,
  visit: ScanVisitor = {},
): Scan {
  const index: number[] = [];
  let group: ParsedRecord[] = [];
  let groupAt = marker.end;
  let at = marker.end;
  let checksum = marker.checksum;
  let groupChecksum = checksum;
  let position = around.first;
  let durable = 0;

  const closeGroup = (): void => {
    for (const record of group) {
      if ((record.position - around.first) % indexStride === 0) index.push(groupAt);
      groupAt = record.next;
      durable = record.durable;
      visit.record?.(record);
    }
    group = [];
    groupChecksum = checksum;
  };

  for (;;) {
    const record = parseRecord(bytes, at, bytes.length);
    if (!record || record.type === markerType) break;
    if (record.position !== position || record.previous !== checksum) break;
    group.push(record);
    checksum = record.checksum;
    at = record.next;
    position++;
    if (record.endsGroup) closeGroup();
  }

  const scanned = (result: Scan['result'], reason = '', lostTo = 0): Scan => ({
    next: position - group.length,
    end: groupAt,
    checksum: groupChecksum,
    index,
    unproven: index[Math.floor(Math.max(0, durable + 1 - around.first) / indexStride)] ?? groupAt,
    result,
    reason,
    lostTo,
  });

  const { following, acknowledged } = around;
  if (following && following.first === position && following.previousChecksum === checksum) {
    closeGroup();
    return scanned('clean');
  }
  const restIsEmpty = group.length === 0 && isZero(bytes, at);
  if (restIsEmpty && !following && acknowledged < position) return scanned('clean');

  // Collect the records of the last, incomplete `append` call too. They do not belong to the log, but they
  // help to report what was lost.
  const salvaged: StoredRecord[] = [...group];
  const proven = findDurableBehind(bytes, at, position, (record) => salvaged.push(record));
  const lostTo = Math.max(proven, acknowledged, following ? following.first - 1 : 0);
  const lostFrom = position - group.length;
  if (!following && lostTo < lostFrom) return scanned('torn', `unreadable from byte ${groupAt} on`);
  for (const record of salvaged) visit.salvaged?.(record);
  const reason = restIsEmpty ? 'records are missing' : `record at byte ${at} is unreadable`;
  return scanned('damaged', reason, Math.max(lostTo, position));
}

function isZero(bytes: Buffer, from: number): boolean {
  const step = 64 * 1024;
  for (let at = from; at < bytes.length; at += step) {
    const part = bytes.subarray(at, at + step);
    if (part.compare(zeros, 0, part.length) !== 0) return false;
  }
  return true;
}
const zeros = Buffer.alloc(64 * 1024);
