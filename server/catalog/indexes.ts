/**
 * Consul's X-Consul-Index: the Raft index of the last change of everything that a query can read. Each query reads one topic
 * (`topicsOf` in `query.ts`), for example `checks` or `health web`. A topic whose rows were removed keeps its index, so that a
 * blocking query for them returns.
 */

import { RecentChanges } from './recent-changes.ts';

/** Removed topics that keep their own index. Older ones share one, which is at least as high. */
const removedMax = 10_000;

export class Indexes {
  readonly #indexes = new Map<string, number>();
  /** Oldest first. */
  readonly #removed = new Set<string>();
  /** For all topics without an index of their own. */
  #floor = 0;
  #changed = new Set<string>();
  #allChanged = false;
  readonly #recent = new RecentChanges();

  get floor(): number {
    return this.#floor;
  }

  /** Index of the last change of a topic. */
  of(topic: string): number {
    return this.#indexes.get(topic) ?? this.#floor;
  }

  /** Sorted keys whose rows in these topics have changed after this index. Null if that is not known. */
  keysChangedAfter(topics: readonly string[], index: number): string[] | null {
    const keys = new Set<string>();
    for (const topic of topics) {
      const changed = this.of(topic) > index ? this.#recent.keysAfter(topic, index) : [];
      if (changed === null) return null;
      for (const key of changed) keys.add(key);
    }
    return [...keys].sort();
  }

  /** `exists`: whether the topic still has rows. `key`: only the rows of this key have changed; in the catalog, of this node, and in the topic `services`, of this service name. */
  change(topic: string, index: number, exists = true, key?: string): void {
    this.#recent.add(topic, this.of(topic), exists ? key : undefined);
    this.#changed.add(topic);
    this.#removed.delete(topic);
    // Removed topics are listed in the order of their removal, also in a snapshot.
    if (!exists) this.#indexes.delete(topic);
    this.#indexes.set(topic, index);
    if (exists) return;
    this.#removed.add(topic);
    if (this.#removed.size <= removedMax) return;
    const [oldest = ''] = this.#removed;
    this.#floor = Math.max(this.#floor, this.of(oldest));
    this.#removed.delete(oldest);
    this.#indexes.delete(oldest);
  }

  /** Queries that read this topic look for their index again: they now read another topic, or their table has its own indexes. */
  wake(topic: string): void {
    this.#changed.add(topic);
  }

  /** As `wake`, for all topics. */
  wakeAll(): void {
    this.#allChanged = true;
  }

  /** The whole catalog was replaced by this entry. */
  changeAll(index: number): void {
    this.#indexes.clear();
    this.#removed.clear();
    this.#recent.clear();
    this.#floor = index;
    this.#allChanged = true;
  }

  /** The topics that have changed since the last call. */
  takeChanged(): ReadonlySet<string> | 'all' {
    const changed = this.#allChanged ? 'all' : this.#changed;
    this.#allChanged = false;
    this.#changed = new Set();
    return changed;
  }

  /** For a snapshot, as arguments of `change`. Servers that applied the same entries return the same list. */
  save(): Array<[topic: string, index: number, exists: boolean]> {
    return Array.from(this.#indexes, ([topic, index]) => [topic, index, !this.#removed.has(topic)]);
  }
}

const statuses: ReadonlySet<string> = new Set(['passing', 'warning', 'critical', 'pending', 'stale']);

/** The topic of all checks with this status. Other statuses, which only external checks have, share one. */
export function statusTopic(status: string): string {
  return `checks ${statuses.has(status) ? status : 'other'}`;
}

/** What one kind of query reads of a node or service. Names that differ only in case share a topic, because queries ignore case. */
export function topicOf(
  kind: 'node' | 'nodeChecks' | 'instances' | 'health' | 'serviceChecks',
  name: string,
): string {
  return `${kind} ${name.toLowerCase()}`;
}
