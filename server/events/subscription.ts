/**
 * Streams the event log to one subscriber. A subscriber has no queue, only a position in the log, and reads
 * the next page when it is ready. Comparing its position with the last offset tells whether there are more
 * events, so no event can be missed between reading and waiting.
 *
 *   position < last ──▶ read a page          position = last ──▶ wait for an event that may match
 */

import { ExpectedError, isExpected } from '../../proto/errors.ts';
import { anyEvent, type FilterKeys } from '../../proto/filter/filter-index.ts';
import { type PageOrMessage, pageOf, type StoredEvent } from '../../proto/rpc/event-page.ts';
import type { RpcCalls } from '../../proto/rpc/rpc.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import { runPromptly } from '../../proto/runtime/slices/scheduler.ts';
import { sleep } from '../../proto/runtime/tasks/notifier.ts';
import type { StreamMessage } from '../../proto/schema/event.ts';
import { keepaliveMs, skippedMax } from '../../proto/schema/stream-position.ts';
import type { PageLimits } from './event-cache.ts';
import type { EventLog } from './event-log.ts';
import type { Wait } from './waiting-subscribers.ts';

/** The part of `EventLog` that subscriptions use. */
export type EventSource = Pick<
  EventLog,
  'logId' | 'first' | 'last' | 'diskPages' | 'gapAt' | 'holds' | 'read' | 'readRecent' | 'subscribers'
>;

export interface SubscriptionPorts {
  readonly source: EventSource;
  readonly clock: Clock;
  /**
   * Returns the oldest offset that retention keeps. Events between that offset and `source.first` may exist
   * only on other servers.
   */
  firstRetained(): number;
  /**
   * Calls `events.last` on the leader, which may first write a gap that includes `after`; null when there is
   * no leader.
   */
  leaderLast(after: number): Promise<RpcCalls['events.last']['answer'] | null>;
  /** Events after `after` from another server, for events that this one does not have. */
  fetchFromPeers(after: number, signal: AbortSignal): AsyncIterable<readonly StoredEvent[]>;
}

export interface SubscriptionRequest {
  /** Offset after which to start; null to receive only new events. */
  readonly after: number | null;
  /** Id of the event log that `after` refers to; '' if the subscriber does not know it. */
  readonly logId: string;
  /** Returns the event as the subscriber receives it, or null if the subscriber does not receive it. */
  select(event: StoredEvent): StoredEvent | null;
  /** The new events that `select` must be asked about. Default: all. */
  readonly keys?: FilterKeys;
  /**
   * Whether to tell the subscriber which offset the stream has reached whenever the newest event did not
   * match the filter. Default: false.
   */
  readonly positions?: boolean;
  /** Returns the offset up to which the events after `after` are known not to match, without reading them. */
  skip?(after: number): number;
  /** Called when the subscriber has read the whole log, and begins to wait. */
  onWait?(wait: Pick<Wait, 'quietOffset'>): void;
}

/** How much is read from the log at once. Even a slow subscriber needs no more memory than this. */
const page: PageLimits = { limit: 1_024, bytesMax: 256 * 1024 };
const firstPage: PageLimits = { ...page, limit: 16 };
/** A subscriber that is further behind than this number of events shares its time with others that are. */
const backlogMin = 256;
/** The size from which the selected events are sent. A subscriber whose socket is full keeps one such page. */
const sentBytesMin = 32 * 1024;
/** The time for which a filter runs without a pause. */
const selectMsMax = 1;
/** Delay before the other servers are asked again. */
const retryMs = 1_000;

/**
 * Yields the matching events for one subscriber, along with messages about unavailable offsets (gaps) and
 * about the offset that the stream has reached. Throws OFFSET_FUTURE if `after` is beyond the leader's last
 * offset, and OFFSET_TRIMMED if it belongs to another event log.
 */
export async function* subscribe(
  ports: SubscriptionPorts,
  request: SubscriptionRequest,
  signal: AbortSignal,
): AsyncGenerator<PageOrMessage, void, undefined> {
  const { source } = ports;
  if (request.logId !== '' && request.logId !== source.logId) {
    const text = `the offset belongs to log ${request.logId}, but this is log ${source.logId}`;
    throw new ExpectedError('OFFSET_TRIMMED', text, { data: { first: ports.firstRetained() } });
  }
  const cursor = new Cursor(ports, request, signal);
  if (request.after === null) yield cursor.position();
  else yield* cursor.reach(request.after);
  while (!signal.aborted) {
    yield* cursor.readOn();
    if (request.positions && cursor.hasSkipped) yield cursor.position();
    await cursor.wait();
    if (!signal.aborted && cursor.isQuiet) yield cursor.position();
  }
}

