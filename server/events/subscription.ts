/**
 * Streams the event log to one subscriber. A subscriber has no queue, only a position in the log, and reads
 * the next page when it is ready. Comparing its position with the last offset tells whether there are more
 * events, so no event can be missed between reading and waiting.
 *
 *   position < last ──▶ read a page          position = last ──▶ wait for an append; send the position regularly
 */

import { ExpectedError, isExpected } from '../../proto/errors.ts';
import type { RpcCalls } from '../../proto/rpc/rpc.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import { runPromptly } from '../../proto/runtime/slices/scheduler.ts';
import { sleep } from '../../proto/runtime/tasks/notifier.ts';
import type { HealthEvent, StreamMessage } from '../../proto/schema/event.ts';
import { type PageLimits, StoredEvent } from './event-cache.ts';
import type { EventLog } from './event-log.ts';

/** The part of `EventLog` that subscriptions use. */
export type EventSource = Pick<
  EventLog,
  'logId' | 'first' | 'last' | 'diskPages' | 'gapAt' | 'read' | 'readRecent' | 'subscribers'
>;

export interface SubscriptionPorts {
  readonly source: EventSource;
  readonly clock: Clock;
  /**
   * Returns the oldest offset that retention keeps. Events between that offset and `source.first` exist only
   * on other servers.
   */
  firstRetained(): number;
  /**
   * Calls `events.last` on the leader, which may first write a gap that includes `after`; null when there is
   * no leader.
   */
  leaderLast(after: number): Promise<RpcCalls['events.last']['answer'] | null>;
  /** Events after `after` from another server, for events that this one does not have. */
  fetchFromPeers(after: number, signal: AbortSignal): AsyncIterable<HealthEvent>;
}

export interface SubscriptionRequest {
  /** Offset after which to start; null to receive only new events. */
  readonly after: number | null;
  /** Id of the event log that `after` refers to; '' if the subscriber does not know it. */
  readonly logId: string;
  readonly matches: (event: HealthEvent) => boolean;
  /**
   * Whether to tell the subscriber which offset the stream has reached whenever the newest event did not
   * match the filter. Default: false.
   */
  readonly positions?: boolean;
  /** Returns the offset up to which the events after `after` are known not to match, without reading them. */
  skip?(after: number): number;
}

/**
 * One item of the stream: either an event, or a message that reports the offset that the stream
 * has reached or a range of offsets that is not available.
 */
export type SubscriptionItem = { readonly event: StoredEvent } | { readonly message: StreamMessage };

/** Size of one page of events. Even a slow subscriber needs no more memory than this. */
const page: PageLimits = { limit: 256, bytesMax: 256 * 1024 };
const firstPage: PageLimits = { ...page, limit: 16 };
/**
 * After this many consecutive events that do not match the filter, the subscriber is told which offset the
 * stream has reached.
 */
const skippedMax = 1_000;
/**
 * If nothing was sent for this long, the stream sends its current offset, so that the subscriber knows that
 * it is still connected.
 */
