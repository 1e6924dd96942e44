import { deleteIn, setIn } from './by-node.ts';
import { compareIds, type NodeRows } from './node-rows.ts';

/**
 * Number of rows from which a node gets an index. Smaller nodes are searched, which saves memory in a large
 * fleet.
 */
const indexedRowsMin = 256;

/**
 * Finds the rows of a node that have the same value in one field, such as the checks of a service. Without an
 * index, doing that for each service of a node with thousands of rows would block the server for seconds.
 */
export class RowGroups<Row extends { readonly node: string; readonly id: string }> {
  readonly #rows: NodeRows<Row>;
  readonly #groupOf: (row: Row) => string;
  /** Rows by node, group and id. The index of a node is built when it is first needed. */
  readonly #indexes = new Map<string, Map<string, Map<string, Row>>>();

  constructor(rows: NodeRows<Row>, groupOf: (row: Row) => string) {
    this.#rows = rows;
    this.#groupOf = groupOf;
  }

  /** Returns the rows of a group, sorted by id. */
  of(node: string, group: string): Row[] {
    return [...this.unsorted(node, group)].sort(compareIds);
  }

  /** Returns the rows of a group in an order that differs between servers. */
  unsorted(node: string, group: string): Iterable<Row> {
    if (!this.#indexes.has(node)) {
      const rows = [...this.#rows.unsorted(node)];
      if (rows.length < indexedRowsMin) return rows.filter((row) => this.#groupOf(row) === group);
      this.#indexes.set(node, new Map());
      for (const row of rows) this.replace(node, undefined, row);
    }
    return this.#indexes.get(node)!.get(group)?.values() ?? [];
  }

  /** Call it for each row that is added, replaced or removed. */
  replace(node: string, before: Row | undefined, after: Row | undefined): void {
    const index = this.#indexes.get(node);
    if (index === undefined) return;
    const group = after && this.#groupOf(after);
    if (before !== undefined && this.#groupOf(before) !== group)
      deleteIn(index, this.#groupOf(before), before.id);
    if (after !== undefined) setIn(index, group!, after.id, after);
    if (index.size === 0) this.#indexes.delete(node);
  }
}
