/**
 * Sends one shared feed of events to many subscribers. A subscriber that has caught up with the feed attaches
 * to it, and an event then costs only one write for each subscriber that selects it. A subscriber whose
 * socket is full detaches and reads the event log on its own until it has caught up again. So this class never buffers events for
 * slow subscribers.
 */

import { LRUCache } from 'lru-cache';
import { isExpected } from '../../../../proto/errors.ts';
import { everyEvent } from '../../../../proto/filter/event-filter.ts';
import { type EventPage, eventsOf, type PageOrMessage } from '../../../../proto/rpc/event-page.ts';
import type { EventFilter, Rpc } from '../../../../proto/rpc/rpc.ts';
import type { Clock, Timer } from '../../../../proto/runtime/host.ts';
import type { StreamMessage } from '../../../../proto/schema/event.ts';
import { positionOf } from '../../../../proto/schema/stream-position.ts';
import { followEvents } from '../../../link/servers/event-feed.ts';
import { withToken } from '../../../link/servers/with-token.ts';
import { FilterGroups } from './filter-groups.ts';

/** After writing to its subscribers, the agent collects events for this many times as long as the writes took. */
const restFactor = 3;
/** The writes may only have seemed slow, because the process was paused. */
const restMsMax = 50;
/** Collected events are sent once they have this size, because each subscriber's socket must take them at once. */
const pendingBytesMax = 128 * 1024;
/**
 * How long the feed stays open after the last subscriber has detached, because subscribers often reconnect.
 */
const lingerMs = 2_000;
const tickMs = 1_000;
/**
 * Maximum number of ACL tokens whose shared event feeds are cached. A feed that is evicted from the cache
 * keeps running for its current subscribers.
 */
const tokensMax = 1_000;

export interface FanOutTarget {
  /** It must not need the catalog. */
  readonly filter: EventFilter;
  /**
   * Offset up to which every event was either sent to the subscriber or filtered out. It may be outdated while
   * the subscriber is attached, because the subscriber does not hear of the events that it does not select.
   */
  readonly position: number;
  /** Delivers selected events or a gap. Returns false if the socket is full, which detaches the subscriber. */
  receive(item: PageOrMessage): boolean;
  /** Says that the feed has sent the subscriber all its events up to this offset. */
  onPosition(offset: number): void;
  /**
   * Called when the subscriber was detached from the shared feed and must read the event log on its own.
   * `feedFailed` is true if the shared feed ended with an error; the subscriber's own read will then report
   * the reason.
   */
  onDetached(feedFailed: boolean): void;
  /** Called every second. */
  onTick(nowMs: number): void;
}

/**
 * Returns a function that gives each ACL token its own shared feed, which the servers filter by that token's
 * rights. Even tokens with equal rights do not share a feed: if one token lost a right, subscribers with the
 * other tokens would miss events.
 */
export function fanOutsByToken(rpc: Rpc, clock: Clock): (token: string | undefined) => EventFanOut {
  const withoutAcl = new EventFanOut(rpc, clock);
  const byToken = new LRUCache<string, EventFanOut>({
    max: tokensMax,
    memoMethod: (token) => new EventFanOut(withToken(rpc, token), clock),
  });
  return (token) => (token === undefined ? withoutAcl : byToken.memo(token));
}

export class EventFanOut {
  readonly #rpc: Rpc;
  readonly #clock: Clock;
  readonly #attached = new FilterGroups<FanOutTarget>();
  /** All subscribers, including those that are not attached to the feed. */
  readonly #targets = new Set<FanOutTarget>();
  #feed: AbortController | undefined;
  #logId = '';
  /**
   * Event log offset of the newest record that was sent to the subscribers. The offset is kept when the
   * shared feed closes, so that the next feed does not start at an older offset.
   */
  #position = 0;
  #pending: EventPage[] = [];
  #pendingBytes = 0;
  /** The time before which new pages are collected instead of being sent. */
  #restUntilMs = Number.NEGATIVE_INFINITY;
  #timer: Timer | undefined;

  constructor(rpc: Rpc, clock: Clock) {
    this.#rpc = rpc;
    this.#clock = clock;
  }

  add(target: FanOutTarget): void {
    this.#targets.add(target);
    this.#timer ??= this.#startTimer();
  }

