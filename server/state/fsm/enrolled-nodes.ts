/** The enrolled nodes by name, in the order of their first enrollment. */
import type { EnrolledNode } from '../../../proto/schema/rpc/enrollment.ts';

type Field = 'node' | 'publicKey' | 'site';
const fields: readonly Field[] = ['node', 'publicKey', 'site'];

/** Counts the values of some fields, so that the enrollment of a new host does not visit all other hosts. */
export class EnrolledNodes extends Map<string, EnrolledNode> {
  readonly #counts: Record<Field, Map<string, number>> = {
    node: new Map(),
    publicKey: new Map(),
    site: new Map(),
  };

  constructor(rows: Iterable<readonly [string, EnrolledNode]> = []) {
    super();
    for (const [node, row] of rows) this.set(node, row);
  }

  /**
   * Returns the rows in which a field has this value. The case of the names of nodes and sites is ignored.
   */
  *where(field: Field, value: string): Generator<EnrolledNode, undefined> {
    const wanted = keyOf(field, value);
    if (!this.#counts[field].has(wanted!)) return;
    for (const row of this.values()) if (keyOf(field, row[field]) === wanted) yield row;
  }

  override set(node: string, row: EnrolledNode): this {
    this.#count(this.get(node), -1);
    this.#count(row, 1);
    return super.set(node, row);
  }

  override delete(node: string): boolean {
    this.#count(this.get(node), -1);
    return super.delete(node);
  }

  override clear(): void {
    for (const field of fields) this.#counts[field].clear();
    super.clear();
  }

  #count(row: EnrolledNode | undefined, step: 1 | -1): void {
    for (const field of fields) {
      const key = keyOf(field, row?.[field]);
      if (key === undefined) continue;
      const count = (this.#counts[field].get(key) ?? 0) + step;
      if (count === 0) this.#counts[field].delete(key);
      else this.#counts[field].set(key, count);
    }
  }
}

function keyOf(field: Field, value: string | undefined): string | undefined {
  return field === 'publicKey' ? value : value?.toLowerCase();
}
