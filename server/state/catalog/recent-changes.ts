/**
 * Remembers which nodes or services have changed recently in each topic (the data that one kind of query
 * reads). An agent's cached query result can then be updated with only those rows. This data is not
 * replicated. If a server does not know all changes since the index of the cached result, it sends the whole
 * result instead.
 */

/**
 * Number of changes that are remembered. They take less than 1 MB, and cover a minute at 50 check changes per
 * second. An agent whose cached query result is further behind is sent the whole result.
 */
export const changesMax = 16_384;

/** The sequence number that stands for a change that is not remembered. */
export const unknownChange = -1;

/**
 * A ring buffer in which each change links to the previous change of its topic. It has one array for each
 * field, because an object for each change would live long enough to fill the old generation of the heap.
 */
export class RecentChanges {
  readonly #keys: string[] = [];
  /** Raft index at which the same topic had last changed before this change. */
  readonly #indexesBefore: number[] = [];
  /** Sequence number of the previous change of the same topic, or `unknownChange`. */
  readonly #previous: number[] = [];
  #count = 0;

  /**
   * Records that the rows of one node or service (`key`) have changed in a topic. `previous` and
   * `indexBefore` are the sequence number and the Raft index of the topic's previous change. Returns the
   * sequence number of the new change.
   */
  add(key: string, previous: number, indexBefore: number): number {
    const at = this.#count % changesMax;
    this.#keys[at] = key;
    this.#indexesBefore[at] = indexBefore;
    this.#previous[at] = previous;
    return this.#count++;
  }

  /**
   * Returns the names of the nodes or services whose rows in a topic have changed after the Raft index
   * `index`, or null if some of those changes are unknown. `last` is the sequence number of the topic's last
   * change, which must have happened after `index`.
   */
  keysAfter(last: number, index: number): string[] | null {
    const keys: string[] = [];
    let number = last;
    while (number >= Math.max(0, this.#count - changesMax)) {
      const at = number % changesMax;
      keys.push(this.#keys[at]!);
      if (this.#indexesBefore[at]! <= index) return keys;
      number = this.#previous[at]!;
    }
    return null;
  }
}
