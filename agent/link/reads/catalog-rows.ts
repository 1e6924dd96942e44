/**
 * Tells `Views`, the agent's cache of large query results, how to apply changes to a catalog result. A change
 * replaces all rows of one node or, in the list of service names, the row of one service.
 */
import type { CatalogRows } from '../../../proto/rpc/rpc.ts';
import type { RowFormat } from './views.ts';

export const catalogRows: RowFormat<CatalogRows> = {
  count: ({ nodes, services, checks, serviceNames = [] }) =>
    nodes.length + services.length + checks.length + serviceNames.length,
  replace(rows, keys, added) {
    const removed: unknown[] = [];
    if (rows.serviceNames !== undefined) {
      const serviceNames = replaceSorted(
        rows.serviceNames,
        keys,
        added.serviceNames ?? [],
        ({ name }) => name,
        removed,
      );
      return { rows: { ...rows, serviceNames }, removed };
    }
    const nodes = replaceSorted(rows.nodes, keys, added.nodes, ({ name }) => name, removed);
    const services = replaceSorted(rows.services, keys, added.services, ({ node }) => node, removed);
    const checks = replaceSorted(rows.checks, keys, added.checks, ({ node }) => node, removed);
    return { rows: { nodes, services, checks }, removed };
  },
  list: ({ nodes, services, checks, serviceNames = [] }) => [
    ...nodes,
    ...services,
    ...checks,
    ...serviceNames,
  ],
};

/**
 * Returns `rows` with the rows for `keys` replaced by `added`, and appends the replaced rows to `removed`.
 * `rows`, `keys` and `added` must be sorted by key.
 */
function replaceSorted<Row>(
  rows: readonly Row[],
  keys: readonly string[],
  added: readonly Row[],
  keyOf: (row: Row) => string,
  removed: unknown[],
): Row[] {
  const result: Row[] = [];
  let at = 0;
  let addedAt = 0;
  for (const key of keys) {
    const start = firstNotBefore(rows, key, keyOf);
    while (at < start) result.push(rows[at++]!);
    while (at < rows.length && keyOf(rows[at]!) === key) removed.push(rows[at++]);
    while (addedAt < added.length && keyOf(added[addedAt]!) === key) result.push(added[addedAt++]!);
  }
  return result.concat(rows.slice(at));
}

function firstNotBefore<Row>(rows: readonly Row[], key: string, keyOf: (row: Row) => string): number {
  let low = 0;
  let high = rows.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (keyOf(rows[middle]!) < key) low = middle + 1;
    else high = middle;
  }
  return low;
}
