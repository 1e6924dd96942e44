/** The subscribers that have read the whole log. An event wakes only those whose filters may select it. */
import { FilterIndex, type FilterKeys } from '../../proto/filter/filter-index.ts';
import type { StoredEvent } from '../../proto/rpc/event-page.ts';
import { WakeQueue } from '../../proto/runtime/slices/wake-queue.ts';
import { skippedMax } from '../../proto/schema/stream-position.ts';

/** One wait of a subscriber. */
export interface Wait {
  /** The offset up to which the log has nothing for this subscriber. */
  readonly quietOffset: number;
  /** Call this when the wait is over, for whatever reason. */
  end(): void;
}

interface Waiter {
  readonly wake: () => void;
  /** Null until an event or another change of the log ends the wait. */
  quietOffset: number | null;
}

export class WaitingSubscribers {
  readonly #index = new FilterIndex<Waiter>();
  readonly #queue = new WakeQueue();
  /** The offset of the last announced event; 0 if the log has changed in another way since. */
  #last = 0;

  /** Calls `wake` when the log may have something for a filter with these keys. */
  wait(keys: FilterKeys, wake: () => void): Wait {
    const waiter: Waiter = { wake, quietOffset: null };
    const quietOffset = (): number => waiter.quietOffset ?? this.#last;
    this.#index.add(waiter, keys);
    return {
      get quietOffset() {
        return quietOffset();
      },
      end: () => {
        waiter.quietOffset = quietOffset();
        this.#index.delete(waiter);
        this.#queue.waiting.delete(wake);
      },
    };
  }

  announce(events: readonly StoredEvent[]): void {
    for (const { event } of events) {
      // All subscribers wake up now and then, so that each can report how far it has read.
      if (this.#index.size > 0)
        this.#enqueue(event.Offset % skippedMax === 0 ? this.#index.all() : this.#index.candidates(event));
      this.#last = event.Offset;
    }
    this.#queue.wakeAll();
  }

  /** Wakes all subscribers, after the log has skipped offsets or was replaced. */
  wakeAll(): void {
    this.#enqueue(this.#index.all());
    this.#last = 0;
    this.#queue.wakeAll();
  }

  #enqueue(waiters: Iterable<Waiter>): void {
    for (const waiter of waiters) {
      waiter.quietOffset = this.#last;
      this.#index.delete(waiter);
      this.#queue.waiting.add(waiter.wake);
    }
  }
}
