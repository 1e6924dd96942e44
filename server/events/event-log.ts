/**
 * The event log: all health events in order, with the consecutive offsets 1, 2, 3 … that the state machine
 * assigns.
 *
 * An event can be read as soon as it is appended, even before it is on disk, because it is committed in the
 * durable Raft log. A snapshot waits for `flushed`. After a restart the state machine applies the end of the
 * Raft log again. Events that are already stored are then compared with the stored copy instead of being
 * written twice.
 *
 * So the events are written behind the Raft log, in batches. After a crash, the disk may lack the newest
 * events that subscribers have seen. The repair commands therefore also ask the Raft log, which
 * has the commit index and `RaftLogStore.publishedOffset`.
 */
import { assert } from '../../proto/assert.ts';
import { ExpectedError, isExpected } from '../../proto/errors.ts';
import type { ServerId } from '../../proto/raft/raft.ts';
import { StoredEvent } from '../../proto/rpc/event-page.ts';
import type { Disk } from '../../proto/runtime/host.ts';
import type { LogCorruption } from '../../proto/runtime/store/disk-errors.ts';
import type { ClosedSegment } from '../../proto/runtime/store/segment-log.ts';
import type { HealthEvent } from '../../proto/schema/event.ts';
import { type Gap, gapAt, nextOffsetAfterGap, type OffsetRange, withGap } from '../state/fsm/offset-gaps.ts';
import { DiskPages } from './disk-pages.ts';
import { EventCache, type PageLimits } from './event-cache.ts';
import { LogRanges, type LogRangesOptions } from './log-ranges.ts';
import { WaitingSubscribers } from './waiting-subscribers.ts';

/** The event offsets as the state machine knows them: `State.events` of a snapshot or of a new cluster. */
export interface LogPosition {
  readonly logId: string;
  /** Offset of the oldest event that retention has not removed. */
  readonly first: number;
  /** Last offset; 0 before the first event. */
  readonly last: number;
  readonly gaps: readonly Gap[];
}

/** Events that no running server has, but that a server which cannot be asked now may have. */
export interface AwaitedEvents extends OffsetRange {
  readonly servers: readonly ServerId[];
  readonly sinceMs: number;
}

export interface EventLogOptions extends LogRangesOptions {
  /** Size of the in-memory cache of the newest events, in bytes of JSON. Default 4 MiB. */
  readonly memoryBytesMax?: number;
}

/**
 * How many stored events are read at once, to compare them with events that are appended again after a
 * restart.
 */
const comparedPage: PageLimits = { limit: 500, bytesMax: 1024 * 1024 };

/**
 * The keys that say which event this is. The others, such as `Output`, may differ between two copies of one
 * event: after an upgrade, a server replays entries whose events were written by a version with other wording
 * or other keys.
 */
const identifyingKeys = ['Time', 'Kind', 'Node', 'Service', 'Check', 'From', 'To'] as const;

export class EventLog {
  /** The pages that subscribers have read from disk. */
  readonly diskPages = new DiskPages();
  /**
   * Called once if the log cannot be written, or if it contains an event that differs from the committed one.
   */
  onFault: ((error: ExpectedError) => void) | null = null;

  /** Set by `findLostEvents`. */
  awaited: AwaitedEvents | null = null;

  readonly subscribers = new WaitingSubscribers();
  readonly #disk: Disk;
  readonly #folder: string;
  readonly #options: EventLogOptions;
  readonly #listeners = new Set<() => void>();
  #ranges!: LogRanges;
  #recent!: EventCache;
  #position!: LogPosition;
  #fault: ExpectedError | null = null;
  /** Resolves when the write of the newest events has become durable or has failed. */
  #written: Promise<void> = Promise.resolve();
  /**
   * Events that were appended again although they are already on disk, and still have to be compared with the
   * stored copy.
   */
  #repeated: StoredEvent[] = [];
  #comparing: Promise<void> | null = null;
  /** The length of `damage` at the last `salvage`; -1 before the first. */
  #salvagedDamage = -1;

  private constructor(disk: Disk, folder: string, options: EventLogOptions) {
    this.#disk = disk;
    this.#folder = folder;
    this.#options = options;
  }

  /**
   * Opens the events of a server whose state machine is at `position`. Events that should be on this disk and
   * are not become `missing`. Rejects with CANNOT_WRITE, DISK_FOREIGN, or DISK_DAMAGED when the disk reports
   * an error.
   */
  static async open(
    disk: Disk,
    folder: string,
    position: LogPosition,
    options: EventLogOptions = {},
  ): Promise<EventLog> {
    const log = new EventLog(disk, folder, options);
    await log.#open(position);
    return log;
  }

  get logId(): string {
    return this.#position.logId;
  }

