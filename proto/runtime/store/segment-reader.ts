/** Reads and verifies records in segment files. */
import { assert } from '../../assert.ts';
import { ExpectedError } from '../../errors.ts';
import type { Disk, DiskFile } from '../host.ts';
import { damaged, readError } from './disk-errors.ts';
import { parseRecord, recordEnd, recordHeaderBytes, type StoredRecord } from './record.ts';
import { indexStride, readMarker, scanSegment } from './scan.ts';
import { asBuffer, readWhole, type Segment } from './segment-files.ts';

export interface ReadRange {
  /**
   * The positions to read, from `from` (inclusive) to `until` (exclusive). The range lies within one segment.
   */
  readonly from: number;
  readonly until: number;
  /** Reading stops once the record bodies reach this many bytes. At least one record is returned. */
  readonly bytesMax: number;
}

/** A read also passes the headers of the records, and the records between an entry of the index and its start. */
const extraBytes = 96 * 1024;
const chunkBytesMax = 512 * 1024;

/** Reads a range of records from a segment. `following` is the next segment, or null if this is the last. */
export async function readSegment(
  disk: Disk,
  segment: Segment,
  following: Segment | null,
  range: ReadRange,
): Promise<StoredRecord[]> {
  assert(segment.index || following, 'the last segment has an index');
  const index = segment.index ?? (await verifySegment(disk, segment, following!));
  const file = await disk.open(segment.path).catch((error: unknown) => {
    throw openError(segment, error);
  });
  try {
    return await readRecords(file, segment, index, range);
  } catch (error) {
    throw readError(segment.path, error);
  } finally {
    await file.close();
  }
}

/** Verifies a whole segment and creates its index. Rejects with DISK_DAMAGED or OFFSET_TRIMMED. */
export async function verifySegment(disk: Disk, segment: Segment, following: Segment): Promise<number[]> {
  const bytes = await readWhole(disk, segment.path).catch((error: unknown) => {
    throw openError(segment, error);
  });
  const marker = readMarker(bytes);
  if (!marker) throw unreadable(segment, 0, segment.first, following.first - 1);
  const scan = scanSegment(bytes, marker, { first: segment.first, following, acknowledged: 0 });
  if (scan.result !== 'clean') throw unreadable(segment, scan.end, scan.next, following.first - 1);
  segment.index = scan.index;
  segment.end = scan.end;
  return scan.index;
}

async function readRecords(
  file: DiskFile,
  segment: Segment,
  index: readonly number[],
  { from, until, bytesMax }: ReadRange,
): Promise<StoredRecord[]> {
  const stride = Math.floor((from - segment.first) / indexStride);
  const { end } = segment;
  const found: StoredRecord[] = [];
  let position = segment.first + stride * indexStride;
  let offset = index[stride]!;
  let bytes = 0;
  // A search reads few records at many places, so no more is read than the index says that they need.
  const neededBytes = (index[Math.ceil((until - segment.first) / indexStride)] ?? end) - offset;
  const chunkBytes = Math.min(chunkBytesMax, bytesMax + extraBytes, neededBytes);
  let wanted = chunkBytes;
  while (position < until) {
    const chunk = asBuffer(await file.read(offset, Math.min(wanted, end - offset)));
    let at = 0;
    while (position < until && !(offset + chunk.length < end && isCutOff(chunk, at))) {
      const record = parseRecord(chunk, at, chunk.length);
      if (record?.position !== position) throw unreadable(segment, offset + at, position, until - 1);
      at = record.next;
      position++;
      if (record.position < from) continue;
      found.push({ position: record.position, type: record.type, body: record.body });
      bytes += record.body.length;
      if (bytes >= bytesMax) return found;
    }
    // If not even one record fitted into the chunk that was read, read a chunk that is four times as large.
    wanted = at === 0 ? wanted * 4 : chunkBytes;
    offset += at;
  }
  return found;
}

function isCutOff(chunk: Buffer, at: number): boolean {
  const end = recordEnd(chunk, at, chunk.length);
  return end === undefined ? chunk.length - at < recordHeaderBytes : end > chunk.length;
}

/**
 * Converts a failure to open a segment. A missing file becomes OFFSET_TRIMMED, because the segment may have
 * been trimmed since the caller chose it. Its `data` describes the damage for a caller that knows better.
 */
function openError({ path, first }: Segment, error: unknown): ExpectedError {
  if ((error as { code?: unknown }).code !== 'ENOENT') return readError(path, error);
  const data = { file: path, byte: 0, reason: 'the file is missing', from: first, to: first };
  return new ExpectedError('OFFSET_TRIMMED', `${path} has been trimmed in the meantime`, { data });
}

function unreadable(segment: Segment, byte: number, from: number, to: number): ExpectedError {
  const reason = `record at byte ${byte} is unreadable`;
  return damaged({ file: segment.path, byte, reason, from, to: Math.max(from, to) });
}