class Cursor {
  readonly #ports: SubscriptionPorts;
  readonly #request: SubscriptionRequest;
  readonly #signal: AbortSignal;
  /** Last offset that was delivered or skipped. */
  #at: number;
  #skipped = 0;
  #pages = 0;
  /** Time at which the subscriber was last sent anything. */
  #toldMs: number;

  constructor(ports: SubscriptionPorts, request: SubscriptionRequest, signal: AbortSignal) {
    this.#ports = ports;
    this.#request = request;
    this.#signal = signal;
    this.#at = request.after ?? ports.source.last;
    this.#toldMs = ports.clock.nowMs();
  }

  /**
   * Waits until this server has the event at `after`, because the subscriber can be ahead of this server.
   * Throws OFFSET_FUTURE if the subscriber is also ahead of the leader, unless the leader sends the
   * subscriber back with a gap.
   */
  async *reach(after: number): AsyncGenerator<PageOrMessage, void, undefined> {
    const { source } = this.#ports;
    while (after > source.last && !this.#signal.aborted) {
      const { last = null, rewindTo = null } = (await this.#ports.leaderLast(after)) ?? {};
      if (rewindTo !== null) {
        const cause = `the servers do not have event ${after}, perhaps because a disk was restored`;
        yield this.#gap(rewindTo, `${cause}: read the catalog again, and continue after offset ${rewindTo}`);
        return;
      }
      if (last !== null && after > last && after > source.last) {
        const text = `offset ${after} is after the last event, ${last}`;
        throw new ExpectedError('OFFSET_FUTURE', text, { data: { last } });
      }
      if (after > source.last) await this.#waitForAppend(retryMs);
    }
  }

  position(): StreamMessage {
    this.#noteTold();
    return { Position: this.#at };
  }

  /** Whether the filter has skipped events since the subscriber was last sent anything. */
  get hasSkipped(): boolean {
    return this.#skipped > 0;
  }

  /**
   * Whether nothing has been sent for so long, or for so many events, that the subscriber should be sent the
   * current offset.
   */
  get isQuiet(): boolean {
    return this.#skipped >= skippedMax || this.#ports.clock.nowMs() - this.#toldMs >= keepaliveMs;
  }

  /** Yields all events and gaps that are available now. */
  async *readOn(): AsyncGenerator<PageOrMessage, void, undefined> {
    const { source } = this.#ports;
    while (this.#at < source.last && !this.#signal.aborted) {
      const firstKept = this.#ports.firstRetained();
      if (this.#at + 1 < firstKept) yield this.#trimmed(firstKept);
      const gap = source.gapAt(this.#at + 1);
      if (gap !== undefined) {
        yield this.#gap(gap.to, gap.reason);
        continue;
      }
      if (this.#isBehind && (await runPromptly(this.#ports.clock, () => this.#skipAhead(), 'backlog'))) {
        if (this.#skipped >= skippedMax) yield this.position();
        continue;
      }
      const before = this.#at;
      if (!source.holds(before + 1)) yield* this.#readElsewhere();
      const events = await this.#page();
      try {
        yield* this.#selectFrom(events);
        if (this.#signal.aborted) return;
      } finally {
        source.diskPages.release(events);
      }
      // There was neither an event nor a gap to deliver. Retrying at once would block the event loop.
      if (this.#at === before && before + 1 >= this.#ports.firstRetained())
        await this.#waitForAppend(retryMs);
    }
  }

  /** Waits for new events, or until it is time to send the subscriber the current offset as a keepalive. */
  async wait(): Promise<void> {
    if (this.#at < this.#ports.source.last) return;
    const quietForMs = this.#ports.clock.nowMs() - this.#toldMs;
    // Wait at least 1 ms. With a shorter wait the clock's rounding could keep the time from advancing, and
    // `keepaliveMs` would never be reached.
    const { keys = anyEvent, positions } = this.#request;
    const quietOffset = await this.#waitForAppend(
      Math.max(1, keepaliveMs - quietForMs),
      positions ? anyEvent : keys,
    );
    this.#skipTo(quietOffset);
  }

  get #isBehind(): boolean {
    return this.#ports.source.last - this.#at > backlogMin;
  }

  #skipAhead(): boolean {
    return this.#skipTo(this.#request.skip?.(this.#at) ?? 0);
  }

  /** Returns false if the subscriber has already reached this offset. */
  #skipTo(offset: number): boolean {
    if (offset <= this.#at) return false;
    this.#skipped += offset - this.#at;
    this.#at = offset;
    return true;
  }

  async #page(): Promise<readonly StoredEvent[]> {
    const { source } = this.#ports;
    try {
      const limits = this.#pages++ === 0 ? firstPage : page;
      const read = async () => (this.#signal.aborted ? [] : source.read(this.#at, limits));
      const events =
        source.readRecent(this.#at, page) ?? (await source.diskPages.read(read, limits === firstPage));
      if (source.gapAt(this.#at + 1) === undefined) return events;
      // The next events were found to be lost in the meantime, and the subscriber must get that gap first.
      source.diskPages.release(events);
      return [];
    } catch (error) {
      // The events were trimmed in the meantime. The next iteration of `readOn` tells the subscriber that
      // they are gone.
      if (isExpected(error, 'OFFSET_TRIMMED')) return [];
      throw error;
    }
  }

  /**
   * Relays events that this server does not have from other servers, until the subscriber reaches the events
   * that this server stores.
   */
  async *#readElsewhere(): AsyncGenerator<PageOrMessage, void, undefined> {
    const { source } = this.#ports;
    try {
      for await (const events of this.#ports.fetchFromPeers(this.#at, this.#signal)) {
        yield* this.#selectFrom(events);
        if (source.holds(this.#at + 1) || this.#signal.aborted) return;
      }
    } catch (error) {
      if (!isExpected(error)) throw error;
    }
  }

  /**
   * Yields what the subscriber must be sent of these events. The filter runs under the time budget, because
   * filters can be slow and one event can wake all subscribers.
   */
  async *#selectFrom(events: readonly StoredEvent[]): AsyncGenerator<PageOrMessage, void, undefined> {
    const { clock } = this.#ports;
    let next = 0;
    const selectSome = (): PageOrMessage | null => {
      const selected: StoredEvent[] = [];
      const endMs = clock.nowMs() + selectMsMax;
      let bytes = 0;
      while (
        next < events.length &&
        bytes < sentBytesMin &&
        this.#skipped < skippedMax &&
        !this.#signal.aborted
      ) {
        const shown = this.#select(events[next++]!);
        if (shown !== null) selected.push(shown);
        bytes += shown?.json.length ?? 0;
        if (clock.nowMs() >= endMs) break;
      }
      if (selected.length === 0) return this.#skipped >= skippedMax ? this.position() : null;
      this.#toldMs = clock.nowMs();
      return pageOf(selected);
    };
    while (next < events.length && !this.#signal.aborted) {
      const taken = runPromptly(clock, selectSome, this.#isBehind ? 'backlog' : 'streams');
      const item = taken instanceof Promise ? await taken : taken;
      if (item !== null) yield item;
    }
  }

  /** Moves to an event, and returns it as the subscriber receives it. */
  #select(stored: StoredEvent): StoredEvent | null {
    if (stored.offset > this.#at) this.#skipAhead();
    if (stored.offset <= this.#at) return null;
    this.#at = stored.offset;
    const shown = this.#request.select(stored);
    this.#skipped = shown === null ? this.#skipped + 1 : 0;
    return shown;
  }

  #trimmed(firstKept: number): StreamMessage {
    return this.#gap(
      firstKept - 1,
      `these events are no longer stored; the oldest available event is ${firstKept}`,
    );
  }

  #gap(to: number, reason: string): StreamMessage {
    const Gap = { From: this.#at + 1, To: to, Reason: reason };
    this.#at = to;
    this.#noteTold();
    return { Gap };
  }

  #noteTold(): void {
    this.#skipped = 0;
    this.#toldMs = this.#ports.clock.nowMs();
  }

  /** Returns the offset up to which the events that were appended in the meantime lack these keys. */
  async #waitForAppend(timeoutMs: number, keys = anyEvent): Promise<number> {
    const { source, clock } = this.#ports;
    let wait: Wait | undefined;
    await sleep(clock, timeoutMs, this.#signal, (wake) => {
      wait = source.subscribers.wait(keys, wake);
      if (keys !== anyEvent) this.#request.onWait?.(wait);
      return wait.end;
    });
    return wait?.quietOffset ?? 0;
  }
}
