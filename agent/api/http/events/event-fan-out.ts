/**
 * Sends one shared feed of events to many subscribers. A subscriber that has caught up with the feed attaches
 * to it, and each event then costs only one write per subscriber. A subscriber whose socket is full detaches
 * and reads the event log on its own until it has caught up again. So this class never buffers events for
 * slow subscribers.
 */

import { LRUCache } from 'lru-cache';
import { isExpected } from '../../../../proto/errors.ts';
import { everyEvent } from '../../../../proto/filter/event-filter.ts';
import type { Rpc } from '../../../../proto/rpc/rpc.ts';
import type { Clock, Timer } from '../../../../proto/runtime/host.ts';
import type { StreamRecord } from '../../../../proto/schema/event.ts';
import { positionOf } from '../../../../proto/schema/stream-position.ts';
import { followEvents } from '../../../link/servers/event-feed.ts';
import { withToken } from '../../../link/servers/with-token.ts';
import { EventBatch } from './event-encoding.ts';

/**
 * Minimum time between two writes to the subscribers. Events that arrive in between are collected and written
 * together.
 */
const flushEveryMs = 5;
const batchRecordsMax = 1_000;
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
  /** Offset up to which every event was either sent to the subscriber or filtered out. */
  readonly position: number;
  /** Delivers a batch to the subscriber. Returns false if its socket is full, which detaches it. */
  receive(batch: EventBatch): boolean;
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
  readonly #attached = new Set<FanOutTarget>();
  /** All subscribers, including those that are not attached to the feed. */
  readonly #targets = new Set<FanOutTarget>();
  #feed: AbortController | undefined;
  #logId = '';
  /**
   * Event log offset of the newest record that was sent to the subscribers. The offset is kept when the
   * shared feed closes, so that the next feed does not start at an older offset.
   */
  #position = 0;
  #pending: StreamRecord[] = [];
  #flushedMs = Number.NEGATIVE_INFINITY;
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
    if (!this.#attached.delete(target) || this.#attached.size > 0) return;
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
  }

  async #follow(feed: AbortController): Promise<void> {
    const request = { after: this.#position, logId: this.#logId, filter: everyEvent };
    const ports = { clock: this.#clock, signal: feed.signal, retryFromStart: true };
    try {
      for await (const record of followEvents(this.#rpc, request, ports)) {
        if (this.#feed !== feed) return;
        if ('Error' in record) break;
        this.#add(record);
      }
    } catch (error) {
      if (!isExpected(error)) throw error;
    }
    if (this.#feed === feed) this.#detachAll();
  }

  #detachAll(): void {
    this.#flush();
    this.#close();
    for (const target of [...this.#attached]) {
      this.#attached.delete(target);
      target.onDetached(true);
    }
  }

  #add(record: StreamRecord): void {
    this.#pending.push(record);
    if (this.#pending.length === batchRecordsMax) this.#flush();
    if (this.#pending.length !== 1) return;
    const waitMs = this.#flushedMs + flushEveryMs - this.#clock.nowMs();
    if (waitMs > 0) this.#clock.after(waitMs, () => this.#flush());
    else setImmediate(() => this.#flush());
  }

  #flush(): void {
    if (this.#pending.length === 0) return;
    const batch = new EventBatch(this.#pending);
    this.#pending = [];
    this.#flushedMs = this.#clock.nowMs();
    for (const record of batch.records) this.#position = positionOf(record, this.#position);
    for (const target of this.#attached) {
      if (target.receive(batch)) continue;
      this.#detach(target);
      target.onDetached(false);
    }
  }

  #startTimer(): Timer | undefined {
    return this.#clock.after(tickMs, () => {
      const nowMs = this.#clock.nowMs();
      for (const target of this.#targets) target.onTick(nowMs);
      this.#timer = this.#targets.size > 0 ? this.#startTimer() : undefined;
    });
  }
}
