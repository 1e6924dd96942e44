/**
 * Remembers which nodes or services have changed recently in each topic (the data that one kind of query reads). An
 * agent's cached query result can then be updated with only those rows. This data is not replicated. If a server does
 * not know all changes since the index of the cached result, it sends the whole result instead.
 */

/**
 * Number of changes that are remembered. They take about 1 MB, and cover a minute at 50 check changes per second. An
 * agent whose cached query result is further behind is sent the whole result.
 */
export const changesMax = 16_384;

interface KeyChange {
  readonly topic: string;
  readonly key: string;
  /** Raft index at which the same data (`topic`) had last changed before this change. */
  readonly indexBefore: number;
  /** Sequence number of the previous change of this topic; -1 if it is unknown. */
  readonly previous: number;
}

export class RecentChanges {
  readonly #ring: KeyChange[] = [];
  /** Sequence number of the last change of each topic. */
  readonly #last = new Map<string, number>();
  #count = 0;

  /**
   * Records that the rows of one node or service (`key`) have changed in the data that `topic` names. If `key` is
   * undefined, any row of that data may have changed.
   */
  add(topic: string, indexBefore: number, key: string | undefined): void {
    if (key === undefined) {
      this.#last.delete(topic);
      return;
    }
    const at = this.#count % changesMax;
    const oldest = this.#ring[at];
    if (oldest !== undefined && this.#last.get(oldest.topic) === this.#count - changesMax) {
      this.#last.delete(oldest.topic);
    }
    this.#ring[at] = { topic, key, indexBefore, previous: this.#last.get(topic) ?? -1 };
    this.#last.set(topic, this.#count++);
  }

  clear(): void {
    this.#last.clear();
  }

  /**
   * Returns the names of the nodes or services whose rows in `topic` have changed after the Raft index `index`, or null
   * if some of those changes are unknown. Call it only for a topic that has changed after `index`.
   */
  keysAfter(topic: string, index: number): string[] | null {
    const keys: string[] = [];
    let number = this.#last.get(topic) ?? -1;
    while (number >= Math.max(0, this.#count - changesMax)) {
      const change = this.#ring[number % changesMax]!;
      keys.push(change.key);
      if (change.indexBefore <= index) return keys;
      number = change.previous;
    }
    return null;
  }
}
