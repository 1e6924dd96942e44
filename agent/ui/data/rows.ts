/** Filters and groups of the lists of services, nodes and checks. */
import { groupBy } from './group-by.ts';

export interface Row {
  readonly status: string;
  /** Names and addresses, for the search. */
  readonly texts: readonly string[];
  /** Tags of services. */
  readonly tags: readonly string[];
  /** Labels of checks and metadata of nodes, as `key=value`. */
  readonly labels: readonly string[];
}

/** As `key=value`, without empty values such as Consul's network segment. */
export function pairs(values: Readonly<Record<string, string>>): string[] {
  const entries = Object.entries(values).filter(([, value]) => value !== '');
  return entries.map(([key, value]) => `${key}=${value}`);
}

/** Sorted, with `rack-2` before `rack-10`. */
export function distinct(texts: readonly string[]): string[] {
  return [...new Set(texts)].sort(new Intl.Collator(undefined, { numeric: true }).compare);
}

/** `by` is `tag` or the key of a label. A row with several values is in several groups. Groups have the order of their first rows. */
export function groupRows<Item extends Row>(rows: readonly Item[], by: string): Array<[string, Item[]]> {
  const entries = rows.flatMap((row) => {
    const names = by === 'tag' ? row.tags : row.labels.filter((label) => label.startsWith(`${by}=`));
    return (names.length === 0 ? [`No ${by}`] : [...new Set(names)]).map((name) => ({ name, row }));
  });
  return [...groupBy(entries, ({ name }) => name)].map(([name, group]) => [
    name,
    group.map(({ row }) => row),
  ]);
}
