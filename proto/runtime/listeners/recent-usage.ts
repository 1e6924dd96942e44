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

  /** A negative `ms` takes time back. */
  add(key: Key, ms: number): void {
    this.#age();
    this.#usedMs.set(key, Math.max(0, (this.#usedMs.get(key) ?? 0) + ms));
    if (this.#usedMs.size > keysMax) this.#usedMs.delete(this.#usedMs.keys().next().value!);
  }

  /** Returns the key that has used the least time, and among equals the last. `keys` must not be empty. */
  least(keys: Iterable<Key>): Key {
    let found: Key | undefined;
    let leastMs = Number.POSITIVE_INFINITY;
    for (const key of keys) {
      const usedMs = this.#usedMs.get(key) ?? 0;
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
      if (usedMs < negligibleMs) this.#usedMs.delete(key);
      else this.#usedMs.set(key, usedMs / 2 ** halfLives);
    }
  }
}
