/**
 * User events: broadcast to all members and delivered once. Recent events are remembered to detect
 * duplicates.
 */

import { fnvMix, hashBytes, hashText } from '../../../../proto/encoding/hash.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import { eventBytesMax } from '../../../../proto/gossip/message-limits.ts';
import type { RecentEvents, SerfUserEvent } from '../../../../proto/gossip/messages.ts';
import { encodeSerf } from '../../../../proto/gossip/serf/serf-codec.ts';
import type { GossipConfig } from '../config.ts';
import type { Counters } from '../counters.ts';
import type { UserEvent } from '../membership.ts';
import type { LamportClock } from './lamport.ts';

const nothing = new Uint8Array(0);

interface Slot {
  readonly ltime: number;
  readonly events: { readonly name: string; readonly payload: Uint8Array }[];
}

/**
 * Maximum total size of the remembered events. Beyond it, the oldest events are dropped, and are ignored if
 * they arrive again.
 */
const recentBytesMax = 4 * 1_024 * 1_024;
/** Maximum number of new events that one push/pull delivers. The others arrive with later push/pulls. */
export const mergedEventsMax = 1_024;

export interface UserEventsOptions {
  readonly config: GossipConfig;
  readonly counters: Counters;
  readonly clock: LamportClock;
  readonly onEvent: (event: UserEvent) => void;
}

export class UserEvents {
  readonly #options: UserEventsOptions;
  /**
   * Recently received events, for detecting duplicates. The index is the Lamport time modulo
   * `recentMessagesMax`.
   */
  #recent: (Slot | undefined)[] = [];
  /** The `eventKey` of each event in `#recent`. Thousands of events can have the same Lamport time. */
  readonly #keys = new Set<string>();
  #recentBytes = 0;
  #hash = 0;
  #minTime = 0;

  constructor(options: UserEventsOptions) {
    this.#options = options;
  }

  /** From now on, ignores events with a Lamport time below `ltime`. */
  ignoreBefore(ltime: number): void {
    this.#minTime = Math.max(this.#minTime, ltime);
  }

  /**
   * Creates a user event, delivers it to this node, and returns it encoded for broadcasting. Throws
   * BAD_REQUEST if it is too large.
   */
  fire(name: string, payload: Uint8Array, coalesce: boolean): Uint8Array {
    const { clock, config } = this.#options;
    const { userEventBytesMax } = config;
    const size = Buffer.byteLength(name) + payload.length;
    const ltime = clock.next;
    const event: SerfUserEvent = { type: 'serf.userEvent', ltime, name, payload, cc: coalesce };
    const encoded = encodeSerf(event);
    if (size > userEventBytesMax || encoded.length > userEventBytesMax) {
      throw new ExpectedError(
        'BAD_REQUEST',
        `a user event may have ${userEventBytesMax} bytes when encoded; "${name}" has ${encoded.length}`,
      );
    }
    this.receive(event);
    return encoded;
  }

  /**
   * Delivers a received event unless it is a duplicate, too old or too large. Returns true if it was
   * delivered.
   */
  receive(event: SerfUserEvent): boolean {
    const { clock, config, counters, onEvent } = this.#options;
    if (!clock.witness(event.ltime)) return false;
    if (event.ltime < this.#minTime || event.ltime + config.recentMessagesMax < clock.next) return false;
    if (Buffer.byteLength(event.name) + (event.payload?.length ?? 0) > eventBytesMax) {
      counters.add('user_events_rejected');
      return false;
    }
    // The payload is a view into the packet, so it is copied.
    const payload = event.payload === null ? nothing : event.payload.slice();
    if (!this.#remember(event.ltime, event.name, payload)) return false;
    onEvent({ name: event.name, payload, ltime: event.ltime, coalesce: event.cc });
    return true;
  }

  /** Hash of all remembered events. */
  get hash(): number {
    return this.#hash >>> 0;
  }

  /**
   * Returns the remembered events. They are included in a push/pull, because the other member may have missed
   * them.
   */
  recent(): RecentEvents[] {
    return this.#recent.filter((slot) => slot !== undefined);
  }

  receiveRecent(recent: readonly (RecentEvents | null)[]): void {
    let delivered = 0;
    for (const slot of recent) {
      for (const { name, payload } of slot?.events ?? []) {
        if (this.receive({ type: 'serf.userEvent', ltime: slot!.ltime, name, payload, cc: false }))
          delivered += 1;
        if (delivered === mergedEventsMax) return;
      }
    }
  }

  #remember(ltime: number, name: string, payload: Uint8Array): boolean {
    const index = ltime % this.#options.config.recentMessagesMax;
    let slot = this.#recent[index];
    if (slot?.ltime !== ltime) {
      this.#empty(index);
      slot = { ltime, events: [] };
      this.#recent[index] = slot;
    }
    const key = eventKey(ltime, name, payload);
    if (this.#keys.has(key)) return false;
    this.#keys.add(key);
    slot.events.push({ name, payload });
    this.#recentBytes += eventBytes(name, payload);
    this.#hash = (this.#hash + eventHash(ltime, name, payload)) | 0;
    while (this.#recentBytes > recentBytesMax) this.#dropOldest();
    return true;
  }

  #dropOldest(): void {
    const oldest = Math.min(...this.recent().map(({ ltime }) => ltime));
    this.ignoreBefore(oldest + 1);
    this.#empty(oldest % this.#options.config.recentMessagesMax);
  }

  #empty(index: number): void {
    const slot = this.#recent[index];
    if (slot === undefined) return;
    for (const { name, payload } of slot.events) {
      this.#keys.delete(eventKey(slot.ltime, name, payload));
      this.#recentBytes -= eventBytes(name, payload);
      this.#hash = (this.#hash - eventHash(slot.ltime, name, payload)) | 0;
    }
    this.#recent[index] = undefined;
  }
}

function eventHash(ltime: number, name: string, payload: Uint8Array): number {
  return fnvMix(hashBytes(payload, hashText(name)), ltime);
}

/** Approximate memory of an event. */
function eventBytes(name: string, payload: Uint8Array): number {
  return 64 + Buffer.byteLength(name) + payload.length;
}

function eventKey(ltime: number, name: string, payload: Uint8Array): string {
  return `${ltime} ${name.length} ${name}${Buffer.from(payload).toString('latin1')}`;
}
