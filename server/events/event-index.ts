/**
 * Index of the event log in memory, so that histories and searches do not read the whole log. Each server
 * extends it in the background, and a query waits until it is complete. After a start, it takes the
 * closed segments of the log from `IndexFiles`.
 */

import { isExpected } from '../../proto/errors.ts';
import type { StoredEvent } from '../../proto/rpc/event-page.ts';
import type { LeaderLossTime } from '../../proto/rpc/rpc.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import { forEachSliced } from '../../proto/runtime/slices/lists.ts';
import { runSliced, type SliceClock } from '../../proto/runtime/slices/scheduler.ts';
import { every } from '../../proto/runtime/tasks/tasks.ts';
import type { HealthEvent } from '../../proto/schema/event.ts';
import type { PageLimits } from './event-cache.ts';
import type { EventLog } from './event-log.ts';
import { IndexColumns, type IndexedEvent } from './index-columns.ts';
import type { IndexFiles } from './index-files.ts';
import type { EventSource } from './subscription.ts';

export type IndexSource = Pick<EventSource, 'logId' | 'first' | 'last' | 'read'> &
  Partial<Pick<EventLog, 'repairing' | 'damage'>>;

const page: PageLimits = { limit: 1_000, bytesMax: 1024 * 1024 };
/**
 * Default for the maximum number of indexed events, which take 140 MB. If the log is longer, its oldest
 * events are not indexed.
 */
const eventsMaxDefault = 5_000_000;
/**
 * New events are indexed at this interval, and whenever `addedMax` have been added. They are then still in
 * memory, and need not be read and parsed again.
 */
const intervalMs = 10_000;
const addedMax = 1_000;
/** Takes a few milliseconds. */
const skippedMax = 100_000;

export class EventIndex {
  readonly #source: IndexSource;
  readonly #clock: SliceClock;
  readonly #eventsMax: number;
  readonly #files: IndexFiles | undefined;
  #columns = new IndexColumns(1);
  #logId = '';
  /** The event log's first offset when the index last read it. */
  #sourceFirst = 1;
  /** How much damage the event log had found at that time. */
  #sourceDamage = 0;
  #last = 0;
  #working: Promise<boolean> | null = null;

  constructor(source: IndexSource, clock: SliceClock, eventsMax = eventsMaxDefault, files?: IndexFiles) {
    this.#files = files;
    this.#source = source;
    this.#clock = clock;
    this.#eventsMax = eventsMax;
  }

  /** The indexed events. This object is replaced when the index is rebuilt. */
  get columns(): IndexColumns {
    return this.#columns;
  }

  /** Last indexed offset. */
  get last(): number {
    return this.#last;
  }

  /** Periods without a leader, oldest first. */
  get leaderLosses(): readonly LeaderLossTime[] {
    return this.#columns.leaderLosses;
  }

  /**
   * Indexes the events up to the end of the log, unless `signal` aborts. Simultaneous calls share the work.
   */
  async catchUp(signal?: AbortSignal): Promise<void> {
    // The shared work ends early if the signal of another caller aborts.
    for (let isComplete = false; !isComplete && !signal?.aborted;) {
      this.#working ??= this.#readOn(signal).finally(() => {
        this.#working = null;
      });
      isComplete = await this.#working;
    }
  }

  /**
   * Keeps the index up to date in the background until `signal` aborts. `log` is the source of this index.
   */
  follow(clock: Clock, log: Pick<EventLog, 'onAppend' | 'verify'>, signal: AbortSignal): Promise<void> {
    const wakeEarly = (wake: () => void) => {
      const dueOffset = this.#source.last + addedMax;
      return log.onAppend(() => {
        // The first run loads the whole index, which can wait while a server starts.
        if (this.#source.last >= dueOffset && this.#logId !== '') wake();
      });
    };
    let isVerified = false;
    return every({ clock, signal, intervalMs, wakeEarly }, async () => {
      await this.catchUp(signal);
      await this.#files?.update(({ first, last }) =>
        this.#logId === this.#source.logId ? this.#columns.part(first, last) : null,
      );
      if (isVerified || signal.aborted) return;
      // Nothing else reads the segments whose index is stored, and other servers may still have what is damaged.
      isVerified = true;
      await log.verify();
    });
  }

  /** The stored events that follow `after`; `[]` if they have been trimmed in the meantime. */
  async read(after: number, limits: PageLimits): Promise<readonly StoredEvent[]> {
    try {
      return await this.#source.read(after, limits);
    } catch (error) {
      if (isExpected(error, 'OFFSET_TRIMMED')) return [];
      throw error;
    }
  }

  /** Returns the end of the run of indexed events after `after` that have none of these kinds. */
  skipOthers(after: number, kinds: ReadonlySet<string>): number {
    if (this.#source.logId !== this.#logId) return after;
    let at = after;
    for (let kind = this.#columns.kindAt(at + 1); kind && !kinds.has(kind) && at - after < skippedMax;)
      kind = this.#columns.kindAt(++at + 1);
    return at;
  }

  /** Returns the indexed fields of an event, or undefined if it is not indexed yet. */
  entryAt(offset: number): IndexedEvent | undefined {
    return this.#source.logId === this.#logId ? this.#columns.entryAt(offset) : undefined;
  }

  /** Reads one event; null if it has been trimmed. */
  async event(offset: number): Promise<HealthEvent | null> {
    const [stored] = await this.read(offset - 1, { limit: 1, bytesMax: 1 });
    return stored?.event ?? null;
  }

  /** Returns false if `signal` has aborted. */
  async #readOn(signal: AbortSignal | undefined): Promise<boolean> {
    const source = this.#source;
    while (!signal?.aborted) {
      while (source.repairing) await source.repairing;
      // Rebuild the index if the log was replaced, if older events were fetched from another server, or if
      // indexed events may be lost.
      const damage = source.damage?.length ?? 0;
      if (source.logId !== this.#logId || source.first < this.#sourceFirst || damage > this.#sourceDamage)
        this.#begin();
      this.#sourceDamage = damage;
      this.#sourceFirst = source.first;
      this.#columns.trim(source.first, this.#eventsMax);
      this.#last = Math.max(this.#last, source.first - 1);
      if (this.#last >= source.last) return true;
      const part = await this.#files?.read(this.#last + 1);
      if (part) {
        this.#last = await runSliced(this.#clock, this.#columns.addPart(part, this.#last + 1));
        continue;
      }
      const events = await this.read(this.#last, page);
      if (events.length === 0 && source.first <= this.#last + 1) return true;
      await runSliced(
        this.#clock,
        forEachSliced(events, ({ event }) => this.#take(event)),
      );
    }
    return false;
  }

  #begin(): void {
    this.#columns = new IndexColumns(this.#source.first);
    this.#logId = this.#source.logId;
    this.#last = 0;
  }

  #take(event: HealthEvent): void {
    this.#columns.add(event);
    this.#last = event.Offset;
  }
}