const quietMs = 15_000;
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
): AsyncGenerator<SubscriptionItem, void, undefined> {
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
  readonly #matches: (event: HealthEvent) => boolean;
  readonly #signal: AbortSignal;
  /** Last offset that was delivered or skipped. */
  #at: number;
  #skipped = 0;
  #pages = 0;
  readonly #skip: SubscriptionRequest['skip'];
  /** Time at which the subscriber was last sent anything. */
  #toldMs: number;

  constructor(ports: SubscriptionPorts, request: SubscriptionRequest, signal: AbortSignal) {
    this.#ports = ports;
    this.#matches = request.matches;
    this.#skip = request.skip;
    this.#signal = signal;
    this.#at = request.after ?? ports.source.last;
    this.#toldMs = ports.clock.nowMs();
  }

  /**
   * Waits until this server has the event at `after`, because the subscriber can be ahead of this server.
   * Throws OFFSET_FUTURE if the subscriber is also ahead of the leader, unless the leader sends the
   * subscriber back with a gap.
   */
  async *reach(after: number): AsyncGenerator<SubscriptionItem, void, undefined> {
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

  position(): SubscriptionItem {
    this.#noteTold();
    return { message: { Position: this.#at } };
  }

  /** Whether the filter has skipped events since the subscriber was last sent anything. */
  get hasSkipped(): boolean {
    return this.#skipped > 0;
  }

  /**
   * Whether nothing has been sent for `quietMs`, so that the subscriber should be sent the current offset as
   * a keepalive.
   */
  get isQuiet(): boolean {
    return this.#ports.clock.nowMs() - this.#toldMs >= quietMs;
  }

  /** Yields all events and gaps that are available now. */
  async *readOn(): AsyncGenerator<SubscriptionItem, void, undefined> {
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
      if (before + 1 < source.first) yield* this.#readElsewhere();
      const events = await this.#page();
      try {
        for (const event of events) {
          const taken = this.#take(event);
          const item = taken instanceof Promise ? await taken : taken;
          if (item !== undefined) yield item;
          if (this.#signal.aborted) return;
        }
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
    // `quietMs` would never be reached.
    await this.#waitForAppend(Math.max(1, quietMs - quietForMs));
  }

  get #isBehind(): boolean {
    return this.#ports.source.last - this.#at > page.limit;
  }

  #skipAhead(): boolean {
    const count = (this.#skip?.(this.#at) ?? this.#at) - this.#at;
    this.#at += count;
    this.#skipped += count;
    return count > 0;
  }

  async #page(): Promise<readonly StoredEvent[]> {
    const { source } = this.#ports;
    try {
      const limits = this.#pages++ === 0 ? firstPage : page;
      const read = async () => (this.#signal.aborted ? [] : source.read(this.#at, limits));
      return source.readRecent(this.#at, page) ?? (await source.diskPages.read(read, limits === firstPage));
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
  async *#readElsewhere(): AsyncGenerator<SubscriptionItem, void, undefined> {
    const { source } = this.#ports;
    try {
      for await (const event of this.#ports.fetchFromPeers(this.#at, this.#signal)) {
        if (event.Offset <= this.#at) continue;
        const item = await this.#take(StoredEvent.from(event));
        if (item !== undefined) yield item;
        if (this.#at + 1 >= source.first || this.#signal.aborted) return;
      }
    } catch (error) {
      if (!isExpected(error)) throw error;
    }
  }

  /**
   * Runs `#filter` under the time budget, because filters can be slow and one event wakes all subscribers.
   */
  #take(stored: StoredEvent): SubscriptionItem | undefined | Promise<SubscriptionItem | undefined> {
    return runPromptly(this.#ports.clock, () => this.#filter(stored), this.#isBehind ? 'backlog' : 'streams');
  }

  /** Moves to an event, and returns what the subscriber must be sent, if anything. */
  #filter(stored: StoredEvent): SubscriptionItem | undefined {
    if (this.#signal.aborted) return undefined;
    if (stored.offset > this.#at) this.#skipAhead();
    if (stored.offset <= this.#at) return undefined;
    this.#at = stored.offset;
    if (this.#matches(stored.event)) {
      this.#noteTold();
      return { event: stored };
    }
    this.#skipped += 1;
    return this.#skipped >= skippedMax ? this.position() : undefined;
  }

  #trimmed(firstKept: number): SubscriptionItem {
    return this.#gap(
      firstKept - 1,
      `these events are no longer stored; the oldest available event is ${firstKept}`,
    );
  }

  #gap(to: number, reason: string): SubscriptionItem {
    const Gap = { From: this.#at + 1, To: to, Reason: reason };
    this.#at = to;
    this.#noteTold();
    return { message: { Gap } };
  }

  #noteTold(): void {
    this.#skipped = 0;
    this.#toldMs = this.#ports.clock.nowMs();
  }

  #waitForAppend(timeoutMs: number): Promise<void> {
    const { source, clock } = this.#ports;
    return sleep(clock, timeoutMs, this.#signal, (wake) => {
      source.subscribers.waiting.add(wake);
      return () => source.subscribers.waiting.delete(wake);
    });
  }
}
