/**
 * Maps each key to a set of values, in the order in which they were added. Keys without values take no
 * memory. Most keys have one value, which is stored without a `Set`, because a `Set` takes 200 bytes. So a
 * value must not be a `Set` itself.
 */
export class MultiMap<Value extends string | object> {
  readonly #values = new Map<string, Value | Set<Value>>();

  get(key: string): Iterable<Value> {
    const values = this.#values.get(key);
    if (values === undefined) return none;
    return values instanceof Set ? values : [values];
  }

  keys(): Iterable<string> {
    return this.#values.keys();
  }

  add(key: string, value: Value): void {
    const values = this.#values.get(key);
    if (values instanceof Set) values.add(value);
    else if (values !== value) this.#values.set(key, values === undefined ? value : new Set([values, value]));
  }

  delete(key: string, value: Value): void {
    const values = this.#values.get(key);
    const isEmpty = values instanceof Set ? values.delete(value) && values.size === 0 : values === value;
    if (isEmpty) this.#values.delete(key);
  }
}

const none: readonly never[] = [];
