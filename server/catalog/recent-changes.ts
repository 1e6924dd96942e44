/**
 * Which keys of a topic have changed recently, so that a view gets only their rows. This is not replicated: a server that does not
 * know all changes since the index of a view sends the whole result.
 */

/** About 1 MB, and a minute at 50 changes of checks a second. Only the changes that a view has missed must be this recent. */
export const changesMax = 16_384;

interface KeyChange {
  readonly topic: string;
  readonly key: string;
  /** Index of the topic before this change. */
  readonly indexBefore: number;
  /** Number of the previous change of this topic; -1 if it is unknown. */
  readonly previous: number;
}

export class RecentChanges {
  readonly #ring: KeyChange[] = [];
  /** Topic → number of its last change. */
  readonly #last = new Map<string, number>();
  #count = 0;

  /** Without `key`, any row of the topic may have changed. */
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

  /** For a topic that has changed after this index. Null if some of these changes are unknown. */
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
