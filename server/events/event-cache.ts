/** The newest events in memory, encoded once for all readers and bounded by bytes. */
import { assert } from '../../proto/assert.ts';
import type { StoredEvent } from '../../proto/rpc/event-page.ts';

export interface PageLimits {
  /** Maximum number of events. */
  readonly limit: number;
  /** Maximum bytes of JSON; a page has at least one event, however large it is. */
  readonly bytesMax: number;
}

export class EventCache {
  readonly #bytesMax: number;
  /** The cached events in ascending order of offset. Offsets are missing where the log has a gap. */
  readonly #events: StoredEvent[] = [];
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Offset of the oldest cached event. */
  get first(): number | undefined {
    return this.#events[0]?.offset;
  }

  get all(): readonly StoredEvent[] {
    return this.#events;
  }

  append(event: StoredEvent): void {
    const last = this.#events.at(-1)?.offset ?? 0;
    assert(event.offset > last, () => `event ${event.offset} after ${last}`);
    this.#events.push(event);
    this.#bytes += event.json.length;
  }

  /**
   * Removes the oldest events when the cache is full, but keeps those that are not on disk yet. `flushed` is
   * the last offset on disk.
   */
  shrink(flushed: number): void {
    if (this.#bytes <= this.#bytesMax) return;
    // Removes a tenth more than necessary, so that the array is not moved for every single event.
    const target = this.#bytesMax * 0.9;
    let count = 0;
    while (this.#bytes > target && (this.#events[count]?.offset ?? flushed) < flushed) {
      this.#bytes -= this.#events[count]!.json.length;
      count++;
    }
    this.#events.splice(0, count);
  }

  get(offset: number): StoredEvent | undefined {
    return this.#events[this.#indexOf(offset)];
  }

  /** Returns consecutive events starting at `offset`, or undefined if the event at `offset` is not cached. */
  read(offset: number, { limit, bytesMax }: PageLimits): StoredEvent[] | undefined {
    const start = this.#indexOf(offset);
    if (start === -1) return undefined;
    let end = start;
    for (let bytes = 0; end < this.#events.length && end - start < limit; end++) {
      const event = this.#events[end]!;
      bytes += event.json.length;
      if (end > start && (bytes > bytesMax || event.offset !== offset + end - start)) break;
    }
    return this.#events.slice(start, end);
  }

  /** Finds the position of an event by binary search; -1 if the event is not cached. */
  #indexOf(offset: number): number {
    let low = 0;
    let high = this.#events.length - 1;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#events[middle]!.offset < offset) low = middle + 1;
      else high = middle;
    }
    return this.#events[low]?.offset === offset ? low : -1;
  }
}
