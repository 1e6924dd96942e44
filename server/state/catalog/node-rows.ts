import { dataSize, sizeDifference } from './data-size.ts';

interface OfNode<Row> {
  readonly byId: Map<string, Row>;
  /** The rows sorted by id; null until somebody asks for them. */
  sorted: Row[] | null;
  /** Whether a caller may still hold `sorted`. The list must then be copied before it is changed. */
  isShared: boolean;
  bytes: number;
}

/** Services or checks by node and id. Lists are sorted by id and cached. */
export class NodeRows<Row extends { readonly node: string; readonly id: string }> {
  readonly #byNode = new Map<string, OfNode<Row>>();

  count(node: string): number {
    return this.#byNode.get(node)?.byId.size ?? 0;
  }

  /** The sum of `dataSize` of the rows of this node. */
  bytes(node: string): number {
    return this.#byNode.get(node)?.bytes ?? 0;
  }

  get(node: string, id: string): Row | undefined {
    return this.#byNode.get(node)?.byId.get(id);
  }

  of(node: string): readonly Row[] {
    const rows = this.#byNode.get(node);
    if (rows === undefined) return [];
    rows.sorted ??= [...rows.byId.values()].sort(compareIds);
    rows.isShared = true;
    return rows.sorted;
  }

  /**
   * Returns the rows of a node unsorted, which is faster than `of` after a row was added or removed. The
   * order differs between servers.
   */
  unsorted(node: string): Iterable<Row> {
    return this.#byNode.get(node)?.byId.values() ?? [];
  }

  /**
   * Returns the present rows of these nodes, in the order of `of`. Later changes do not affect the result.
   * Only references are copied now, and the rows of a node are sorted when the iteration reaches them.
   */
  frozenRows(nodes: readonly string[]): Iterable<Row> {
    // Take a sorted list through `of`, which keeps `put` from changing that list in place.
    const lists = nodes.map((node) =>
      this.#byNode.get(node)?.sorted ? this.of(node) : [...this.unsorted(node)],
    );
    return {
      *[Symbol.iterator]() {
        for (const list of lists) yield* list.toSorted(compareIds);
      },
    };
  }

  /** Adds or replaces a row. Returns the replaced row. */
  put(row: Row): Row | undefined {
    let rows = this.#byNode.get(row.node);
    if (rows === undefined) {
      rows = { byId: new Map(), sorted: null, isShared: false, bytes: 0 };
      this.#byNode.set(row.node, rows);
    }
    const before = rows.byId.get(row.id);
    rows.byId.set(row.id, row);
    if (before === undefined) {
      rows.bytes += dataSize(row);
      rows.sorted = null;
    } else {
      rows.bytes += sizeDifference(before, row);
      replaceSorted(rows, row);
    }
    return before;
  }

  /**
   * Removes a row and returns it; undefined if it did not exist. `removesAll` saves measuring the row, if the
   * caller removes all other rows of the node too.
   */
  remove(node: string, id: string, removesAll = false): Row | undefined {
    const rows = this.#byNode.get(node);
    const row = rows?.byId.get(id);
    if (rows === undefined || row === undefined) return undefined;
    rows.byId.delete(id);
    rows.sorted = null;
    if (!removesAll) rows.bytes -= dataSize(row);
    if (rows.byId.size === 0) this.#byNode.delete(node);
    return row;
  }
}

export function compareIds(a: { readonly id: string }, b: { readonly id: string }): number {
  return a.id < b.id ? -1 : 1;
}

/**
 * Replaces the row with the same id in the sorted list. One command can replace thousands of checks of a
 * node, so only the first replacement copies the list, and the row is found by binary search.
 */
function replaceSorted<Row extends { readonly id: string }>(rows: OfNode<Row>, row: Row): void {
  const { sorted } = rows;
  if (sorted === null) return;
  let low = 0;
  let high = sorted.length - 1;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (sorted[middle]!.id < row.id) low = middle + 1;
    else high = middle;
  }
  if (rows.isShared) rows.sorted = sorted.with(low, row);
  else sorted[low] = row;
  rows.isShared = false;
}
