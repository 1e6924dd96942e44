/**
 * Collects items whose write nobody waits for, and writes them in batches. A write that follows a pause starts
 * at once, so only a busy server has unwritten items.
 */
import type { Clock, Timer } from '../../proto/runtime/host.ts';

/** The shortest time between two writes. It is one heartbeat of Raft, by which a follower can lag anyway. */
export const writeEveryMs = 100;

export class WriteBehind<Item> {
  readonly #clock: Clock | undefined;
  readonly #write: (items: readonly Item[]) => Promise<void>;
  #batch: { readonly items: Item[]; readonly written: PromiseWithResolvers<void> } | null = null;
  #timer: Timer | undefined;
  #nextWriteMs = Number.NEGATIVE_INFINITY;

  /** Without a clock, every write starts at once. */
  constructor(clock: Clock | undefined, write: (items: readonly Item[]) => Promise<void>) {
    this.#clock = clock;
    this.#write = write;
  }

  /** Resolves when the items are written. */
  add(items: readonly Item[]): Promise<void> {
    const batch = this.#batch ?? { items: [], written: Promise.withResolvers() };
    this.#batch = batch;
    for (const item of items) batch.items.push(item);
    const waitMs = this.#clock ? this.#nextWriteMs - this.#clock.nowMs() : 0;
    if (waitMs <= 0) this.writeNow();
    else this.#timer ??= this.#clock?.after(waitMs, () => this.writeNow());
    return batch.written.promise;
  }

  writeNow(): void {
    if (this.#batch === null) return;
    const { items, written } = this.#batch;
    this.#batch = null;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#nextWriteMs = (this.#clock?.nowMs() ?? 0) + writeEveryMs;
    written.resolve(this.#write(items));
  }
}
