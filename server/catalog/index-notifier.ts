/** Tells readers when the result of their query has changed: they wait for its topics (`Indexes`), so other changes cost them nothing. */

import type { Clock } from '../../proto/host.ts';
import { sleep } from '../../proto/notifier.ts';
import type { CatalogQuery } from '../../proto/rpc.ts';
import type { Catalog } from './catalog.ts';
import { indexOf, topicsOf } from './query.ts';

/** Further changes within this time are reported together. */
const gatherMs = 10;

export class IndexNotifier {
  readonly #clock: Clock;
  readonly #catalog: () => Catalog;
  readonly #waiting = new Map<string, Set<() => void>>();

  /** `catalog` returns the current one: an installed snapshot replaces it. */
  constructor(clock: Clock, catalog: () => Catalog) {
    this.#clock = clock;
    this.#catalog = catalog;
  }

  /** Call this after the catalog has changed. */
  notify(): void {
    const changed = this.#catalog().indexes.takeChanged();
    if (this.#waiting.size === 0) return;
    const topics = changed === 'all' ? [...this.#waiting.keys()] : changed;
    for (const topic of topics) {
      for (const wake of [...(this.#waiting.get(topic) ?? [])]) wake();
    }
  }

  /** Returns the index of the result each time it has risen above `after`, until `signal` aborts. */
  async *indexes(
    query: CatalogQuery,
    after: number,
    signal: AbortSignal,
  ): AsyncGenerator<{ index: number }, void, undefined> {
    let last = after;
    while (!signal.aborted) {
      const index = indexOf(this.#catalog(), query);
      if (index > last) {
        last = index;
        yield { index };
        await sleep(this.#clock, gatherMs, signal);
      } else {
        await this.#change(topicsOf(this.#catalog(), query), signal);
      }
    }
  }

  #change(topics: readonly string[], signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const wake = () => {
        signal.removeEventListener('abort', wake);
        for (const topic of topics) {
          const waiting = this.#waiting.get(topic);
          waiting?.delete(wake);
          if (waiting?.size === 0) this.#waiting.delete(topic);
        }
        resolve();
      };
      for (const topic of topics) {
        const waiting = this.#waiting.get(topic) ?? new Set();
        this.#waiting.set(topic, waiting.add(wake));
      }
      signal.addEventListener('abort', wake, { once: true });
    });
  }
}
