/**
 * Provides Consul's X-Consul-Index: the Raft index of the last change to the data that a query reads. That
 * data is identified by a topic (`topicsOf` in `query.ts`), for example `checks` or `health web`. A topic
 * keeps its index after its rows were removed, so that a blocking query for them returns.
 */

import { RecentChanges, unknownChange } from './recent-changes.ts';

/**
 * A topic (the data that one kind of query reads) keeps its own index even after all its rows were removed.
 * This is the maximum number of such empty topics. Older ones share the index `floor`, which is at least as
 * high as their own index was.
 */
const removedMax = 10_000;

interface Topic {
  readonly name: string;
  /** Raft index of the last change. */
  index: number;
  /** Sequence number of the last change in `RecentChanges`; `unknownChange` if any row may have changed. */
  lastChange: number;
}

export class Indexes {
  readonly #topics = new Map<string, Topic>();
  /** The topics (sets of rows that queries read) whose rows were all removed, oldest first. */
  readonly #removed = new Set<Topic>();
  /** The index that is reported for data that has no index of its own, such as an unknown service. */
  #floor = 0;
  #changed = new Set<string>();
  #allChanged = false;
  readonly #recent = new RecentChanges();

  get floor(): number {
    return this.#floor;
  }

  /**
   * Returns the Raft index of the last change to a topic, that is, to the data that one kind of query reads.
   */
  of(topic: string): number {
    return this.#topics.get(topic)?.index ?? this.#floor;
  }

  /**
   * Returns the sorted names of the nodes whose rows in these topics have changed after the Raft index
   * `index`. For the topic `services`, returns service names instead. Returns null if those changes are no
   * longer known.
   */
  keysChangedAfter(topics: readonly string[], index: number): string[] | null {
    const keys = new Set<string>();
    for (const topic of topics) {
      const last = this.#topics.get(topic)?.lastChange ?? unknownChange;
      const changed = this.of(topic) > index ? this.#recent.keysAfter(last, index) : [];
      if (changed === null) return null;
      for (const key of changed) keys.add(key);
    }
    return [...keys].sort();
  }

  /**
   * Records that a topic (the data that one kind of query reads) changed at this Raft index. `exists` tells
   * whether the topic still has rows. If `key` is given, only the rows of that key have changed. The key is a
   * node name, or a service name for the topic `services`.
   */
  change(name: string, index: number, exists = true, key?: string): void {
    let topic = this.#topics.get(name);
    if (topic === undefined) {
      topic = { name, index: this.#floor, lastChange: unknownChange };
      this.#topics.set(name, topic);
    }
    topic.lastChange =
      exists && key !== undefined ? this.#recent.add(key, topic.lastChange, topic.index) : unknownChange;
    topic.index = index;
    this.#changed.add(topic.name);
    if (this.#removed.size > 0) this.#removed.delete(topic);
    if (exists) return;
    // The topic has no rows left, so move its entry to the end of the map. A snapshot then lists the empty
    // topics in the order in which they became empty.
    this.#topics.delete(name);
    this.#topics.set(name, topic);
    this.#removed.add(topic);
    if (this.#removed.size <= removedMax) return;
    const [oldest = topic] = this.#removed;
    this.#floor = Math.max(this.#floor, oldest.index);
    this.#removed.delete(oldest);
    this.#topics.delete(oldest.name);
  }

  /**
   * Wakes the blocking queries that wait on this topic without raising the topic's index, so that they
   * compute their index again. This is needed when such a query now reads a different topic, and for tables
   * that keep their own indexes, such as the KV store.
   */
  wake(topic: string): void {
    this.#changed.add(topic);
  }

  /** Wakes the blocking queries on all topics without raising any index. */
  wakeAll(): void {
    this.#allChanged = true;
  }

  /** Sets all topics to this index, because the Raft entry has replaced the whole catalog. */
  changeAll(index: number): void {
    this.#topics.clear();
    this.#removed.clear();
    this.#floor = index;
    this.#allChanged = true;
  }

  /** Returns the topics (the data that queries read) that have changed since the last call, or `all`. */
  takeChanged(): ReadonlySet<string> | 'all' {
    const changed = this.#allChanged ? 'all' : this.#changed;
    this.#allChanged = false;
    this.#changed = new Set();
    return changed;
  }

  /**
   * Returns the indexes for a snapshot, each as the arguments of `change`. Servers that have applied the same
   * entries return the same list. Later changes do not affect the result.
   */
  save(): Iterable<[topic: string, index: number, exists: boolean]> {
    const topics = [...this.#topics.values()];
    const indexes = topics.map(({ index }) => index);
    const removed = new Set(this.#removed);
    return {
      *[Symbol.iterator]() {
        for (const [at, topic] of topics.entries()) yield [topic.name, indexes[at]!, !removed.has(topic)];
      },
    };
  }
}

const statusTopics: ReadonlyMap<string, string> = new Map(
  ['passing', 'warning', 'critical', 'pending', 'stale'].map((status) => [status, `checks ${status}`]),
);

/**
 * Returns the key (topic) under which changes to the checks with this status are tracked for blocking
 * queries. Nonstandard statuses, which only external checks can have, share one key.
 */
export function statusTopic(status: string): string {
  return statusTopics.get(status) ?? 'checks other';
}

/**
 * Returns the key (topic) under which changes are tracked for one kind of blocking query about a node or
 * service. Names that differ only in case share a key, because queries ignore case.
 */
export function topicOf(
  kind: 'node' | 'nodeChecks' | 'instances' | 'health' | 'serviceChecks',
  name: string,
): string {
  return `${kind} ${name.toLowerCase()}`;
}
