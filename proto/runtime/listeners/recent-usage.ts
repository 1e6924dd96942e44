/** Remembers how much time each port or address has used recently. */

/** With more keys, the one that was added first is forgotten. */
const keysMax = 16_384;
const negligibleMs = 0.1;

export class RecentUsage<Key> {
  readonly #usedMs = new Map<Key, number>();
  readonly #halfLifeMs: number;
  #agedMs = performance.now();

  /** Time that was used `halfLifeMs` ago counts half. */
  constructor(halfLifeMs: number) {
    this.#halfLifeMs = halfLifeMs;
  }

  /** Returns milliseconds, and 0 for a key that has got back more than it has used. */
  of(key: Key): number {
    return Math.max(0, this.#usedMs.get(key) ?? 0);
  }

  /** A negative `ms` takes time back. A surplus is set against later use. */
  add(key: Key, ms: number): void {
    this.#age();
    this.#usedMs.set(key, (this.#usedMs.get(key) ?? 0) + ms);
    if (this.#usedMs.size > keysMax) this.#usedMs.delete(this.#usedMs.keys().next().value!);
  }

  /** Returns the key that has used the least time, and among equals the last. `keys` must not be empty. */
  least(keys: Iterable<Key>): Key {
    let found: Key | undefined;
    let leastMs = Number.POSITIVE_INFINITY;
    for (const key of keys) {
      const usedMs = this.of(key);
      if (usedMs > leastMs) continue;
      found = key;
      leastMs = usedMs;
    }
    return found!;
  }

  #age(): void {
    const halfLives = (performance.now() - this.#agedMs) / this.#halfLifeMs;
    if (halfLives < 0.1) return;
    this.#agedMs = performance.now();
    for (const [key, usedMs] of this.#usedMs) {
      if (Math.abs(usedMs) < negligibleMs) this.#usedMs.delete(key);
      else this.#usedMs.set(key, usedMs / 2 ** halfLives);
    }
  }
}
