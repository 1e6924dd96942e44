/**
 * An append-only log in segment files. Records have the positions 1, 2, 3 …
 *
 * Only one write is pending at a time. Records that are appended in the meantime share the next write (group
 * commit). A failed write is final: all later calls reject with CANNOT_WRITE, because after a failed flush
 * the state of the disk is unknown.
 *
 * See `record.ts` for the format and `scan.ts` for the checks after a crash.
 */
import { assert } from '../../assert.ts';
import { ExpectedError } from '../../errors.ts';
import type { Clock, Disk } from '../host.ts';
import { ActiveSegment, type Group, type HeaderFactory } from './active-segment.ts';
import { CommitHint } from './commit-hint.ts';
import { damaged, type LogCorruption, readError, writeError } from './disk-errors.ts';
import { type LogRecord, recordHeaderBytes, type StoredRecord } from './record.ts';
import { type RecoveryVisitor, recover, setAsideFiles } from './recovery.ts';
import type { LogLocation, Segment } from './segment-files.ts';
import { readSegment, verifySegment } from './segment-reader.ts';

export interface SegmentLogOptions {
  /**
   * IDs of the node, cluster or journal that the log belongs to. They are stored in each segment and must
   * match when the log is opened. An ID is '' if it is not known yet.
   */
  readonly owner?: Readonly<Record<string, string>>;
  /** First part of the file names, so that several logs can share a folder. Default ''. */
  readonly prefix?: string;
  /** Size of a segment file. Default 16 MiB. */
  readonly segmentBytes?: number;
  /** Position of the first record of a new log. Default 1. */
  readonly firstPosition?: number;
  /**
   * Which segments `open` reads and verifies. With `last`, the earlier segments are verified when they are
   * first used. Default: `all`.
   */
  readonly scan?: 'all' | 'last';
  /**
   * Clock for the delayed writes of the hint file, which stores the last acknowledged position
   * (`commit-hint.ts`). Without a clock, that file is written only by `close`.
   */
  readonly clock?: Clock;
  /**
   * How long to wait before writing the last acknowledged position to the hint file (`commit-hint.ts`), in
   * milliseconds. Default: 1,000.
   */
  readonly hintDelayMs?: number;
  /**
   * Maximum bytes of records waiting to be written. Beyond this, `append` rejects with BUSY. Default:
   * 256 MiB.
   */
  readonly queueBytesMax?: number;
}

/** A segment to which nothing is appended any more. */
export interface ClosedSegment {
  readonly first: number;
  readonly last: number;
  /** The checksum of its last record. Each checksum includes the one before, so this one covers all records. */
  readonly checksum: number;
}

interface WaitingGroup extends Group {
  resolve(): void;
  reject(error: ExpectedError): void;
}

export class SegmentLog {
  readonly #place: LogLocation;
  readonly #options: SegmentLogOptions;
  readonly #hint: CommitHint;
  readonly #segmentBytes: number;
  readonly #queueBytesMax: number;
  readonly #owner: Readonly<Record<string, string>>;
  #segments: Segment[] = [];
  #tail: ActiveSegment;
  #damage: LogCorruption | null = null;
  #torn: string | null = null;
  #broken: ExpectedError | null = null;
  #closed = false;
  #next = 1;
  #queue: WaitingGroup[] = [];
  #queueBytes = 0;
  #flushing: Promise<void> | null = null;
  #trimming: Promise<void> = Promise.resolve();

  private constructor(place: LogLocation, options: SegmentLogOptions) {
    this.#place = place;
    this.#options = options;
    this.#owner = options.owner ?? {};
    this.#segmentBytes = options.segmentBytes ?? 16 * 1024 * 1024;
    this.#queueBytesMax = options.queueBytesMax ?? 256 * 1024 * 1024;
    this.#tail = this.#tailBehind(1, 0);
    const hintPath = `${place.folder}/${place.prefix}hint`;
    this.#hint = new CommitHint(place.disk, hintPath, options.clock, options.hintDelayMs ?? 1000);
  }

  /**
   * Opens or creates a log and passes its records to the visitor. Rejects with CANNOT_WRITE, with
   * DISK_FOREIGN, or with DISK_DAMAGED if the disk reports a read error. Corrupt records do not cause a
   * rejection, but are reported in `damage`. The records before them can then be read, but nothing can be
   * written.
   */
  static async open(
    disk: Disk,
    folder: string,
    options: SegmentLogOptions = {},
    visit: RecoveryVisitor = {},
  ): Promise<SegmentLog> {
    const log = new SegmentLog({ disk, folder, prefix: options.prefix ?? '' }, options);
    try {
      await disk.makeFolder(folder);
    } catch (error) {
      throw writeError(folder, error);
    }
    await log.#recover(visit, options.firstPosition ?? 1);
    return log;
  }

