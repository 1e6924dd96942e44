/** A subscriber that keeps a copy of the catalog of a state machine, with the code that a server uses for it. */
import { type Access, fullAccess } from '../../../proto/acl/access.ts';
import { readableEvent } from '../../../proto/acl/event-access.ts';
import { everyEvent } from '../../../proto/filter/event-filter.ts';
import { eventView } from '../../../proto/filter/event-view.ts';
import { compileSubscription } from '../../../proto/filter/problem-ends.ts';
import type { EventFilter } from '../../../proto/rpc/rpc.ts';
import { runAtOnce } from '../../../proto/runtime/slices/scheduler.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { catalogLookups } from '../../../server/events/catalog-lookups.ts';
import type { Fsm } from '../../../server/state/fsm/fsm.ts';
import { catalogReadWith } from '../../../server/state/reads/catalog.ts';
import { eventSnapshotRead } from '../../../server/state/reads/event-snapshot.ts';
import { resultOf } from '../../../server/state/reads/read.ts';
import { CatalogCopy, rowDifference, rowsOf, type Snapshot } from '../../sim/checkers/catalog-copy.ts';
import type { RandomFilter } from '../../sim/checkers/random-filters.ts';
import { snapshotJson } from '../../sim/checkers/snapshot-json.ts';

const showingAllTags = eventSnapshotRead(catalogReadWith({ tags: ['*'], meta: [] }));

export function snapshotOf(
  fsm: Fsm,
  filter: EventFilter,
  access = fullAccess,
  read = showingAllTags,
): Snapshot {
  const { rows } = resultOf(read, fsm.state, filter, access);
  return snapshotJson({ offset: fsm.state.events.last, rows: runAtOnce(read.select!(filter, rows)) });
}

/** Returns what a subscriber gets of these events if it reads them now. */
export function receivedOf(
  fsm: Fsm,
  events: readonly HealthEvent[],
  filter: EventFilter,
  access = fullAccess,
): HealthEvent[] {
  const view = eventView(filter, compileSubscription(filter, ...catalogLookups(() => fsm.state)));
  return events.flatMap((event) => {
    const shown = readableEvent(access, event);
    return (shown && view(shown)) ?? [];
  });
}

type Selection = Pick<RandomFilter, 'filter' | 'hasServices'> & Partial<RandomFilter>;

export class StateSubscriber {
  readonly #fsm: Fsm;
  readonly #selection: Selection;
  readonly #access: Access;
  #snapshot: Snapshot;

  constructor(fsm: Fsm, selection: Selection, access = fullAccess) {
    this.#fsm = fsm;
    this.#selection = selection;
    this.#access = access;
    this.#snapshot = snapshotOf(fsm, selection.filter, access);
  }

  /** Applies the events since the last snapshot to it, and describes how the result differs from a new one. */
  catchUp(log: readonly HealthEvent[]): string {
    const { filter, hasServices, select } = this.#selection;
    const [fsm, access, before] = [this.#fsm, this.#access, this.#snapshot];
    this.#snapshot = snapshotOf(fsm, filter, access);
    const copy = new CatalogCopy(before, hasServices);
    const events = log.filter(({ Offset }) => Offset > before.Offset);
    for (const event of receivedOf(fsm, events, filter, access)) copy.apply(event);
    const hasGap = fsm.state.events.gaps.some(({ to }) => to > before.Offset);
    const inCopy = hasGap ? '' : copy.difference(this.#snapshot);
    const expected = select?.(snapshotOf(fsm, everyEvent, access));
    const inSnapshot = expected ? rowDifference(rowsOf(this.#snapshot), expected) : '';
    return (inCopy && `in the copy, ${inCopy}`) || (inSnapshot && `in the snapshot, ${inSnapshot}`);
  }

  toString(): string {
    return `the subscriber with ${JSON.stringify(this.#selection.filter)}`;
  }
}