  remove(target: FanOutTarget): void {
    this.#targets.delete(target);
    this.#detach(target);
  }

  /** Whether the subscriber has read far enough to attach to the shared feed without missing an event. */
  hasCaughtUp(target: FanOutTarget, logId: string): boolean {
    return logId !== this.#logId || target.position >= this.#position;
  }

  /**
   * Attaches a subscriber to the shared feed, so that it receives every event after its position. Returns
   * false, without attaching, if the subscriber is still behind the feed.
   */
  attach(target: FanOutTarget, logId: string): boolean {
    if (!this.hasCaughtUp(target, logId)) return false;
    if (this.#feed === undefined) this.#open(target.position, logId);
    if (logId !== this.#logId) return false;
    this.#attached.add(target);
    return true;
  }

  #detach(target: FanOutTarget): void {
    if (!this.#attached.delete(target)) return;
    target.onPosition(this.#position);
    if (this.#attached.size > 0) return;
    const feed = this.#feed;
    this.#clock.after(lingerMs, () => {
      if (this.#attached.size === 0 && this.#feed === feed) this.#close();
    });
  }

  #open(position: number, logId: string): void {
    this.#position = position;
    this.#logId = logId;
    this.#feed = new AbortController();
    void this.#follow(this.#feed);
  }

  #close(): void {
    this.#feed?.abort();
    this.#feed = undefined;
    this.#pending = [];
    this.#pendingBytes = 0;
  }

  async #follow(feed: AbortController): Promise<void> {
    const request = { after: this.#position, logId: this.#logId, filter: everyEvent };
    const ports = { clock: this.#clock, signal: feed.signal, retryFromStart: true };
    try {
      for await (const record of followEvents(this.#rpc, request, ports)) {
        if (this.#feed !== feed) return;
        if ('Error' in record) break;
        if ('Lines' in record) this.#add(record);
        else this.#announce(record);
      }
    } catch (error) {
      if (!isExpected(error)) throw error;
    }
    if (this.#feed === feed) this.#detachAll();
  }

  #detachAll(): void {
    this.#flush();
    this.#close();
    for (const target of this.#attached.all()) {
      this.#attached.delete(target);
      target.onPosition(this.#position);
      target.onDetached(true);
    }
  }

  /**
   * Sends a page at once, unless the agent still rests from its last writes. So the writes leave most of the time
   * to Raft and the checks, and under load one write carries several events.
   */
  #add(page: EventPage): void {
    this.#pending.push(page);
    this.#pendingBytes += page.Lines.length;
    const restMs = this.#restUntilMs - this.#clock.nowMs();
    if (this.#pendingBytes >= pendingBytesMax) this.#flush();
    if (this.#pending.length !== 1) return;
    // A timer cannot be shorter than a millisecond. The next tick follows the pages that have arrived together.
    if (restMs < 1) process.nextTick(() => this.#flush());
    else this.#clock.after(restMs, () => this.#flush());
  }

  #flush(): void {
    if (this.#pending.length === 0) return;
    const startMs = this.#clock.nowMs();
    const events = this.#pending.splice(0).flatMap(eventsOf);
    this.#pendingBytes = 0;
    this.#position = events.at(-1)!.offset;
    for (const { page, subscribers } of this.#attached.select(events))
      for (const target of subscribers) this.#send(target, page);
    const endMs = this.#clock.nowMs();
    this.#restUntilMs = endMs + Math.min(restMsMax, restFactor * (endMs - startMs));
  }

  /** A `Position` means that the servers have skipped events that the token may not read. Only a gap is passed on. */
  #announce(message: StreamMessage): void {
    this.#flush();
    this.#position = positionOf(message, this.#position);
    if ('Gap' in message) for (const target of this.#attached.all()) this.#send(target, message);
  }

  #send(target: FanOutTarget, item: PageOrMessage): void {
    if (target.receive(item)) return;
    this.#detach(target);
    target.onDetached(false);
  }

  #startTimer(): Timer | undefined {
    return this.#clock.after(tickMs, () => {
      const nowMs = this.#clock.nowMs();
      for (const target of this.#attached.all()) target.onPosition(this.#position);
      for (const target of this.#targets) target.onTick(nowMs);
      this.#timer = this.#targets.size > 0 ? this.#startTimer() : undefined;
    });
  }
}
