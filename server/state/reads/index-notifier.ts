/**
 * Wakes blocking queries when their result has changed. Each query waits only on its own topics, which are
 * the keys in `Indexes` for the data that it reads. Other changes therefore cost the query nothing.
 */

import type { Clock } from '../../../proto/runtime/host.ts';
import { runPromptly } from '../../../proto/runtime/slices/scheduler.ts';
import { WakeQueue } from '../../../proto/runtime/slices/wake-queue.ts';
import { Notifier, sleep } from '../../../proto/runtime/tasks/notifier.ts';
import type { State } from '../fsm/state.ts';
import { indexOf, type Read } from './read.ts';

/** Pause after reporting a change, so that further changes within this time are reported together. */
const gatherMs = 10;

const prefixMark = '*';

/**
 * Returns a wildcard topic. A blocking query that waits on it is woken by a change of any topic (key in
 * `Indexes`) that begins with `prefix`.
 */
export function prefixTopic(prefix: string): string {
  return prefixMark + prefix;
}

export class IndexNotifier {
  /** Wakes the idle tasks of this server at every change of the state. */
  readonly anyChange: Notifier;
  readonly #clock: Clock;
  readonly #state: () => State;
  readonly #waiting = new Map<string, WakeQueue>();
  /** Number of wildcard entries (see `prefixTopic`) in `#waiting`, by the length of their prefix. */
  readonly #prefixLengths = new Map<number, number>();

  /** `state` is a function because installing a snapshot replaces the state object. */
  constructor(clock: Clock, state: () => State) {
    this.#clock = clock;
    this.#state = state;
    this.anyChange = new Notifier(clock);
  }

  /** Wakes the blocking queries whose data has changed. Call it after every change of the state. */
  notify(): void {
    this.anyChange.notify();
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
    this.#waiting.get(topic)?.wakeAll();
  }

  #countPrefix(topic: string, step: 1 | -1): void {
    if (!topic.startsWith(prefixMark)) return;
    const length = topic.length - prefixMark.length;
    const count = (this.#prefixLengths.get(length) ?? 0) + step;
    if (count === 0) this.#prefixLengths.delete(length);
    else this.#prefixLengths.set(length, count);
  }

  /**
   * Yields the index of the query's result each time it rises, starting above `after`, until `signal` aborts.
   * `delayMs` says how long to hold back an index, except for the first one if `after` is 0. Default: not at
   * all.
   */
  async *indexes<Query>(
    read: Pick<Read<Query, unknown>, 'topics' | 'index'> & { delayMs?(index: number): number },
    query: Query,
    after: number,
    signal: AbortSignal,
  ): AsyncGenerator<{ index: number }, void, undefined> {
    let last = after;
    // Reading the index and starting to wait are one step, so that no change is missed in between.
    const look = () => {
      if (signal.aborted) return { index: last };
      const index = indexOf(read, this.#state(), query);
      return index > last
        ? { index }
        : { index, change: this.#change(read.topics(this.#state(), query), signal) };
    };
    while (!signal.aborted) {
      const found = runPromptly(this.#clock, look);
      const { index, change } = found instanceof Promise ? await found : found;
      if (index > last) {
        const delayMs = last === 0 ? 0 : (read.delayMs?.(index) ?? 0);
        if (delayMs > 0) await sleep(this.#clock, delayMs, signal);
        last = index;
        yield { index };
        await sleep(this.#clock, gatherMs, signal);
      } else {
        await change;
      }
    }
  }

  #change(topics: readonly string[], signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const wake = () => {
        signal.removeEventListener('abort', wake);
        for (const topic of topics) {
          const waiting = this.#waiting.get(topic)?.waiting;
          waiting?.delete(wake);
          if (waiting?.size === 0 && this.#waiting.delete(topic)) this.#countPrefix(topic, -1);
        }
        resolve();
      };
      for (const topic of topics) {
        const queue = this.#waiting.get(topic) ?? new WakeQueue();
        if (queue.waiting.size === 0) this.#countPrefix(topic, 1);
        queue.waiting.add(wake);
        this.#waiting.set(topic, queue);
      }
      signal.addEventListener('abort', wake, { once: true });
    });
  }
}
