/**
 * Queues of broadcasts. A broadcast is added to outgoing packets until it has been sent often enough to reach
 * every member with high probability (`transmitLimit`).
 * The broadcasts that were sent least often go first. Among those, the longest that still fits goes first, to
 * fill the packet, and then the newest.
 */
import { partOverhead, partsMax } from '../../../../proto/gossip/packet.ts';
import { transmitLimit } from '../formulas.ts';

/** Maximum number of queued broadcasts that do not fit into a packet. Together they have at most 5 MiB. */
const oversizedMax = 512;

interface Broadcast {
  readonly bytes: Uint8Array;
  readonly order: number;
  /** A broadcast replaces any queued broadcast with the same name. With null, it replaces nothing. */
  readonly name: string | null;
  /** Called when the broadcast has been sent often enough, or was replaced or dropped. */
  readonly onDone: (() => void) | null;
  transmits: number;
}

export interface BroadcastQueueOptions {
  readonly multiplier: number;
  /** Current number of members, for the transmit limit. */
  readonly members: () => number;
  /** Maximum length of the queue. Beyond it, the broadcasts that were sent most often are dropped. */
  readonly entriesMax: number;
  readonly onQueued: () => void;
}

export class BroadcastQueue {
  readonly #options: BroadcastQueueOptions;
  /**
   * The queued broadcasts, grouped by how often they were sent: `#tiers[2]` holds those sent twice. Each tier
   * is sorted longest first.
   */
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

  /** Queues a broadcast. `bytes` is a complete message, including its type byte. */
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

  /**
   * Moves broadcasts for one packet from the queue to the array `into`: at most `partsLeft` messages, with at
   * most `bytesMax` bytes in total. Returns the number of bytes used. Each broadcast is queued again until it
   * has been sent often enough.
   */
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
    for (let tier = this.#tiers.length - 1; this.#size > this.#options.entriesMax;) {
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
 * All broadcast queues of the gossip core. Packets alternate between taking memberlist's queue first and
 * Serf's queues first, so that a failure of many members does not delay user events.
 */
export class Broadcasts {
  /** Queue for alive, suspect and dead messages. */
  readonly memberlist: BroadcastQueue;
  readonly intents: BroadcastQueue;
  readonly queries: BroadcastQueue;
  readonly events: BroadcastQueue;
  /**
   * Queue for Serf messages that do not fit into a packet. `take` skips this queue, because these messages
   * are sent over TCP.
   */
  readonly oversized: BroadcastQueue;
  readonly #orders: readonly (readonly BroadcastQueue[])[];
  #packets = 0;

  constructor(options: BroadcastQueueOptions & { serfMembers: () => number; membersMax: number }) {
    const serf = { ...options, members: options.serfMembers };
    this.memberlist = new BroadcastQueue({ ...options, entriesMax: options.membersMax });
    this.intents = new BroadcastQueue(serf);
    this.queries = new BroadcastQueue(serf);
    this.events = new BroadcastQueue(serf);
    this.oversized = new BroadcastQueue({ ...serf, entriesMax: Math.min(serf.entriesMax, oversizedMax) });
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

  /**
   * Returns the broadcasts to add to a packet that already contains `parts` messages and has room for
   * `bytesMax` more bytes.
   */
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

/**
 * Returns the index of the longest broadcast that has at most `bytesMax` bytes, or `tier.length` if there is
 * none. `tier` must be sorted longest first.
 */
function firstThatFits(tier: readonly Broadcast[], bytesMax: number): number {
  return countWhile(tier, ({ bytes }) => bytes.length > bytesMax);
}

/**
 * Returns the index at which a broadcast is, or must be inserted, in a list that is sorted longest first and
 * then newest first.
 */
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
