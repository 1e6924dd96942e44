import { dataSize } from './data-size.ts';

/** Services or checks by node and id. Lists are sorted by id and cached. */
export class NodeRows<Row extends { readonly node: string; readonly id: string }> {
  readonly #byNode = new Map<string, Map<string, Row>>();
  readonly #lists = new Map<string, readonly Row[]>();
  readonly #bytes = new Map<string, number>();

  count(node: string): number {
    return this.#byNode.get(node)?.size ?? 0;
  }

  /** The sum of `dataSize` of the rows of this node. */
  bytes(node: string): number {
    return this.#bytes.get(node) ?? 0;
  }

  get(node: string, id: string): Row | undefined {
    return this.#byNode.get(node)?.get(id);
  }

  of(node: string): readonly Row[] {
    const known = this.#lists.get(node);
    if (known !== undefined) return known;
    const rows = this.#byNode.get(node);
    if (rows === undefined) return [];
    const list = [...rows.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
    this.#lists.set(node, list);
    return list;
  }

  /**
   * Returns the rows of a node unsorted, which is faster than `of` after a change. The order differs between servers.
   */
  unsorted(node: string): Iterable<Row> {
    return this.#byNode.get(node)?.values() ?? [];
  }

  put(row: Row): void {
    const rows = this.#byNode.get(row.node) ?? new Map<string, Row>();
    if (rows.size === 0) this.#byNode.set(row.node, rows);
    this.#bytes.set(row.node, this.bytes(row.node) + dataSize(row) - dataSize(rows.get(row.id)));
    rows.set(row.id, row);
    this.#lists.delete(row.node);
  }

  /** Removes a row and returns it; undefined if it did not exist. */
  remove(node: string, id: string): Row | undefined {
    const rows = this.#byNode.get(node);
    const row = rows?.get(id);
    if (rows === undefined || row === undefined) return undefined;
    rows.delete(id);
    this.#lists.delete(node);
    this.#bytes.set(node, this.bytes(node) - dataSize(row));
    if (rows.size === 0) {
      this.#byNode.delete(node);
      this.#bytes.delete(node);
    }
    return row;
  }
}
