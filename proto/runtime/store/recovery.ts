/**
 * Reads the files of a log when it is opened. An incomplete write at the end is removed, because it was never
 * acknowledged. Damage is only reported; `SegmentLog.setAside` removes it.
 */

import { ExpectedError } from '../../errors.ts';
import { closing } from '../closing.ts';
import type { DiskFile } from '../host.ts';
import { type LogCorruption, writeError } from './disk-errors.ts';
import { findDurableBehind, markerType } from './record.ts';
import { readMarker, type ScannedMarker, type ScanVisitor, scanSegment } from './scan.ts';
import {
  type LogLocation,
  listSegments,
  readHead,
  readWhole,
  type Segment,
  segmentPath,
} from './segment-files.ts';

export interface RecoveryVisitor extends ScanVisitor {
  /**
   * Called before the records of each segment, with the data that the log's user stored at the start of that
   * segment (`Marker.head`).
   */
  head?(head: Uint8Array): void;
  /** Whether the user of the log needs none of the segments before the one with this head. They are not read. */
  canBeginAt?(head: Uint8Array): boolean;
}

export interface RecoveryOptions {
  readonly owner: Readonly<Record<string, string>>;
  /**
   * `all` reads every segment. `last` reads only the last one; the others are verified when they are first
   * used.
   */
  readonly scan: 'all' | 'last';
  /**
   * Position of the last record that is known to have been acknowledged, as stored in the hint file
   * (`commit-hint.ts`).
   */
  readonly acknowledged: number;
}

export interface Recovered {
  readonly segments: Segment[];
  /** Position (record number) of the next record to be written; 0 if the log has no files. */
  next: number;
  /** Checksum of the last valid record. */
  checksum: number;
  readonly damage: LogCorruption | null;
  /** Describes an incomplete write that was removed from the end of the log, or is null if there was none. */
  torn: string | null;
}

export async function recover(
  place: LogLocation,
  options: RecoveryOptions,
  visit: RecoveryVisitor,
): Promise<Recovered> {
  const { segments, markers, broken } = await readHeads(place, options.owner);
  const result: Recovered = {
    segments,
    next: segments[0]?.first ?? 0,
    checksum: 0,
    damage: null,
    torn: null,
  };
  if (segments.length === 0 && !broken) {
    if (options.acknowledged === 0) return result;
    const [file, to] = [segmentPath(place, 1), options.acknowledged];
    return { ...result, next: 1, damage: { file, byte: 0, reason: 'the files are missing', from: 1, to } };
  }

  // All records before a broken segment must have been durable, because a segment is created only after
  // everything before it is durable.
  const acknowledged = Math.max(options.acknowledged, broken ? broken.first - 1 : 0);
  const firstNeeded = markers.findLastIndex(({ head }) => visit.canBeginAt?.(head));
  for (const [at, segment] of segments.entries()) {
    const following = segments[at + 1] ?? null;
    if (at >= firstNeeded) visit.head?.(markers[at]!.head);
    if (at < firstNeeded || (options.scan === 'last' && following)) {
      segment.end = segment.capacity;
      continue;
    }
    const bytes = await readWhole(place.disk, segment.path);
    const scan = scanSegment(bytes, markers[at]!, { first: segment.first, following, acknowledged }, visit);
    segment.end = scan.end;
    segment.index = scan.index;
    result.next = scan.next;
    result.checksum = scan.checksum;
    if (scan.result === 'damaged') {
      segments.length = at + 1;
      const { next: from, lostTo: to, end: byte, reason } = scan;
      return { ...result, damage: { file: segment.path, byte, reason, from, to } };
    }
    if (scan.result === 'torn') {
      result.torn = `${segment.path}: ${scan.reason}`;
      await cutTail(place, segment);
    }
    if (!following && !broken) await makeDurable(place, segment, bytes, scan.unproven);
  }
  if (broken) return { ...result, ...(await describeBroken(place, broken, acknowledged, visit)) };
  return result;
}

/**
 * Describes the first segment that cannot be used, because its first record (the marker) is unreadable or the
 * segment file before it is missing.
 */
interface Broken {
  readonly first: number;
  readonly reason: string;
}

interface Heads {
  /** The usable segments, up to but not including the `broken` segment. */
  readonly segments: Segment[];
  readonly markers: ScannedMarker[];
  readonly broken: Broken | null;
}

/**
 * Reads the first record (the marker) of every segment. This comes before reading the other records, because
 * the markers show which segments are missing and where each segment must end.
 */
