/** Tells readers when the result of their query has changed: they wait for its topics (`Indexes`), so other changes cost them nothing. */

import type { Clock } from '../../proto/host.ts';
import { sleep } from '../../proto/notifier.ts';
import type { State } from '../fsm/state.ts';
import { indexOf, type Read } from './read.ts';

/** Further changes within this time are reported together. */
const gatherMs = 10;

const prefixMark = '*';

/** Stands for all topics that begin with this text. */
export function prefixTopic(prefix: string): string {
  return prefixMark + prefix;
}

export class IndexNotifier {
  readonly #clock: Clock;
  readonly #state: () => State;
  readonly #waiting = new Map<string, Set<() => void>>();
  /** How many of the topics in `#waiting` are a prefix of each length. */
  readonly #prefixLengths = new Map<number, number>();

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
      this.#wake(topic);
      for (const length of this.#prefixLengths.keys()) {
        if (length <= topic.length) this.#wake(prefixTopic(topic.slice(0, length)));
      }
    }
  }

  #wake(topic: string): void {
    const waiting = this.#waiting.get(topic);
    if (waiting !== undefined) for (const wake of [...waiting]) wake();
  }

  #countPrefix(topic: string, step: 1 | -1): void {
    if (!topic.startsWith(prefixMark)) return;
    const length = topic.length - prefixMark.length;
    const count = (this.#prefixLengths.get(length) ?? 0) + step;
    if (count === 0) this.#prefixLengths.delete(length);
    else this.#prefixLengths.set(length, count);
  }

  /** Returns the index of the result each time it has risen above `after`, until `signal` aborts. */
  async *indexes<Query>(
    read: Pick<Read<Query, unknown>, 'topics' | 'index'>,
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
          if (waiting?.size === 0 && this.#waiting.delete(topic)) this.#countPrefix(topic, -1);
        }
        resolve();
      };
      for (const topic of topics) {
        const waiting = this.#waiting.get(topic) ?? new Set();
        if (waiting.size === 0) this.#countPrefix(topic, 1);
        this.#waiting.set(topic, waiting.add(wake));
      }
      signal.addEventListener('abort', wake, { once: true });
    });
  }
}
