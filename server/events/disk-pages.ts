/**
 * Limits the memory of the pages that subscribers read from disk. Without a limit, each of thousands of subscribers that
 * ask for old events and then stop reading would retain its own page.
 */
import { StoredEvent } from './event-cache.ts';

export const pagesHeldMax = 256;
/** Maximum number of simultaneous disk reads for the subscribers of one host. */
export const readsPerOwnerMax = 8;

export class DiskPages {
  /** The pages in use, oldest first. */
  readonly #held = new Set<StoredEvent[]>();
  readonly #reads = new Map<string, { running: number; readonly waiting: Array<() => void> }>();

  /**
   * Calls `read` when `owner` may start another read, and returns the page. If too many pages are in use, the oldest is
   * emptied, and its subscriber must read the remaining events again.
   */
  async read(owner: string, read: () => Promise<readonly StoredEvent[]>): Promise<readonly StoredEvent[]> {
    const reads = this.#reads.get(owner) ?? { running: 0, waiting: [] };
    this.#reads.set(owner, reads);
    if (reads.running < readsPerOwnerMax) reads.running += 1;
    else await new Promise<void>((resolve) => reads.waiting.push(resolve));
    try {
      // Copy the bytes, because a view would keep the whole page in memory for the one event that is being sent.
      const page = (await read()).map(({ offset, json }) => new StoredEvent(offset, Buffer.from(json)));
      this.#held.add(page);
      if (this.#held.size > pagesHeldMax) {
        const [oldest] = this.#held;
        oldest!.length = 0;
        this.release(oldest!);
      }
      return page;
    } finally {
      const startNext = reads.waiting.shift();
      if (startNext !== undefined) startNext();
      else if (--reads.running === 0) this.#reads.delete(owner);
    }
  }

  /** Call this method when a page is no longer used. Pages that did not come from `read` are ignored. */
  release(page: readonly StoredEvent[]): void {
    this.#held.delete(page as StoredEvent[]);
  }
}
