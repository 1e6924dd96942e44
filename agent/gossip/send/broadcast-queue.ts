/**
 * Queues of broadcasts. A broadcast is put into the packets that leave next, and is dropped after it was sent often enough to reach
 * every member with high probability (`transmitLimit`).
 *
 * Broadcasts that were sent least often come first; among those the longest that fits, to fill the packet; then the newest.
 */
import { partOverhead, partsMax } from '../../../proto/gossip/packet.ts';
import { transmitLimit } from '../formulas.ts';

interface Broadcast {
  readonly bytes: Uint8Array;
  readonly order: number;
  /** Replaces a queued broadcast of the same name; null never does. */
  readonly name: string | null;
  /** Called when it was sent often enough, replaced or dropped. */
  readonly onDone: (() => void) | null;
  transmits: number;
}

export interface BroadcastQueueOptions {
  readonly multiplier: number;
  /** Current number of members, for the transmit limit. */
  readonly members: () => number;
  /** When the queue is longer, the broadcasts that were sent most often are dropped. */
  readonly entriesMax: number;
  readonly onQueued: () => void;
}

export class BroadcastQueue {
  readonly #options: BroadcastQueueOptions;
  /** Index is the number of transmits so far; each tier is sorted, longest first. */
  readonly #tiers: Broadcast[][] = [];
  readonly #named = new Map<string, Broadcast>();
  #order = 0;
  #size = 0;

  constructor(options: BroadcastQueueOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#size;
  }

  /** `bytes` is a complete message with its type byte. */
  queue(bytes: Uint8Array, name: string | null = null, onDone: (() => void) | null = null): void {
    const old = name === null ? undefined : this.#named.get(name);
    if (old !== undefined) {
      this.#remove(old);
      old.onDone?.();
    }
    this.#order += 1;
    const broadcast: Broadcast = { bytes, order: this.#order, name, onDone, transmits: 0 };
    if (name !== null) this.#named.set(name, broadcast);
    this.#insert(broadcast);
    this.#prune();
    this.#options.onQueued();
  }

  /** Appends broadcasts for one packet to `into`: at most `bytesMax` bytes and `partsLeft` parts. Returns the bytes used. */
  take(bytesMax: number, partsLeft: number, into: Uint8Array[]): number {
    let used = 0;
    const taken: Broadcast[] = [];
    for (const tier of this.#tiers) {
      while (taken.length < partsLeft) {
        const index = firstThatFits(tier, bytesMax - used - partOverhead);
        if (index === tier.length) break;
        const [broadcast] = tier.splice(index, 1);
        taken.push(broadcast!);
        used += broadcast!.bytes.length + partOverhead;
      }
    }
    if (taken.length === 0) return 0;
    const limit = transmitLimit(this.#options.multiplier, this.#options.members());
    this.#size -= taken.length;
    for (const broadcast of taken) {
      into.push(broadcast.bytes);
      broadcast.transmits += 1;
      if (broadcast.transmits < limit) this.#insert(broadcast);
      else this.#finish(broadcast);
    }
    return used;
  }

  #finish(broadcast: Broadcast): void {
    if (broadcast.name !== null && this.#named.get(broadcast.name) === broadcast) {
      this.#named.delete(broadcast.name);
    }
    broadcast.onDone?.();
  }

  #insert(broadcast: Broadcast): void {
    while (this.#tiers.length <= broadcast.transmits) this.#tiers.push([]);
    const tier = this.#tiers[broadcast.transmits]!;
    tier.splice(positionOf(tier, broadcast), 0, broadcast);
    this.#size += 1;
  }

  #remove(broadcast: Broadcast): void {
    const tier = this.#tiers[broadcast.transmits]!;
    tier.splice(positionOf(tier, broadcast), 1);
    this.#size -= 1;
  }

  #prune(): void {
    for (let tier = this.#tiers.length - 1; this.#size > this.#options.entriesMax; ) {
      const dropped = this.#tiers[tier]!.pop();
      if (dropped === undefined) {
        tier -= 1;
        continue;
      }
      this.#size -= 1;
      this.#finish(dropped);
    }
  }
}

/**
 * All queues of a core. Packets alternate between memberlist's queue first and Serf's queues first, so that the failure of many
 * members does not delay events.
 */
export class Broadcasts {
  /** Alive, suspect and dead messages. */
  readonly memberlist: BroadcastQueue;
  readonly intents: BroadcastQueue;
  readonly queries: BroadcastQueue;
  readonly events: BroadcastQueue;
  /** Serf messages that do not fit into a packet. `take` leaves them out: they are sent over TCP. */
  readonly oversized: BroadcastQueue;
  readonly #orders: readonly (readonly BroadcastQueue[])[];
  #packets = 0;

  constructor(options: BroadcastQueueOptions & { serfMembers: () => number; membersMax: number }) {
    const serf = { ...options, members: options.serfMembers };
    this.memberlist = new BroadcastQueue({ ...options, entriesMax: options.membersMax });
    this.intents = new BroadcastQueue(serf);
    this.queries = new BroadcastQueue(serf);
    this.events = new BroadcastQueue(serf);
    this.oversized = new BroadcastQueue(serf);
    const serfs = [this.intents, this.queries, this.events];
    this.#orders = [
      [this.memberlist, ...serfs],
      [...serfs, this.memberlist],
    ];
  }

  get size(): number {
    return (
      this.memberlist.size + this.intents.size + this.queries.size + this.events.size + this.oversized.size
    );
  }

  /** Broadcasts for a packet that already has `parts` parts and can get `bytesMax` more bytes. */
  take(bytesMax: number, parts: number): Uint8Array[] {
    const messages: Uint8Array[] = [];
    let left = bytesMax;
    this.#packets += 1;
    for (const queue of this.#orders[this.#packets % this.#orders.length]!) {
      if (queue.size > 0) left -= queue.take(left, partsMax - parts - messages.length, messages);
    }
    return messages;
  }
}

/** Index of the longest broadcast of a tier that fits; the length of the tier when none does. */
function firstThatFits(tier: readonly Broadcast[], bytesMax: number): number {
  return countWhile(tier, ({ bytes }) => bytes.length > bytesMax);
}

/** Index at which a broadcast is, or has to be inserted: longest first, then newest. */
function positionOf(tier: readonly Broadcast[], { bytes, order }: Broadcast): number {
  return countWhile(
    tier,
    (other) =>
      other.bytes.length > bytes.length || (other.bytes.length === bytes.length && other.order > order),
  );
}

/** Binary search: number of entries at the start that satisfy `isBefore`. */
function countWhile(tier: readonly Broadcast[], isBefore: (other: Broadcast) => boolean): number {
  let from = 0;
  let to = tier.length;
  while (from < to) {
    const middle = (from + to) >> 1;
    if (isBefore(tier[middle]!)) from = middle + 1;
    else to = middle;
  }
  return from;
}
