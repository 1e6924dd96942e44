/** A secondary index of the catalog: which nodes have a row with a certain value. */
import { assert } from '../../../proto/assert.ts';

/** A set of node names. Their order differs between servers. */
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
  /**
   * The nodes for each value. A value that occurs in only one row, as most addresses do, is stored as just
   * the node's name, which takes much less memory than an `Entry`.
   */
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

  /** Returns the nodes that have a row with this value. The set is valid only until the next change. */
  nodes(value: string): NodeSet {
    const entry = this.#entries.get(value);
    return typeof entry === 'string' ? new Set([entry]) : (entry?.rowsByNode ?? new Set());
  }

  /**
   * Records that the value in one of the node's rows changed from `before` to `after`. Undefined means that
   * the row has no value.
   */
  replace(node: string, before: string | undefined, after: string | undefined): void {
    if (before === after) return;
    if (after !== undefined) this.#add(node, after);
    if (before !== undefined) this.#remove(node, before);
  }

  /** Records a change of a row that has several values, such as tags. */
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
