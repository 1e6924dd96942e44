/** A priority queue (binary heap) of items that each have one deadline. A change costs O(log n). */
import { never } from '../../now.ts';

interface Entry<Item> {
  readonly item: Item;
  readonly clusterMs: number;
  position: number;
}

export class Deadlines<Item> {
  readonly #heap: Entry<Item>[] = [];
  readonly #entries = new Map<Item, Entry<Item>>();

  /** The earliest deadline; `never` if there is none. */
  get nextClusterMs(): number {
    return this.#heap[0]?.clusterMs ?? never;
  }

  /** Replaces the deadline of the item. `never` removes the item. */
  set(item: Item, clusterMs: number): void {
    const old = this.#entries.get(item);
    if ((old?.clusterMs ?? never) === clusterMs) return;
    if (clusterMs !== never) {
      const entry = { item, clusterMs, position: 0 };
      this.#entries.set(item, entry);
      this.#place(entry, old?.position ?? this.#heap.length);
      return;
    }
    this.#entries.delete(item);
    const last = this.#heap.pop()!;
    if (last !== old) this.#place(last, old!.position);
  }

  /** Removes and returns the items whose deadline is at or before `clusterMs`, earliest first. */
  takeDue(clusterMs: number): Item[] {
    const due: Item[] = [];
    while (this.nextClusterMs <= clusterMs) {
      const { item } = this.#heap[0]!;
      this.set(item, never);
      due.push(item);
    }
    return due;
  }

  /**
   * Stores the entry at the free position `start`, or as far above or below as the order of the heap
   * requires.
   */
  #place(entry: Entry<Item>, start: number): void {
    const heap = this.#heap;
    let free = start;
    const fillFrom = (position: number) => {
      heap[free] = heap[position]!;
      heap[free]!.position = free;
      free = position;
    };
    while (free > 0 && heap[(free - 1) >> 1]!.clusterMs > entry.clusterMs) fillFrom((free - 1) >> 1);
    for (let left = 2 * free + 1; left < heap.length; left = 2 * free + 1) {
      const child = (heap[left + 1]?.clusterMs ?? never) < heap[left]!.clusterMs ? left + 1 : left;
      if (heap[child]!.clusterMs >= entry.clusterMs) break;
      fillFrom(child);
    }
    heap[free] = entry;
    entry.position = free;
  }
}
