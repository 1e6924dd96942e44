/** Names of log files, and how they are created and read. */
import { closing } from '../closing.ts';
import type { Disk, DiskFile } from '../host.ts';
import { markerType, recordHeaderBytes, writeRecord } from './record.ts';
import { encodeMarker, type Marker } from './scan.ts';

/** A segment file. Only the last one of a log is written. */
export interface Segment extends Pick<Marker, 'first' | 'previousFirst' | 'previousChecksum'> {
  readonly path: string;
  /** Size of the file. */
  capacity: number;
  /** Offset after the last valid record. */
  end: number;
  /** Byte offsets of every 64th record, or null until the segment is first read. */
  index: number[] | null;
}

export interface LogLocation {
  readonly disk: Disk;
  readonly folder: string;
  /** First part of the file names, so that several logs can share a folder. */
  readonly prefix: string;
}

const suffix = '.log';

export function segmentPath({ folder, prefix }: LogLocation, first: number): string {
  return `${folder}/${prefix}${String(first).padStart(16, '0')}${suffix}`;
}

/**
 * Returns the path of a temporary file: `zeros` is a preallocated file for a future segment, and `next` is a
 * segment that is being created.
 */
function temporaryPath({ folder, prefix }: LogLocation, name: 'zeros' | 'next'): string {
  return `${folder}/${prefix}${name}.tmp`;
}

/**
 * Returns the log position of each segment's first record, in ascending order. It also deletes leftover
 * temporary files.
 */
export async function listSegments(place: LogLocation): Promise<number[]> {
  const firsts: number[] = [];
  for (const name of await place.disk.list(place.folder)) {
    if (!name.startsWith(place.prefix)) continue;
    const rest = name.slice(place.prefix.length);
    if (rest === 'next.tmp' || rest === 'zeros.tmp') await place.disk.remove(`${place.folder}/${name}`);
    const match = /^(\d{16})\.log$/.exec(rest);
    if (match) firsts.push(Number(match[1]));
  }
  return firsts.sort((a, b) => a - b);
}

export async function readWhole(disk: Disk, path: string): Promise<Buffer> {
  await using file = closing(await disk.open(path));
  return asBuffer(await file.read(0, await file.size()));
}

/**
 * Number of bytes to read from the start of a segment in order to get its first record (the marker). This
 * covers most markers; a longer marker is read again in full.
 */
const markerReadBytes = 4096;

export async function readHead(disk: Disk, path: string): Promise<{ bytes: Buffer; size: number }> {
  await using file = closing(await disk.open(path));
  const size = await file.size();
  const bytes = asBuffer(await file.read(0, markerReadBytes));
  const wanted = bytes.length < recordHeaderBytes ? 0 : recordHeaderBytes + bytes.readUInt32LE(8);
  const fits = wanted <= bytes.length || wanted > size;
  return { bytes: fits ? bytes : asBuffer(await file.read(0, wanted)), size };
}

/**
 * Creates a file of zeros for the next segment. Appends then do not change the file size, which makes flushes
 * faster.
 */
export async function prepareSegment(place: LogLocation, capacity: number): Promise<void> {
  const file = await place.disk.open(temporaryPath(place, 'zeros'), { create: true });
  try {
    await file.preallocate(capacity);
  } finally {
    await file.close();
  }
}

export function removePrepared(place: LogLocation): Promise<void> {
  return place.disk.remove(temporaryPath(place, 'zeros'));
}

/**
 * Creates a segment atomically and opens it for durable writes. Also returns the checksum of its first record
 * (the marker). Pass true as `prepared` to use the file that `prepareSegment` has preallocated.
 */
export async function makeSegment(
  place: LogLocation,
  marker: Marker,
  capacity: number,
  prepared: boolean,
): Promise<{ segment: Segment; file: DiskFile; checksum: number }> {
  const { first, previousFirst, previousChecksum } = marker;
  const body = encodeMarker(marker);
  const end = recordHeaderBytes + body.length;
  const bytes = Buffer.alloc(end);
  const at = { position: first, previous: previousChecksum, durable: first - 1, endsGroup: true };
  const checksum = writeRecord(bytes, 0, { type: markerType, body }, at);

  const temporary = temporaryPath(place, prepared ? 'zeros' : 'next');
  const path = segmentPath(place, first);
  const file = await place.disk.open(temporary, { create: true, durable: true });
  try {
    const size = Math.max(capacity, end);
    await file.truncate(size);
    await file.write(0, bytes);
    await file.sync();
    await place.disk.rename(temporary, path);
    await place.disk.syncFolder(place.folder);
    const segment = { first, path, previousFirst, previousChecksum, capacity: size, end, index: [] };
    return { segment, file, checksum };
  } catch (error) {
    await file.close();
    throw error;
  }
}

export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