  /** First stored position; equal to `next` when the log is empty. */
  get first(): number {
    return this.#segments[0]?.first ?? this.#next;
  }

  /** Position of the next record. */
  get next(): number {
    return this.#next;
  }

  /** Position of the last durable record, or `first - 1` if there is none. */
  get flushed(): number {
    return this.#tail.next - 1;
  }

  get closedSegments(): ClosedSegment[] {
    return this.#segments.slice(1).map((next, at) => ({
      first: this.#segments[at]!.first,
      last: next.first - 1,
      checksum: next.previousChecksum,
    }));
  }

  get damage(): LogCorruption | null {
    return this.#damage;
  }

  /**
   * Describes an incomplete write that `open` removed from the end of the log, or is null if there was none.
   */
  get torn(): string | null {
    return this.#torn;
  }

  /** The error after which nothing can be written any more. */
  get broken(): ExpectedError | null {
    return this.#broken;
  }

  /**
   * Appends records, and resolves when they are durable. After a crash, either all of them are in the log or
   * none.
   */
  append(records: readonly LogRecord[], head?: HeaderFactory): Promise<void> {
    const refused = this.#closedReason();
    if (refused) return Promise.reject(refused);
    assert(records.length > 0, 'a group has records');
    let bytes = 0;
    for (const record of records) bytes += recordHeaderBytes + record.body.length;
    if (this.#queueBytes > 0 && this.#queueBytes + bytes > this.#queueBytesMax) {
      const text = `${this.#place.folder}: the disk is too slow, ${this.#queueBytes} bytes are waiting`;
      return Promise.reject(new ExpectedError('BUSY', text));
    }
    this.#next += records.length;
    this.#queueBytes += bytes;
    return new Promise<void>((resolve, reject) => {
      this.#queue.push({ records, bytes, head, resolve, reject });
      // Start the flush in a microtask, so that records appended in the same turn share it.
      this.#flushing ??= Promise.resolve().then(() => this.#flushAll());
    });
  }

  /** Resolves when everything appended so far is durable or has failed. */
  async settled(): Promise<void> {
    while (this.#flushing) await this.#flushing;
  }

  /**
   * Reads durable records starting at `position`, up to `countMax` records and `bytesMax` bytes of bodies.
   * Returns at least one record, or `[]` if `position` is past the end. Rejects with OFFSET_TRIMMED or
   * DISK_DAMAGED.
   */
  async read(position: number, countMax: number, bytesMax: number): Promise<StoredRecord[]> {
    const found: StoredRecord[] = [];
    let bytes = 0;
    while (position < this.#tail.next && found.length < countMax && bytes < bytesMax) {
      if (position < this.first) {
        throw new ExpectedError(
          'OFFSET_TRIMMED',
          `${this.#place.folder}: position ${position} was trimmed, the first one is ${this.first}`,
        );
      }
      const at = this.#segments.findLastIndex(({ first }) => first <= position);
      const following = this.#segments[at + 1] ?? null;
      const until = Math.min(following?.first ?? this.#tail.next, position + countMax - found.length);
      const range = { from: position, until, bytesMax: bytesMax - bytes };
      for (const record of await readSegment(this.#place.disk, this.#segments[at]!, following, range)) {
        bytes += record.body.length;
        if (found.length > 0 && bytes > bytesMax) return found;
        found.push(record);
        position++;
      }
    }
    return found;
  }

  /** Reads and verifies all segments except the last. Rejects with DISK_DAMAGED. */
  async verify(): Promise<void> {
    for (const segment of [...this.#segments]) {
      const following = this.#segments[this.#segments.indexOf(segment) + 1];
      // Skip a segment that was deleted from the log while the earlier segments were being verified.
      if (following && this.#segments.includes(segment))
        await verifySegment(this.#place.disk, segment, following);
    }
  }

  /** Deletes segments that have only records before `position`. The last segment is kept. */
  trim(position: number): Promise<void> {
    const run = this.#trimming.then(async () => {
      while (this.#segments.length > 1 && this.#segments[1]!.first <= position) {
        const [gone] = this.#segments.splice(0, 1);
        try {
          await this.#place.disk.remove(gone!.path);
          // Sync after each removal, so that a crash cannot leave a gap between the remaining segments.
          await this.#place.disk.syncFolder(this.#place.folder);
        } catch (error) {
          throw writeError(gone!.path, error);
        }
      }
    });
    this.#trimming = run.catch(() => {});
    return run;
  }

  /**
   * Renames the damaged files to `.damaged` and continues after the last valid record. The caller must have
   * recorded the damage durably. Rejects with CANNOT_WRITE.
   */
  async setAside(): Promise<void> {
    const damage = this.#damage;
    assert(damage, 'the log is damaged');
    await setAsideFiles(this.#place, this.#segments, damage);
    try {
      // Lower the acknowledged position in the hint file. Otherwise the next start would report the removed
      // records as lost again.
      await this.#hint.reset(this.#segments.length === 0 ? 0 : damage.from - 1);
    } catch (error) {
      throw writeError(damage.file, error);
    }
    await this.#recover({}, damage.from);
    assert(this.#damage === null, 'the damaged records are removed');
  }

  /** Waits for pending writes and closes the files. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    await this.settled();
    await this.#trimming;
    // Errors are ignored: all acknowledged records are already durable.
    await this.#hint.close().catch(() => {});
    await this.#tail.close().catch(() => {});
  }

  /**
   * Deletes the log. The hint file with the last acknowledged position is deleted first: if only that file
   * survived a crash, the deleted records would look lost. Rejects with CANNOT_WRITE.
   */
  async destroy(): Promise<void> {
    await this.close();
    const { disk, folder, prefix } = this.#place;
    const hint = `${folder}/${prefix}hint`;
    const segments = this.#segments.map(({ path }) => path);
    for (const path of [hint, ...segments]) {
      try {
        await disk.remove(path);
        await disk.syncFolder(folder);
      } catch (error) {
        throw writeError(path, error);
      }
    }
  }

  #closedReason(): ExpectedError | null {
    if (this.#broken) return this.#broken;
    if (this.#damage) return damaged(this.#damage);
    return this.#closed ? new ExpectedError('STOPPING', `${this.#place.folder}: the log is closed`) : null;
  }

  async #recover(visit: RecoveryVisitor, firstPosition: number): Promise<void> {
    const { scan = 'all' } = this.#options;
    try {
      const acknowledged = await this.#hint.read();
      const found = await recover(this.#place, { owner: this.#owner, scan, acknowledged }, visit);
      this.#segments = found.segments;
      this.#damage = found.damage;
      this.#torn = found.torn;
      this.#next = found.next || firstPosition;
      this.#tail = this.#tailBehind(this.#next, found.checksum);
      if (found.damage) return;
      if (acknowledged < this.flushed) this.#hint.acknowledge(this.flushed);
    } catch (error) {
      throw readError(this.#place.folder, error);
    }
    try {
      await this.#tail.open();
    } catch (error) {
      throw writeError(this.#place.folder, error);
    }
  }

  #tailBehind(next: number, checksum: number): ActiveSegment {
    const options = { segmentBytes: this.#segmentBytes, owner: this.#owner, next, checksum };
    return new ActiveSegment(this.#place, this.#segments, options);
  }

  async #flushAll(): Promise<void> {
    while (this.#queue.length > 0) {
      const groups = this.#takeGroups();
      try {
        await this.#tail.write(groups);
      } catch (error) {
        this.#fail(error, groups);
        break;
      }
      this.#hint.acknowledge(this.flushed);
      for (const group of groups) group.resolve();
    }
    this.#flushing = null;
  }

  /**
   * Takes the queued `append` calls that the next write will contain: up to half a segment of data, but at
   * least one call.
   */
  #takeGroups(): WaitingGroup[] {
    const bytesMax = this.#segmentBytes / 2;
    let bytes = 0;
    let count = 0;
    for (const group of this.#queue) {
      if (count > 0 && bytes + group.bytes > bytesMax) break;
      bytes += group.bytes;
      count++;
    }
    this.#queueBytes -= bytes;
    return this.#queue.splice(0, count);
  }

  #fail(error: unknown, groups: readonly WaitingGroup[]): void {
    const broken = writeError(this.#segments.at(-1)?.path ?? this.#place.folder, error);
    this.#broken = broken;
    const all = [...groups, ...this.#queue.splice(0)];
    this.#queueBytes = 0;
    for (const group of all) group.reject(broken);
  }
}
