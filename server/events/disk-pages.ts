/**
 * Limits the memory of the pages that subscribers read from disk. Without a limit, each of thousands of
 * subscribers that ask for old events and then stop reading would retain its own page.
 */

import type { StoredEvent } from '../../proto/rpc/event-page.ts';
import { Semaphore } from '../../proto/runtime/disk/semaphore.ts';

export const pagesHeldMax = 256;
/** Maximum number of simultaneous disk reads for subscribers. Their events are sent in the same turn. */
export const diskReadsMax = 2;

export class DiskPages {
  /** The pages in use, oldest first. */
  readonly #held = new Set<StoredEvent[]>();
  /** Each subscriber has at most one read that waits here. */
  readonly #reads = new Semaphore(diskReadsMax);

  /**
   * Calls `read` when another read may start, and returns the page. If too many pages are in use, the oldest
   * is emptied, and its subscriber must read the remaining events again. A subscriber's first page does not
   * wait behind the backlogs of others.
   */
  read(read: () => Promise<readonly StoredEvent[]>, isFirst: boolean): Promise<readonly StoredEvent[]> {
    return this.#reads.run(async () => {
      const page = [...(await read())];
      this.#held.add(page);
      if (this.#held.size > pagesHeldMax) {
        const [oldest] = this.#held;
        oldest!.length = 0;
        this.release(oldest!);
      }
      return page;
    }, isFirst);
  }

  /** Call this method when a page is no longer used. Pages that did not come from `read` are ignored. */
  release(page: readonly StoredEvent[]): void {
    this.#held.delete(page as StoredEvent[]);
  }
}
