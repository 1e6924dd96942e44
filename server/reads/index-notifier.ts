/** Tells readers when the result of their query has changed: they wait for its topics (`Indexes`), so other changes cost them nothing. */

import type { Clock } from '../../proto/host.ts';
import { sleep } from '../../proto/notifier.ts';
import type { State } from '../fsm/state.ts';
import { indexOf, type Read } from './read.ts';

/** Further changes within this time are reported together. */
const gatherMs = 10;

export class IndexNotifier {
  readonly #clock: Clock;
  readonly #state: () => State;
  readonly #waiting = new Map<string, Set<() => void>>();

  /** `state` returns the current one: an installed snapshot replaces it. */
  constructor(clock: Clock, state: () => State) {
    this.#clock = clock;
    this.#state = state;
  }

  /** Call this after the state has changed. */
  notify(): void {
    const changed = this.#state().catalog.indexes.takeChanged();
    if (this.#waiting.size === 0) return;
    const topics = changed === 'all' ? [...this.#waiting.keys()] : changed;
    for (const topic of topics) {
      for (const wake of [...(this.#waiting.get(topic) ?? [])]) wake();
    }
  }

  /** Returns the index of the result each time it has risen above `after`, until `signal` aborts. */
  async *indexes<Query>(
    read: Pick<Read<Query, unknown>, 'topics'>,
    query: Query,
    after: number,
    signal: AbortSignal,
  ): AsyncGenerator<{ index: number }, void, undefined> {
    let last = after;
    while (!signal.aborted) {
      const index = indexOf(read, this.#state(), query);
      if (index > last) {
        last = index;
        yield { index };
        await sleep(this.#clock, gatherMs, signal);
      } else {
        await this.#change(read.topics(this.#state(), query), signal);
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
