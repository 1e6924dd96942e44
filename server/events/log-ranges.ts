/**
 * Stores the events on disk. Each contiguous range of offsets is stored as one `SegmentLog`, in which the
 * position of a record is the event's offset. Usually there is only one range. A new range begins after a
 * snapshot that was ahead of this server, after skipped offsets (a gap), and after a damaged segment. Events
 * that are missing between two ranges are salvaged (`salvage.ts`), or fetched from another server
 * (`backfill.ts`):
 *
 *   ├── 1 … 500 ──┤   missing: 501 … 800   ├── 801 …… live ──▶
 *
 * New events are appended to the last range, called the live range. Other changes to the files (trimming,
 * storing fetched events, handling damage) run one at a time in a queue, and appending never waits for them.
 */
import { crc32 } from 'node:zlib';
import { assert } from '../../proto/assert.ts';
import { ExpectedError, isExpected, messageOf } from '../../proto/errors.ts';
import { StoredEvent } from '../../proto/rpc/event-page.ts';
import type { Clock, Disk } from '../../proto/runtime/host.ts';
import { type LogCorruption, readError, writeError } from '../../proto/runtime/store/disk-errors.ts';
import { copyAsDamaged } from '../../proto/runtime/store/recovery.ts';
import { type LogLocation, listSegments, segmentPath } from '../../proto/runtime/store/segment-files.ts';
import { type ClosedSegment, SegmentLog } from '../../proto/runtime/store/segment-log.ts';
import { type Gap, type OffsetRange, without } from '../state/fsm/offset-gaps.ts';
import type { PageLimits } from './event-cache.ts';
import { damagedEvents, runsWithin } from './salvage.ts';
import { WriteBehind } from './write-behind.ts';

/** Record type of an event stored as JSON. The value is written to files, so it must never change. */
const eventType = 1;
/** Salvaged events can fill more than a segment, so they are stored in writes of this many. */
const insertedMax = 256;

export interface LogRangesOptions {
  /** Size of a segment file. Default 8 MiB. */
  readonly segmentBytes?: number;
  /**
   * Clock for the delayed writes. Without a clock, events are written at once, and the commit hint (the file
   * that tells how far the log is durable) only when the log is closed.
   */
  readonly clock?: Clock;
}

export class LogRanges {
  readonly #disk: Disk;
  readonly #folder: string;
  readonly #options: LogRangesOptions;
  readonly #logId: string;
  /**
   * The stored events as one `SegmentLog` per contiguous range of offsets, in ascending order. There is
   * always at least one, and new events are appended to the last.
   */
  #ranges: SegmentLog[] = [];
  /**
   * The `SegmentLog` that new events are appended to. The promise is pending while a new `SegmentLog` is
   * being created.
   */
  #live!: Promise<SegmentLog>;
  /** Last offset that was appended or skipped; the files may not have it yet. */
  #last = 0;
  /** Number to use in the file names of the next `SegmentLog` that is created. */
  #nextNumber = 1;
  readonly #unwritten: WriteBehind<StoredEvent>;
  readonly #damage: LogCorruption[] = [];
  #changes: Promise<unknown> = Promise.resolve();
  #isSplitting = false;
  #hasEnded = false;

