/** Random event filters, each with a test of its own for the rows that it selects according to the documents. */
import type { EventFilter } from '../../../proto/rpc/rpc.ts';
import type { SeededRandom } from '../machine/random.ts';
import { type Row, rowsOf, type Snapshot } from './catalog-copy.ts';

/** The values from which filters choose. A label is `NAME=VALUE`. */
export type FilterWords = Readonly<
  Record<'nodes' | 'sites' | 'services' | 'checks' | 'tags' | 'labels', readonly string[]>
>;

export interface RandomFilter {
  readonly filter: EventFilter;
  /** Whether the filter selects the service of each check that it selects. */
  readonly hasServices: boolean;
  /** Returns the rows that the filter selects from a snapshot without a filter. */
  select(whole: Snapshot): Row[];
}

type Test = (row: Row) => boolean;

const expressions: ReadonlyArray<readonly [text: string, test: Test]> = [
  ['To != "passing"', ({ To }) => To !== 'passing'],
  ['To == "critical" or To == "failed"', ({ To }) => To === 'critical' || To === 'failed'],
  ['not (To == "alive" or Node matches "1$")', ({ To, Node }) => To !== 'alive' && !Node.endsWith('1')],
  ['ServiceName == "" and To != "left"', ({ ServiceName, To }) => ServiceName === '' && To !== 'left'],
  ['Kind matches "^check" and To != "warning"', (row) => familyOf(row) === 'check.*' && row.To !== 'warning'],
];

function familyOf({ sort, To }: Row): string {
  return To === 'maintenance' ? 'maintenance.*' : `${sort}.*`;
}

export function randomFilter(random: SeededRandom, words: FilterWords): RandomFilter {
  const some = (values: readonly string[], count = 2): string[] =>
    values.length > 0 && random.chance(0.22)
      ? [...new Set(Array.from({ length: random.int(1, count + 1) }, () => random.pick(values)))]
      : [];
  const [expression, test] = random.chance(0.25) ? random.pick(expressions) : ['', () => true];
  const filter = {
    kinds: some(['node.*', 'service.*', 'check.*', 'maintenance.*'], 4),
    nodes: some(words.nodes),
    sites: some(words.sites),
    services: some(words.services),
    checks: some(words.checks),
    statuses: some(['passing', 'warning', 'critical', 'maintenance', 'alive', 'failed', 'left'], 3),
    tags: some(words.tags, 1),
    labels: some(words.labels, 1),
    expression,
  };
  const allows = (wanted: readonly string[], ...values: string[]) =>
    wanted.length === 0 || values.some((value) => wanted.includes(value));
  return {
    filter,
    hasServices:
      allows(filter.kinds, 'service.*') &&
      [filter.checks, filter.statuses, filter.labels, expression].every(({ length }) => length === 0),
    select(whole) {
      const sites = new Map(whole.Nodes.map(({ Node, Site = '' }) => [Node, Site]));
      return rowsOf(whole).filter(
        (row) =>
          allows(filter.kinds, familyOf(row)) &&
          allows(filter.nodes, row.Node) &&
          allows(filter.sites, sites.get(row.Node)!) &&
          allows(filter.services, row.Service, row.ServiceName) &&
          allows(filter.checks, row.Check) &&
          allows(filter.statuses, row.To) &&
          allows(filter.tags, ...row.Tags) &&
          allows(filter.labels, ...Object.entries(row.Labels).map((pair) => pair.join('='))) &&
          test(row),
      );
    },
  };
}