async function readHeads(place: LogLocation, owner: Readonly<Record<string, string>>): Promise<Heads> {
  const segments: Segment[] = [];
  const markers: ScannedMarker[] = [];
  for (const first of await listSegments(place)) {
    const path = segmentPath(place, first);
    const { bytes, size } = await readHead(place.disk, path);
    const marker = readMarker(bytes);
    if (marker?.first !== first) {
      return { segments, markers, broken: { first, reason: 'the head of the file is unreadable' } };
    }
    refuseForeign(path, marker, owner);
    const before = segments.at(-1);
    if (before && marker.previousFirst !== before.first) {
      return { segments, markers, broken: { first, reason: 'the file before it is missing' } };
    }
    const { previousFirst, previousChecksum, end } = marker;
    segments.push({ first, path, previousFirst, previousChecksum, capacity: size, end, index: null });
    markers.push(marker);
  }
  return { segments, markers, broken: null };
}

async function describeBroken(
  place: LogLocation,
  { first, reason }: Broken,
  acknowledged: number,
  visit: RecoveryVisitor,
): Promise<Pick<Recovered, 'next' | 'damage'>> {
  const file = segmentPath(place, first);
  let to = Math.max(acknowledged, first);
  const bytes = await readWhole(place.disk, file);
  findDurableBehind(bytes, 0, first, (record) => {
    if (record.type === markerType) return;
    to = Math.max(to, record.durable);
    visit.salvaged?.(record);
  });
  return { next: first, damage: { file, byte: 0, reason, from: first, to } };
}

/**
 * Throws DISK_FOREIGN if the segment file belongs to another node or cluster. An ID that is '' on either side
 * matches any ID.
 */
function refuseForeign(path: string, marker: ScannedMarker, owner: Readonly<Record<string, string>>): void {
  for (const [name, id] of Object.entries(owner)) {
    const found = marker.owner[name] ?? '';
    if (id !== '' && found !== '' && id !== found) {
      const text = `${path} belongs to ${name} ${found}, but this is ${name} ${id}: correct data_dir, or move that file away`;
      throw new ExpectedError('DISK_FOREIGN', text);
    }
  }
}

/**
 * Overwrites everything after the last valid record with zeros, because leftovers of an incomplete write
 * could later look like a record.
 */
async function cutTail(place: LogLocation, segment: Segment): Promise<void> {
  await changeFile(segment, place, async (file) => {
    await file.truncate(segment.end);
    await file.truncate(segment.capacity);
  });
}

/**
 * Writes and flushes the last records of a segment again, before anything relies on them. They may have been
 * read from the kernel's cache without ever reaching the disk. A flush alone is not enough, because after a
 * write error the kernel skips the affected pages (docs/internals/raft.md, Durability).
 */
async function makeDurable(
  place: LogLocation,
  segment: Segment,
  bytes: Buffer,
  unproven: number,
): Promise<void> {
  await changeFile(segment, place, async (file) => {
    if (unproven < segment.end) await file.write(unproven, bytes.subarray(unproven, segment.end));
  });
  await place.disk.syncFolder(place.folder);
}

/**
 * Renames damaged files to `.damaged`, newest first, and keeps the records before the damage. It can be
 * repeated after a crash.
 */
export async function setAsideFiles(
  place: LogLocation,
  kept: readonly Segment[],
  damage: LogCorruption,
): Promise<void> {
  const { disk, folder } = place;
  try {
    for (const first of (await listSegments(place)).reverse()) {
      const path = segmentPath(place, first);
      if (kept.some((segment) => segment.path === path)) continue;
      await disk.rename(path, `${path}.damaged`);
      await disk.syncFolder(folder);
    }
    const last = kept.at(-1);
    if (damage.file !== last?.path) return;
    await copyAsDamaged(place, last.path);
    await cutTail(place, last);
  } catch (error) {
    throw writeError(damage.file, error);
  }
}

/** Copies a file to `….damaged`. */
export async function copyAsDamaged({ disk, folder }: LogLocation, path: string): Promise<void> {
  const bytes = await readWhole(disk, path);
  const copy = await disk.open(`${path}.damaged`, { create: true });
  await copy.write(0, bytes);
  await copy.sync();
  await copy.close();
  await disk.syncFolder(folder);
}

async function changeFile(
  segment: Segment,
  { disk }: LogLocation,
  change: (file: DiskFile) => Promise<void>,
): Promise<void> {
  try {
    await using file = closing(await disk.open(segment.path));
    await change(file);
    await file.sync();
  } catch (error) {
    throw writeError(segment.path, error);
  }
}
