/** Reads the rows of a check with `once_per_site`, and compares them with the report of an agent. */
import type { OwnCheck } from '../../../proto/schema/catalog.ts';
import type { SiteCheckReport } from '../../../proto/schema/rpc/site-checks.ts';
import { withOutput } from '../../../proto/schema/with-output.ts';
import type { Catalog } from '../../state/catalog/catalog.ts';
import { isSameData } from '../../state/fsm/plain-data.ts';

/** Returns the host whose result is stored, or undefined for an item or a built-in check. */
export function reporterOf({ definition }: Pick<OwnCheck, 'definition'>): string | undefined {
  return definition.ItemOf === undefined ? definition.AliasNode : undefined;
}

/** Returns the check and its items. */
export function storedRows(catalog: Catalog, site: string, check: string): OwnCheck[] {
  return catalog
    .checksOf(site)
    .filter(({ id, definition }) => (definition.ItemOf ?? id) === check)
    .map(({ id, name, notes, status, output, serviceId, type, definition }) => {
      return { id, name, notes, status, output, serviceId, type, definition };
    });
}

/** Returns what the report of `node` changes. A new output alone counts only `withOutputs`. */
export function changesOf(
  stored: readonly OwnCheck[],
  { check, items }: SiteCheckReport,
  { node, withOutputs }: { readonly node: string; readonly withOutputs: boolean },
): { put: OwnCheck[]; remove: string[] } {
  const known = new Map(stored.map((row) => [row.id, row]));
  const failing = new Set(items.filter(({ status }) => status !== 'passing').map(({ id }) => id));
  const rows = [
    // As in Consul, `AliasNode` names the node from which the status comes.
    rowOf(check, { AliasNode: node }),
    ...items
      .filter(({ id }) => failing.has(id) || known.has(id))
      .map((item) => rowOf(item, { ItemOf: check.id })),
  ];
  const isChanged = (row: OwnCheck) => {
    const before = known.get(row.id);
    // A cause is written with its output. Before the upgrade is finalized, the catalog stores none.
    const output = (withOutputs ? row : before)?.output ?? '';
    return !isSameData(before, withOutput(row, { output }));
  };
  return {
    put: rows.filter(isChanged),
    remove: [...known.keys()].filter((id) => id !== check.id && !failing.has(id)),
  };
}

/** No check of a site affects discovery, because the whole site would then count as down. */
function rowOf(row: OwnCheck, origin: OwnCheck['definition']): OwnCheck {
  const { ItemOf: _, ...given } = row.definition;
  return { ...row, definition: { ...given, ...origin, AffectsDiscovery: false } };
}
