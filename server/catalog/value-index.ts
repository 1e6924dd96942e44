/** A secondary index of the catalog: which nodes have a row with a certain value. */
import { assert } from '../../proto/assert.ts';

/** Names of nodes. Their order differs between servers. */
export interface NodeSet {
  /** The number of names in `keys`. */
  readonly size: number;
  has(name: string): boolean;
  keys(): Iterable<string>;
}

interface Entry {
  rows: number;
  readonly rowsByNode: Map<string, number>;
}

export class ValueIndex {
  /** Many values, such as addresses, are in only one row. The name of its node needs much less memory than an entry. */
  readonly #entries = new Map<string, Entry | string>();

  /** Number of rows with this value. */
  count(value: string): number {
    const entry = this.#entries.get(value);
    return typeof entry === 'string' ? 1 : (entry?.rows ?? 0);
  }

  /** Each value with its number of rows. */
  counts(): Array<[value: string, rows: number]> {
    return Array.from(this.#entries.keys(), (value) => [value, this.count(value)]);
  }

  /** Valid until the next change. */
  nodes(value: string): NodeSet {
    const entry = this.#entries.get(value);
    return typeof entry === 'string' ? new Set([entry]) : (entry?.rowsByNode ?? new Set());
  }

  /** A row of the node has another value. Undefined: it had or has none. */
  replace(node: string, before: string | undefined, after: string | undefined): void {
    if (before === after) return;
    if (after !== undefined) this.#add(node, after);
    if (before !== undefined) this.#remove(node, before);
  }

  /** For a row with several values. */
  replaceAll(node: string, before: readonly string[], after: readonly string[]): void {
    for (const value of after) this.#add(node, value);
    for (const value of before) this.#remove(node, value);
  }

  #add(node: string, value: string): void {
    let entry = this.#entries.get(value);
    if (typeof entry === 'string') entry = { rows: 1, rowsByNode: new Map([[entry, 1]]) };
    this.#entries.set(value, entry ?? node);
    if (entry === undefined) return;
    entry.rows += 1;
    entry.rowsByNode.set(node, (entry.rowsByNode.get(node) ?? 0) + 1);
  }

  #remove(node: string, value: string): void {
    const entry = this.#entries.get(value);
    if (entry === node) {
      this.#entries.delete(value);
      return;
    }
    assert(
      typeof entry === 'object' && entry.rowsByNode.has(node),
      () => `${value} of ${node} is not indexed`,
    );
    const { rowsByNode } = entry;
    const left = rowsByNode.get(node)! - 1;
    if (left === 0) rowsByNode.delete(node);
    else rowsByNode.set(node, left);
    entry.rows -= 1;
    if (entry.rows === 1) this.#entries.set(value, [...rowsByNode.keys()][0]!);
  }
}
