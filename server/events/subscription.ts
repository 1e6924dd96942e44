/**
 * One subscriber of the event log. There is no queue for a subscriber, only its position: it reads the next page when it is ready.
 * Comparing two offsets tells whether there are more events, so none can be missed between reading and waiting.
 *
 *     position < last ──▶ read a page          position = last ──▶ wait for an append; send the position regularly
 */
import { ExpectedError, isExpected } from '../../proto/errors.ts';
import { TimeSlices } from '../../proto/filter/time-slices.ts';
import type { Clock } from '../../proto/host.ts';
import { sleep } from '../../proto/notifier.ts';
import type { HealthEvent, StreamNotice } from '../../proto/schema/event.ts';
import type { Gap } from '../fsm/offset-gaps.ts';
import { type PageLimits, StoredEvent } from './event-cache.ts';

/** The part of `EventLog` that subscriptions use. */
export interface EventSource {
  readonly logId: string;
  /** First offset from which on this server has all events. */
  readonly first: number;
  readonly last: number;
  /** The gap that contains this offset; subscribers receive it. */
  gapAt(offset: number): Gap | undefined;
  read(after: number, limits: PageLimits): Promise<readonly StoredEvent[]>;
  readRecent(after: number, limits: PageLimits): readonly StoredEvent[] | undefined;
  onAppend(wake: () => void): () => void;
}

export interface SubscriptionPorts {
  readonly source: EventSource;
  readonly clock: Clock;
  /** First offset that retention keeps. Events between it and `source.first` are on other servers. */
  firstRetained(): number;
  /** Last offset on the leader; null when there is no leader. */
  leaderLast(): Promise<number | null>;
  /** Events after `after` from another server, for events that this one does not have. */
  fetchFromPeers(after: number, signal: AbortSignal): AsyncIterable<HealthEvent>;
}

export interface SubscriptionRequest {
  /** Null: only new events. */
  readonly after: number | null;
  /** '' when the subscriber does not know the id of its log. */
  readonly logId: string;
  readonly matches: (event: HealthEvent) => boolean;
  /** Send the position each time the newest event did not match. Default: false. */
  readonly positions?: boolean;
}

/** A stored event, or a notice with a position or a gap. */
export type SubscriptionItem = { readonly event: StoredEvent } | { readonly notice: StreamNotice };

/** One page; a slow subscriber needs no more memory than this. */
const page: PageLimits = { limit: 256, bytesMax: 256 * 1024 };
/** Number of events without a match after which the position is sent. */
const skippedMax = 1_000;
/** A stream without events sends its position after this time, so that the subscriber knows that it is connected. */
const quietMs = 15_000;
/** Time until other servers are asked again. */
const retryMs = 1_000;

/** Throws OFFSET_FUTURE beyond the leader's last offset, and OFFSET_TRIMMED for an offset of another log. */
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
  else await cursor.reach(request.after);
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
  /** Filters can be slow, so other work runs between two slices. */
  #slices: TimeSlices;
  /** Last offset that was delivered or skipped. */
  #at: number;
  #skipped = 0;
  /** When the last record was delivered. */
  #toldMs: number;

  constructor(ports: SubscriptionPorts, request: SubscriptionRequest, signal: AbortSignal) {
    this.#ports = ports;
    this.#matches = request.matches;
    this.#signal = signal;
    this.#slices = new TimeSlices(ports.clock);
    this.#at = request.after ?? ports.source.last;
    this.#toldMs = ports.clock.nowMs();
  }

  /**
   * The subscriber can be ahead of this server, which then waits for the events. Throws when it is also ahead of the leader.
   */
  async reach(after: number): Promise<void> {
    const { source } = this.#ports;
    while (after > source.last && !this.#signal.aborted) {
      const last = await this.#ports.leaderLast();
      if (last !== null && after > last && after > source.last) {
        const text = `offset ${after} is after the last event, ${last}`;
        throw new ExpectedError('OFFSET_FUTURE', text, { data: { last } });
      }
      if (after > source.last) await this.#waitForAppend(retryMs);
    }
  }

  position(): SubscriptionItem {
    this.#noteTold();
    return { notice: { Position: this.#at } };
  }

  /** Whether events were skipped since the last record. */
  get hasSkipped(): boolean {
    return this.#skipped > 0;
  }

  /** Whether the subscriber should get its position now. */
  get isQuiet(): boolean {
    return this.#ports.clock.nowMs() - this.#toldMs >= quietMs;
  }

  /** All events that are available now. */
  async *readOn(): AsyncGenerator<SubscriptionItem, void, undefined> {
    const { source } = this.#ports;
    this.#slices = new TimeSlices(this.#ports.clock);
    while (this.#at < source.last && !this.#signal.aborted) {
      const firstKept = this.#ports.firstRetained();
      if (this.#at + 1 < firstKept) yield this.#trimmed(firstKept);
      const gap = source.gapAt(this.#at + 1);
      if (gap !== undefined) {
        yield this.#gap(gap.to, gap.reason);
        continue;
      }
      const before = this.#at;
      if (before + 1 < source.first) yield* this.#readElsewhere();
      for (const event of await this.#page()) {
        yield* this.#take(event);
        const pause = this.#slices.next();
        if (pause !== undefined) await pause;
        if (this.#signal.aborted) return;
      }
      // There was neither an event nor a gap to deliver. Retrying at once would block the event loop.
      if (this.#at === before && before + 1 >= this.#ports.firstRetained())
        await this.#waitForAppend(retryMs);
    }
  }

  /** Waits for new events, or until the subscriber should get its position. */
  async wait(): Promise<void> {
    if (this.#at < this.#ports.source.last) return;
    const quietForMs = this.#ports.clock.nowMs() - this.#toldMs;
    // At least 1 ms: a shorter time can vanish in the rounding of the clock, and the wait would never end.
    await this.#waitForAppend(Math.max(1, quietMs - quietForMs));
  }

  async #page(): Promise<readonly StoredEvent[]> {
    const { source } = this.#ports;
    try {
      return source.readRecent(this.#at, page) ?? (await source.read(this.#at, page));
    } catch (error) {
      // The events were trimmed in the meantime: the next round delivers the gap.
      if (isExpected(error, 'OFFSET_TRIMMED')) return [];
      throw error;
    }
  }

  /** Reads events that this server does not have from other servers, until it has fetched them itself. */
  async *#readElsewhere(): AsyncGenerator<SubscriptionItem, void, undefined> {
    const { source } = this.#ports;
    try {
      for await (const event of this.#ports.fetchFromPeers(this.#at, this.#signal)) {
        if (event.Offset <= this.#at) continue;
        yield* this.#take(StoredEvent.from(event));
        if (this.#at + 1 >= source.first || this.#signal.aborted) return;
      }
    } catch (error) {
      if (!isExpected(error)) throw error;
    }
  }

  *#take(stored: StoredEvent): Generator<SubscriptionItem, void, undefined> {
    this.#at = stored.offset;
    if (this.#slices.run(() => this.#matches(stored.event))) {
      this.#noteTold();
      yield { event: stored };
      return;
    }
    this.#skipped += 1;
    if (this.#skipped >= skippedMax) yield this.position();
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
    return { notice: { Gap } };
  }

  #noteTold(): void {
    this.#skipped = 0;
    this.#toldMs = this.#ports.clock.nowMs();
  }

  #waitForAppend(timeoutMs: number): Promise<void> {
    const { source, clock } = this.#ports;
    return sleep(clock, timeoutMs, this.#signal, (wake) => source.onAppend(wake));
  }
}