  /**
   * The lowest offset from which this server has every event. It rises when retention trims the log, and
   * falls when missing events are fetched.
   */
  get first(): number {
    return Math.max(this.#position.first, this.#ranges.firstContiguous(this.#position.gaps));
  }

  /**
   * Offset of the newest event; 0 before the first event. It is ahead of the state machine while that replays
   * the Raft log after a restart.
   */
  get last(): number {
    return this.#ranges.last;
  }

  /** Last offset that is durable. */
  get flushedOffset(): number {
    return this.#ranges.flushed;
  }

  /**
   * The corruption found so far. The affected files were renamed to `….damaged`, and their events count as
   * missing.
   */
  get damage(): readonly LogCorruption[] {
    return this.#ranges.damage;
  }

  /** See `LogRanges.repairing`. */
  get repairing(): Promise<unknown> | null {
    return this.#ranges.repairing;
  }

  get closedSegments(): ClosedSegment[] {
    return this.#ranges.closedSegments;
  }

  /** The next events to fetch from another server; null when this server has all that retention keeps. */
  get missing(): OffsetRange | null {
    return this.#ranges.missing(this.#position.first, this.#position.gaps);
  }

  /** All events that are still to be fetched, oldest first. */
  get allMissing(): OffsetRange[] {
    return this.#ranges.allMissing(this.#position.first, this.#position.gaps);
  }

  /**
   * The events that this server certainly lacks, including those that it has found to be lost on all servers.
   * Undefined as long as `salvage` may still find some of them.
   */
  get lacking(): OffsetRange[] | undefined {
    const skipped = this.#position.gaps.filter(({ isLost }) => !isLost);
    const isCertain =
      !this.repairing && (this.missing === null || this.#salvagedDamage === this.damage.length);
    return isCertain ? this.#ranges.allMissing(this.#position.first, skipped) : undefined;
  }

  /** The gaps of the state machine, and the lost events that the leader has not recorded yet. */
  get gaps(): readonly Gap[] {
    return this.#position.gaps;
  }

  /** Whether this server can read the event without another server. That includes some events before `first`. */
  holds(offset: number): boolean {
    return offset >= this.first || this.#ranges.holds(offset);
  }

  /** Returns the gap (a range of skipped offsets) that contains this offset, or undefined. */
  gapAt(offset: number): Gap | undefined {
    return gapAt(this.#position.gaps, offset);
  }

  /** Adds a gap: offsets that the state machine has skipped, or earlier events that no server has any more. */
  skip(gap: Gap): void {
    if (this.#fault) throw this.#fault;
    this.#position = { ...this.#position, gaps: withGap(this.#position.gaps, gap) };
    if (gap.to > this.last) {
      assert(gap.from === this.last + 1, `a gap from ${gap.from} after ${this.last}`);
      this.#onWritten(this.#ranges.skip(gap.to + 1));
    } else if (!gap.isLost) return;
    this.subscribers.wakeAll();
    this.#notify();
  }

  /** Appends events in the order of the state machine. Throws CANNOT_WRITE or DISK_DAMAGED after a fault. */
  append(events: readonly HealthEvent[]): void {
    if (this.#fault) throw this.#fault;
    const added: StoredEvent[] = [];
    for (const event of events) {
      const last = this.last + added.length;
      assert(event.Offset <= last + 1, () => `event ${event.Offset} after ${last}`);
      if (event.Offset <= last) this.#compareLater(StoredEvent.from(event));
      else added.push(StoredEvent.from(event));
    }
    if (added.length === 0) return;
    this.#onWritten(this.#ranges.append(added));
    for (const event of added) this.#recent.append(event);
    this.subscribers.announce(added);
    this.#notify();
  }

  /**
   * Resolves when all appended events are durable, and all events that were appended again have been compared
   * with their stored copy. Rejects after a fault.
   */
  async flushed(): Promise<void> {
    this.#ranges.writeNow();
    await this.#written;
    await this.#comparing;
    if (this.#fault) throw this.#fault;
  }

  /**
   * Reads the events after the offset `after`, possibly fewer than `limits` allow; `[]` at the end of the
   * log. Gaps are skipped silently, and `gapAt` tells where they are. Rejects with OFFSET_TRIMMED if this
   * server does not have the next event. The error's `data.first` is the first offset from which this server
   * has all events.
   */
  async read(after: number, limits: PageLimits): Promise<readonly StoredEvent[]> {
    const recent = this.readRecent(after, limits);
    if (recent) return recent;
    const next = nextOffsetAfterGap(this.#position.gaps, after + 1);
    const events = await this.#orFault(this.#ranges.read(next, limits));
    if (events.length === 0) throw this.#notStored(next);
    return events;
  }

  /**
   * Reads events like `read`, but synchronously from memory. Returns undefined if the next event must be read
   * from disk.
   */
  readRecent(after: number, limits: PageLimits): readonly StoredEvent[] | undefined {
    const next = nextOffsetAfterGap(this.#position.gaps, after + 1);
    if (next > this.last) return [];
    if (next < this.#position.first) throw this.#notStored(next);
    const recent = this.#recent.read(next, limits);
    if (!recent && !this.#ranges.holds(next)) throw this.#notStored(next);
    return recent;
  }

  /** Reads all files again, to find damage before a reader does. Damaged events become missing. */
  verify(): Promise<void> {
    return this.#orFault(this.#ranges.verify());
  }

  /** Stores the missing events that are still in memory, or readable in a damaged file. */
  async salvage(): Promise<void> {
    const { length } = this.damage;
    if (length === this.#salvagedDamage) return;
    await this.#orFault(
      this.#ranges.salvage(
        () => this.allMissing,
        () => this.#recent.all,
      ),
    );
    this.#salvagedDamage = length;
  }

  /**
   * Calls the listener after each append, and when there is a new gap or new damage. Returns a function that
   * removes it.
   */
  onAppend(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Removes the events before `firstKept`. They become unreadable immediately, and the promise resolves when
   * their files are deleted.
   */
  async trim(firstKept: number): Promise<void> {
    if (firstKept <= this.#position.first) return;
    const gaps = this.#position.gaps.filter(({ to }) => to >= firstKept);
    this.#position = { ...this.#position, first: firstKept, gaps };
    await this.#ranges.trim(firstKept).catch((error: unknown) => this.#fail(error));
  }

  /**
   * Stores events fetched from another server, which must start at the beginning of `missing`. Resolves when
   * they are durable.
   */
  async backfill(events: readonly StoredEvent[]): Promise<void> {
    if (events.length === 0) return;
    const { missing } = this;
    assert(missing, 'events are missing');
    await this.#ranges.backfill(missing, events);
  }

  /**
   * Makes the event log continue from the offsets of a snapshot that has replaced the state. If the snapshot
   * belongs to another event log, all stored events are deleted.
   */
  async reset(position: LogPosition): Promise<void> {
    await this.flushed();
    if (position.logId === this.logId) {
      this.#position = { ...position, first: this.#position.first };
      await this.#ranges.begin(position.last + 1);
      await this.trim(position.first);
    } else {
      await this.#ranges.destroy();
      await this.#open(position);
    }
    this.subscribers.wakeAll();
    this.#notify();
  }

  async close(): Promise<void> {
    await this.#ranges.close();
  }

  async #open(position: LogPosition): Promise<void> {
    const recent = new EventCache(this.#options.memoryBytesMax ?? 4 * 1024 * 1024);
    const start = { logId: position.logId, next: position.last + 1 };
    this.#ranges = await LogRanges.open(this.#disk, this.#folder, start, this.#options, (event) => {
      recent.append(event);
      recent.shrink(event.offset);
    });
    this.#recent = recent;
    this.#salvagedDamage = -1;
    // Copy the position, because the state machine keeps changing the original object.
    this.#position = { ...position };
    await this.#ranges.trim(position.first);
  }

  #onWritten(written: Promise<void>): void {
    this.#written = written.then(
      () => this.#recent.shrink(this.flushedOffset),
      (error: unknown) => this.#fail(error),
    );
  }

  #notify(): void {
    for (const listener of this.#listeners) listener();
  }

  /**
   * Compares an event that is appended again with the stored copy. The same event is normal after a restart,
   * but a different event at that offset is a fault.
   */
  #compareLater(event: StoredEvent): void {
    const known = this.#recent.get(event.offset);
    if (known) {
      this.#compare(known, event);
      return;
    }
    this.#repeated.push(event);
    this.#comparing ??= this.#compareRepeated().catch((error: unknown) => this.#fail(error));
  }

  async #compareRepeated(): Promise<void> {
    let page: readonly StoredEvent[] = [];
    // More events can be added to `#repeated` while a page is being read, and this loop handles those too.
    for (const event of this.#repeated) {
      let stored = page[event.offset - (page[0]?.offset ?? 0)];
      if (!stored) {
        page = await this.#ranges.read(event.offset, comparedPage);
        [stored] = page;
      }
      if (stored) this.#compare(stored, event);
    }
    this.#repeated = [];
    this.#comparing = null;
  }

  #compare(stored: StoredEvent, again: StoredEvent): void {
    if (Buffer.compare(stored.json, again.json) === 0) return;
    if (identifyingKeys.every((key) => stored.event[key] === again.event[key])) return;
    const text = `${this.#folder}: event ${again.offset} on this disk differs from the committed event`;
    this.#fail(new ExpectedError('DISK_DAMAGED', text, { data: { from: again.offset, to: again.offset } }));
  }

  #notStored(offset: number): ExpectedError {
    const { first } = this;
    const text = `event ${offset} is no longer stored; the oldest available event is ${first}`;
    return new ExpectedError('OFFSET_TRIMMED', text, { data: { first } });
  }

  /**
   * Awaits a read, and reports CANNOT_WRITE as a fault of the log. A read fails that way when it finds a
   * damaged file and cannot rename it.
   */
  async #orFault<T>(reading: Promise<T>): Promise<T> {
    const damageBefore = this.damage.length;
    try {
      return await reading;
    } catch (error) {
      if (isExpected(error, 'CANNOT_WRITE')) this.#fail(error);
      throw error;
    } finally {
      if (this.damage.length > damageBefore) this.#notify();
    }
  }

  #fail(error: unknown): void {
    if (this.#fault) return;
    this.#fault = error as ExpectedError;
    this.onFault?.(this.#fault);
  }
}
