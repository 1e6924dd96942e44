/**
 * All health events in order, with the consecutive offsets that the state machine gives them: 1, 2, 3 …
 *
 * An event can be read as soon as it was appended, before it is on disk: it is committed, and the Raft log is durable. A
 * snapshot waits for `flushed`. After a restart the state machine applies the end of the Raft log again: events that are
 * already stored are compared and not written twice.
 */
import { isDeepStrictEqual } from 'node:util';
import { assert } from '../../proto/assert.ts';
import { ExpectedError, isExpected } from '../../proto/errors.ts';
import type { Disk } from '../../proto/host.ts';
import type { HealthEvent } from '../../proto/schema/event.ts';
import type { LogCorruption } from '../../proto/store/disk-errors.ts';
import { type Gap, gapAt, nextOffsetAfterGap } from '../fsm/offset-gaps.ts';
import { EventCache, type PageLimits, StoredEvent } from './event-cache.ts';
import { LogRanges, type LogRangesOptions, type OffsetRange } from './log-ranges.ts';

/** Position of the state machine: `State.events` of a snapshot or of a new cluster. */
export interface LogPosition {
  readonly logId: string;
  /** First offset that retention keeps. */
  readonly first: number;
  /** Last offset; 0 before the first event. */
  readonly last: number;
  readonly gaps: readonly Gap[];
}

export interface EventLogOptions extends LogRangesOptions {
  /** Bytes of JSON of the newest events in memory. Default 4 MiB. */
  readonly memoryBytesMax?: number;
}

/** Events that are read at once to compare them with repeated ones. */
const comparedPage: PageLimits = { limit: 500, bytesMax: 1024 * 1024 };

export class EventLog {
  /** Called once, when the log cannot be written or contains another event than the servers agreed on. */
  onFault: ((error: ExpectedError) => void) | null = null;

  readonly #disk: Disk;
  readonly #folder: string;
  readonly #options: EventLogOptions;
  readonly #listeners = new Set<() => void>();
  #ranges!: LogRanges;
  #recent!: EventCache;
  #position!: LogPosition;
  #fault: ExpectedError | null = null;
  /** Resolves when the newest events are durable or have failed. */
  #written: Promise<void> = Promise.resolve();
  /** Events on disk that were appended again and have not been compared yet. */
  #repeated: StoredEvent[] = [];
  #comparing: Promise<void> | null = null;

  private constructor(disk: Disk, folder: string, options: EventLogOptions) {
    this.#disk = disk;
    this.#folder = folder;
    this.#options = options;
  }

  /**
   * Opens the events of a server whose state machine is at `position`. Events that should be on this disk and are not become
   * `missing`. Rejects with CANNOT_WRITE, DISK_FOREIGN, or DISK_DAMAGED when the disk reports an error.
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

  /** First offset from which on this server has all events. Rises with retention and falls when missing events were fetched. */
  get first(): number {
    return Math.max(this.#position.first, this.#ranges.firstContiguous(this.#position.gaps));
  }

  /** Last offset; 0 before the first event. Ahead of the state machine while that applies the Raft log again. */
  get last(): number {
    return this.#ranges.last;
  }

  /** Last offset that is durable. */
  get flushedOffset(): number {
    return this.#ranges.flushed;
  }

  /** Damage found so far. The files were renamed to `….damaged`; their events are missing. */
  get damage(): readonly LogCorruption[] {
    return this.#ranges.damage;
  }

  /** The next events to fetch from another server; null when this server has all that retention keeps. */
  get missing(): OffsetRange | null {
    return this.#ranges.missing(this.#position.first, this.#position.gaps);
  }

  /** The gap that contains this offset. */
  gapAt(offset: number): Gap | undefined {
    return gapAt(this.#position.gaps, offset);
  }

  /** The state machine skipped these offsets; the next event follows them. */
  skip(gap: Gap): void {
    if (this.#fault) throw this.#fault;
    const { gaps } = this.#position;
    if (!gapAt(gaps, gap.from)) this.#position = { ...this.#position, gaps: [...gaps, gap] };
    if (gap.to <= this.last) return;
    assert(gap.from === this.last + 1, `a gap from ${gap.from} after ${this.last}`);
    this.#onWritten(this.#ranges.skip(gap.to + 1));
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
    this.#notify();
  }

  /** Resolves when all appended events are durable and all repeated ones have been compared. Rejects after a fault. */
  async flushed(): Promise<void> {
    await this.#written;
    await this.#comparing;
    if (this.#fault) throw this.#fault;
  }

  /**
   * The events that follow `after`, possibly fewer than `limits` allow; `[]` at the end of the log. Skips a gap: `gapAt` tells
   * where there is one. Rejects with OFFSET_TRIMMED when this server does not have the next event; `data.first` is the first
   * offset from which on it has all.
   */
  async read(after: number, limits: PageLimits): Promise<readonly StoredEvent[]> {
    const recent = this.readRecent(after, limits);
    if (recent) return recent;
    const next = nextOffsetAfterGap(this.#position.gaps, after + 1);
    const events = await this.#orFault(this.#ranges.read(next, limits));
    if (events.length === 0) throw this.#notStored(next);
    return events;
  }

  /** As `read`, without waiting; undefined when the next event has to be read from disk. */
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

  /** Calls the listener after each append. Returns a function that removes it. */
  onAppend(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Removes the events before `firstRetained`. Readers no longer get them at once; resolves when the files are deleted. */
  async trim(firstKept: number): Promise<void> {
    if (firstKept <= this.#position.first) return;
    const gaps = this.#position.gaps.filter(({ to }) => to >= firstKept);
    this.#position = { ...this.#position, first: firstKept, gaps };
    await this.#ranges.trim(firstKept).catch((error: unknown) => this.#fail(error));
  }

  /** Stores events of another server at the beginning of `missing`. Resolves when they are durable. */
  async backfill(events: readonly StoredEvent[]): Promise<void> {
    if (events.length === 0) return;
    const { missing } = this;
    assert(missing, 'events are missing');
    await this.#ranges.backfill(missing, events);
  }

  /** Follows a snapshot that replaced the state. With another log id, all stored events are deleted. */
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
    // A copy, because the state machine changes its own.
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

  /** The same event again is normal after a restart; a different event with its offset is a fault. */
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
    // The list can grow while a page is read.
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
    // An updated program may write the keys in another order, which is no difference.
    if (Buffer.compare(stored.json, again.json) === 0 || isDeepStrictEqual(stored.event, again.event)) return;
    const text = `${this.#folder}: event ${again.offset} on this disk differs from the committed event`;
    this.#fail(new ExpectedError('DISK_DAMAGED', text, { data: { from: again.offset, to: again.offset } }));
  }

  #notStored(offset: number): ExpectedError {
    const { first } = this;
    const text = `event ${offset} is no longer stored; the oldest available event is ${first}`;
    return new ExpectedError('OFFSET_TRIMMED', text, { data: { first } });
  }

  /** Reading finds damage, and a damaged file that cannot be renamed is a fault. */
  async #orFault<T>(reading: Promise<T>): Promise<T> {
    try {
      return await reading;
    } catch (error) {
      if (isExpected(error, 'CANNOT_WRITE')) this.#fail(error);
      throw error;
    }
  }

  #fail(error: unknown): void {
    if (this.#fault) return;
    this.#fault = error as ExpectedError;
    this.onFault?.(this.#fault);
  }
}