  private constructor(disk: Disk, folder: string, logId: string, options: LogRangesOptions) {
    this.#disk = disk;
    this.#folder = folder;
    this.#logId = logId;
    this.#options = options;
    this.#unwritten = new WriteBehind(options.clock, (events) =>
      this.#live.then((live) => appendTo(live, events)),
    );
  }

  /**
   * Opens the files of a log. The next event gets the offset `next`, or a higher one when the files have more
   * events. `onEvent` is called with the events of the newest segment.
   */
  static async open(
    disk: Disk,
    folder: string,
    { logId, next }: { readonly logId: string; readonly next: number },
    options: LogRangesOptions,
    onEvent: (event: StoredEvent) => void,
  ): Promise<LogRanges> {
    const log = new LogRanges(disk, folder, logId, options);
    const found = await log.#findRanges();
    const newest = found.at(-1);
    for (const range of found) {
      await log.#openRange(range.first, range.number, range === newest ? onEvent : undefined);
    }
    const last = log.#ranges.at(-1);
    log.#live = Promise.resolve(last !== undefined && last.next >= next ? last : await log.#openRange(next));
    return log;
  }

  /**
   * The corruption found so far. The affected files were renamed to `….damaged`, and their events count as
   * missing.
   */
  get damage(): readonly LogCorruption[] {
    return this.#damage;
  }

  /** While damage is being set aside, the intact events around it seem to be missing. Resolves after that. */
  get repairing(): Promise<unknown> | null {
    return this.#isSplitting ? this.#changes : null;
  }

  get last(): number {
    return Math.max(this.#last, lastOf(this.#ranges.at(-1)!));
  }

  /** Last durable offset. */
  get flushed(): number {
    return this.#ranges.at(-1)!.flushed;
  }

  get closedSegments(): ClosedSegment[] {
    return this.#ranges.flatMap((range) => range.closedSegments);
  }

  /** Whether the event is on this disk. */
  holds(offset: number): boolean {
    return this.#rangeOf(offset) !== undefined;
  }

  /** Returns the first offset from which this disk has all events. */
  firstContiguous(gaps: readonly Gap[]): number {
    const lastMissing = this.missing(1, gaps)?.to ?? 0;
    return this.#ranges.find(({ first }) => first > lastMissing)!.first;
  }

  /**
   * Returns the ranges of offsets, at or after `firstKept`, whose events this disk lacks, oldest first.
   * Offsets that the log has skipped (`gaps`) have no events, and are never part of the result.
   */
  allMissing(firstKept: number, gaps: readonly Gap[]): OffsetRange[] {
    const between: OffsetRange[] = [];
    let from = firstKept;
    for (const { first, flushed } of this.#ranges) {
      if (first > from) between.push({ from, to: first - 1 });
      from = Math.max(from, flushed + 1);
    }
    return without(between, gaps);
  }

  /** Returns the newest of `allMissing`, or null if no event is missing. */
  missing(firstKept: number, gaps: readonly Gap[]): OffsetRange | null {
    return this.allMissing(firstKept, gaps).at(-1) ?? null;
  }

  /**
   * Makes the log continue at the offset `next`, in a new `SegmentLog`. Does nothing if the log has already
   * reached that offset.
   */
  async begin(next: number): Promise<void> {
    if (this.last + 1 < next) await this.#replaceLive(next);
  }

  /** Appends events to the newest `SegmentLog`, and resolves when they are durable. */
  append(events: readonly StoredEvent[]): Promise<void> {
    assert(this.last + 1 === events[0]?.offset, 'appended events follow the last one');
    this.#last = events.at(-1)!.offset;
    return this.#unwritten.add(events);
  }

  /** Starts the write of the events that wait for the next batch. */
  writeNow(): void {
    this.#unwritten.writeNow();
  }

  /**
   * Skips the offsets before `next`, and continues in a new `SegmentLog`. Unlike with `begin`, the caller may
   * append events without waiting for this call. Resolves when all earlier events are durable.
   */
  async skip(next: number): Promise<void> {
    assert(this.last + 1 < next, 'a gap has at least one offset');
    this.#last = next - 1;
    await this.#replaceLive(next);
  }

  /**
   * Stores events fetched from another server, which must start at the beginning of `missing`. Resolves when
   * they are durable.
   */
  async backfill(missing: OffsetRange, events: readonly StoredEvent[]): Promise<void> {
    for (const [index, { offset }] of events.entries()) {
      const isNext = offset === missing.from + index && offset <= missing.to;
      assert(isNext, `event ${offset} is not the next one of ${missing.from} to ${missing.to}`);
    }
    await this.#change(async () => {
      // They may have been salvaged since the caller found them missing.
      if (!events.some(({ offset }) => this.holds(offset))) await this.#insert(events);
    });
  }

  /**
   * Stores the missing events that can still be read in the damaged files, or that `inMemory` has. Rejects
   * with CANNOT_WRITE.
   */
  salvage(missing: () => readonly OffsetRange[], inMemory: () => readonly StoredEvent[]): Promise<void> {
    return this.#change(async () => {
      if (this.#hasEnded) return;
      for (const run of runsWithin(missing(), inMemory())) await this.#insert(run);
      const location = { disk: this.#disk, folder: this.#folder, prefix: tagOf(this.#logId) };
      for await (const events of damagedEvents(location, eventType))
        for (const run of runsWithin(missing(), events)) await this.#insert(run);
    });
  }

  /** Stores consecutive events that are missing. */
  async #insert(events: readonly StoredEvent[]): Promise<void> {
    const first = events[0]!.offset;
    const before = this.#ranges.find((range) => lastOf(range) + 1 === first);
    const range = before ?? (await this.#openRange(first));
    for (let at = 0; at < events.length; at += insertedMax)
      await appendTo(range, events.slice(at, at + insertedMax));
  }

  /**
   * Reads events starting at `offset`, stopping at the end of the `SegmentLog` that holds them. Returns `[]`
   * if they are not on this disk or turn out to be damaged. Rejects with CANNOT_WRITE if a damaged file
   * cannot be renamed.
   */
  async read(offset: number, { limit, bytesMax }: PageLimits): Promise<StoredEvent[]> {
    const range = this.#rangeOf(offset);
    if (range === undefined) return [];
    try {
      const records = await range.read(offset, limit, bytesMax);
      return records.map(({ position, body }) => new StoredEvent(position, body));
    } catch (error) {
      await this.#cutDamage(range, error);
      return [];
    }
  }

  /**
   * Reads all files again to find damage. Damaged events then count as missing. Rejects with CANNOT_WRITE if
   * a damaged file cannot be renamed.
   */
  async verify(): Promise<void> {
    const verified = new Set<SegmentLog>();
    for (;;) {
      const range = this.#ranges.find((each) => !verified.has(each));
      if (range === undefined) return;
      verified.add(range);
      await range.verify().catch((error: unknown) => this.#cutDamage(range, error));
    }
  }

  /** Deletes the files that contain only events before `firstKept`. Rejects with CANNOT_WRITE. */
  trim(firstKept: number): Promise<void> {
    return this.#change(async () => {
      const trimmed = this.#ranges.slice(0, -1).filter((range) => lastOf(range) < firstKept);
      this.#ranges = this.#ranges.filter((range) => !trimmed.includes(range));
      for (const range of trimmed) await range.destroy();
      for (const range of this.#ranges) await range.trim(firstKept);
    });
  }

  close(): Promise<void> {
    return this.#change(() => this.#end('close'));
  }

  /** Deletes all files. Rejects with CANNOT_WRITE. */
  destroy(): Promise<void> {
    return this.#change(() => this.#end('destroy'));
  }

  async #end(how: 'close' | 'destroy'): Promise<void> {
    this.#hasEnded = true;
    this.writeNow();
    // Ignore a failure to create the newest `SegmentLog`, because `#replaceLive` has already reported it to
    // its caller.
    await this.#live.catch(() => {});
    for (const range of this.#ranges) await range[how]();
  }

  /** Runs a change to the files after all earlier changes have finished. */
  #change(run: () => Promise<void>): Promise<void> {
    const done = this.#changes.then(run);
    this.#changes = done.catch(() => {});
    return done;
  }

  #replaceLive(first: number): Promise<SegmentLog> {
    this.writeNow();
    this.#live = this.#live.then(async (old) => {
      await old.settled();
      return this.#openRange(first);
    });
    return this.#live;
  }

  /**
   * Handles an error that occurred while reading a `SegmentLog`. If a file is damaged or was deleted, its
   * events count as missing from then on. A trimmed file is ignored, and other errors are thrown again.
   */
  async #cutDamage(range: SegmentLog, error: unknown): Promise<void> {
    const isGone = isExpected(error, 'OFFSET_TRIMMED');
    const damage = isGone || isExpected(error, 'DISK_DAMAGED') ? (error.data as LogCorruption | null) : null;
    if (isGone && (!damage || damage.from < range.first)) return;
    if (damage === null) throw error;
    await this.#change(async () => {
      // Do nothing if another reader has found the same damage first and has already replaced this range.
      if (this.#hasEnded || !this.#ranges.includes(range)) return;
      this.#isSplitting = true;
      try {
        await this.#splitRange(range, damage);
      } catch (cause) {
        const text = `cannot rename the damaged file ${damage.file}: ${messageOf(cause)}`;
        throw new ExpectedError('CANNOT_WRITE', text, { cause });
      } finally {
        this.#isSplitting = false;
      }
    });
  }

  /**
   * Splits a `SegmentLog` at a damaged segment file, by moving the later segments into a new `SegmentLog`.
   * The earlier part is then reopened, which sets the damaged records aside. The events of both parts cannot
   * be read until the split is done.
   */
  async #splitRange(range: SegmentLog, damage: LogCorruption): Promise<void> {
    this.#damage.push(damage);
    if (range === (await this.#live)) await this.#replaceLive(this.last + 1);
    this.#ranges = this.#ranges.filter((other) => other !== range);
    await range.close();
    const { number, first } = parseName(damage.file);
    const from = this.#place(number);
    const to = this.#place(this.#nextNumber++);
    // Without the hint file, damage in the last write looks like an incomplete write, which is cut off.
    if ((await listSegments(from)).includes(first)) await copyAsDamaged(from, damage.file);
    // Delete the hint file, which tells how far this `SegmentLog` is durable. Otherwise the events that are
    // moved to the new `SegmentLog` below would look lost.
    await this.#disk.remove(`${this.#folder}/${from.prefix}hint`);
    let moved: number | null = null;
    // Move the last segment first. If the process crashes in between, neither the old nor the new
    // `SegmentLog` then lacks a segment in the middle.
    for (const segment of (await listSegments(from)).reverse()) {
      if (segment <= first) break;
      await this.#disk.rename(segmentPath(from, segment), segmentPath(to, segment));
      await this.#disk.syncFolder(this.#folder);
      moved = segment;
    }
    await this.#openRange(first, number);
    if (moved !== null) await this.#openRange(moved, parseName(to.prefix).number);
  }

  /**
   * Lists the `SegmentLog`s on disk, each with its number and first offset, sorted by that offset. Deletes
   * the files of other event logs, which a restored snapshot can leave behind.
   */
  async #findRanges(): Promise<{ number: number; first: number }[]> {
    const ranges = new Map<number, { number: number; first: number }>();
    const names = await this.#disk.list(this.#folder).catch((error: unknown) => {
      throw readError(this.#folder, error);
    });
    for (const name of names) {
      if (!namePattern.test(name)) continue;
      const range = parseName(name);
      if (!name.startsWith(tagOf(this.#logId))) await this.#remove(`${this.#folder}/${name}`);
      else if (!ranges.has(range.number)) ranges.set(range.number, range);
    }
    return [...ranges.values()].sort((a, b) => a.first - b.first);
  }

  async #remove(path: string): Promise<void> {
    await this.#disk.remove(path).catch((error: unknown) => {
      throw writeError(path, error);
    });
  }

  async #openRange(
    first: number,
    number = this.#nextNumber,
    onEvent?: (event: StoredEvent) => void,
  ): Promise<SegmentLog> {
    // Reserve the number for the file names before the first await, because two `SegmentLog`s can be opened
    // at the same time and must not share a number.
    this.#nextNumber = Math.max(this.#nextNumber, number + 1);
    const { segmentBytes = 8 * 1024 * 1024, clock } = this.#options;
    const options = {
      owner: { log: this.#logId },
      prefix: this.#place(number).prefix,
      scan: 'last',
      firstPosition: first,
      segmentBytes,
      ...(clock && { clock }),
    } as const;
    const range = await SegmentLog.open(this.#disk, this.#folder, options, {
      record: ({ type, position, body }) => {
        if (type !== eventType) throw unknownRecord(type);
        onEvent?.(new StoredEvent(position, Buffer.from(body)));
      },
    });
    if (range.damage) {
      if (!this.#damage.some(({ file }) => file === range.damage?.file)) this.#damage.push(range.damage);
      await range.setAside();
    }
    this.#ranges.push(range);
    this.#ranges.sort((a, b) => a.first - b.first);
    return range;
  }

  #place(number: number): LogLocation {
    const prefix = `${tagOf(this.#logId)}-${String(number).padStart(6, '0')}-`;
    return { disk: this.#disk, folder: this.#folder, prefix };
  }

  #rangeOf(offset: number): SegmentLog | undefined {
    return this.#ranges.find((range) => range.first <= offset && offset <= range.flushed);
  }
}

/** Returns the last offset in a `SegmentLog`, durable or not; `first - 1` if it is empty. */
function lastOf(range: SegmentLog): number {
  return range.next - 1;
}

function appendTo(range: SegmentLog, events: readonly StoredEvent[]): Promise<void> {
  return range.append(events.map(({ json }) => ({ type: eventType, body: json })));
}

/**
 * Matches the name of an event file. The name consists of a checksum of the log id, the number of the
 * `SegmentLog`, and either the segment's first offset or `hint`.
 */
const namePattern = /([0-9a-f]{8})-(\d{6})-(\d*)[^/]*$/;

function parseName(path: string): { number: number; first: number } {
  const [, , number, first] = namePattern.exec(path) ?? [];
  return { number: Number(number), first: Number(first) };
}

/** Eight hexadecimal digits for a log id, to keep file names short; the segments contain the whole id. */
function tagOf(logId: string): string {
  return crc32(logId).toString(16).padStart(8, '0');
}

function unknownRecord(type: number): ExpectedError {
  const text = `the event log has a record of type ${type}, which this version does not support: start the newer version again`;
  return new ExpectedError('VERSION_TOO_OLD', text);
}
