/**
 * Subscribers with random filters in the simulation of the whole system. Each takes a snapshot, and reads the
 * events since then only at its next snapshot, when the catalog has long changed.
 */
import { isExpected } from '../../../proto/errors.ts';
import { everyEvent } from '../../../proto/filter/event-filter.ts';
import type { EventFilter, Rpc } from '../../../proto/rpc/rpc.ts';
import { CatalogCopy, rowDifference, rowsOf, type Snapshot } from '../checkers/catalog-copy.ts';
import { type RandomFilter, randomFilter } from '../checkers/random-filters.ts';
import { snapshotJson } from '../checkers/snapshot-json.ts';
import type { WholeSystem } from './cluster.ts';

type Selection = Pick<RandomFilter, 'filter' | 'hasServices'> & Partial<RandomFilter>;

const filtersCount = 8;

export class FilteredCopies {
  readonly #system: WholeSystem;
  readonly #selections: readonly Selection[];
  readonly #snapshots = new Map<Selection, Snapshot>();

  /** By default, one subscriber has no filter, and the others have random ones. */
  constructor(system: WholeSystem, selections?: readonly Selection[]) {
    const random = system.random.fork('filters');
    const words = {
      nodes: system.hosts.map(({ name }) => name),
      sites: [],
      services: ['consul'],
      checks: ['shop', 'queue'],
      tags: [],
      labels: ['team=red', 'team=blue'],
    };
    this.#system = system;
    this.#selections = selections ?? [
      { filter: everyEvent, hasServices: true },
      ...Array.from({ length: filtersCount }, () => randomFilter(random, words)),
    ];
  }

  /** Brings all copies up to date at the leader, and describes the first that is wrong. Else returns ''. */
  async difference(): Promise<string> {
    const { leader, clock } = this.#system;
    if (leader === undefined) return '';
    let found: PromiseSettledResult<string[]> | undefined;
    const differences = Promise.all(this.#selections.map((each) => this.#catchUp(leader.api!.rpc, each)));
    void Promise.allSettled([differences]).then(([settled]) => {
      found = settled;
    });
    await clock.settleFor(0);
    while (found === undefined && leader.up) await clock.settleFor(10);
    if (found?.status === 'rejected' && !isExpected(found.reason, 'NO_LEADER')) throw found.reason;
    return (found?.status === 'fulfilled' && found.value.find(Boolean)) || '';
  }

  async #catchUp(rpc: Rpc, selection: Selection): Promise<string> {
    const { filter, hasServices, select } = selection;
    const [snapshot, whole] = await Promise.all([snapshotAt(rpc, filter), snapshotAt(rpc, everyEvent)]);
    const before = this.#snapshots.get(selection) ?? snapshot;
    const copy = new CatalogCopy(before, hasServices);
    if (before.Offset < snapshot.Offset) {
      const request = { after: before.Offset, logId: '', filter, positions: true };
      for await (const record of rpc.stream('events.read', request)) {
        if ('Offset' in record && record.Offset <= snapshot.Offset) copy.apply(record);
        const position = 'Offset' in record ? record.Offset : 'Position' in record ? record.Position : 0;
        if (position >= snapshot.Offset) break;
      }
    }
    this.#snapshots.set(selection, snapshot);
    const expected = whole.Offset === snapshot.Offset && select?.(whole);
    const difference =
      copy.difference(snapshot) || (expected ? rowDifference(rowsOf(snapshot), expected) : '');
    return difference && `with the filter ${JSON.stringify(filter)}, ${difference}`;
  }
}

async function snapshotAt(rpc: Rpc, query: EventFilter): Promise<Snapshot> {
  return snapshotJson(await rpc.call('catalog.listed', { query, mode: 'stale', maxStaleMs: null }));
}
