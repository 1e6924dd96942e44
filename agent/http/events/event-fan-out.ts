/**
 * Sends one feed of events to many subscribers. A subscriber that has caught up with the feed attaches to it; each event then costs it
 * one write. A subscriber whose socket is full detaches and reads the event log itself until it has caught up again, so no events
 * are kept here for slow subscribers.
 */

import { LRUCache } from 'lru-cache';
import { isExpected } from '../../../proto/errors.ts';
import { everyEvent } from '../../../proto/filter/event-filter.ts';
import type { Clock, Timer } from '../../../proto/host.ts';
import type { Rpc } from '../../../proto/rpc.ts';
import type { StreamRecord } from '../../../proto/schema/event.ts';
import { positionOf } from '../../../proto/schema/stream-position.ts';
import { withToken } from '../../acl/with-token.ts';
import { followEvents } from '../../server-client/event-feed.ts';
import { EventBatch } from './event-encoding.ts';

/** During a burst, records that arrive within this time are written together. */
const flushEveryMs = 5;
const batchRecordsMax = 1_000;
/** The feed stays open for this long after the last subscriber has detached: subscribers often reconnect. */
const lingerMs = 2_000;
const tickMs = 1_000;
/** The feed of a token that is dropped beyond this number continues for the subscribers that it has. */
const tokensMax = 1_000;

export interface FanOutTarget {
  /** Offset up to which everything was sent or filtered out. */
  readonly position: number;
  /** Returns false if the target has to detach because its socket is full. */
  receive(batch: EventBatch): boolean;
  /** The target is detached and has to read the log itself. `feedFailed`: its own feed will show the reason. */
  onDetached(feedFailed: boolean): void;
  /** Called every second. */
  onTick(nowMs: number): void;
}

/**
 * One feed for each token, which the servers filter. Tokens with equal rights do not share one: if one of them lost a right, the
 * subscribers of the others would miss events.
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
  /** Attached or not. */
  readonly #targets = new Set<FanOutTarget>();
  #feed: AbortController | undefined;
  #logId = '';
  /** Offset of the newest record that was sent. Kept when the feed closes, so that the next one does not start before it. */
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

  /** True if the target can attach without missing a record. */
  hasCaughtUp(target: FanOutTarget, logId: string): boolean {
    return logId !== this.#logId || target.position >= this.#position;
  }

  /** Returns true if the target receives everything after its position from now on; false if it is behind the feed. */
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
