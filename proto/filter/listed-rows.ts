/**
 * Applies an event filter to the rows of the catalog, so that a snapshot and the later events give the next
 * snapshot. A snapshot lists a row if the filter matches an event that would tell the row's present state. A
 * subscriber therefore needs the events of a row that match, and also the one after which the row no longer does.
 */
import type { EventFilter } from '../rpc/rpc.ts';
import type { EventKind, HealthEvent } from '../schema/event.ts';
import { compileEventFilter, eventFields, kindsOf, needsCatalog } from './event-filter.ts';
import { canMatch, conditionsIn, type Expression, parseFilter } from './filter.ts';
import { refuse } from './possible-events.ts';

/** The events about one sort of row. */
interface RowSort {
  /** The kinds that tell of the coming, the status and the going of a row. */
  readonly kinds: readonly EventKind[];
  /** The kind that tells of a new `Scope`. Only a filter by site, tag or label needs it. */
  readonly updated: EventKind;
}

const rowSorts: readonly RowSort[] = [
  {
    kinds: ['node.joined', 'node.failed', 'node.recovered', 'node.left', 'node.reaped'],
    updated: 'node.updated',
  },
  { kinds: ['service.registered', 'service.deregistered'], updated: 'service.updated' },
  { kinds: ['check.added', 'check.changed', 'check.removed'], updated: 'check.updated' },
  { kinds: ['maintenance.started', 'maintenance.ended'], updated: 'maintenance.started' },
];

/** The fields that describe a row. The others, such as `Output` and `Cause`, describe one event. */
const rowFields = ['Node', 'Service', 'ServiceName', 'Check', 'To'];

/**
 * Says why the filter selects only some events of these rows, such as `check.changed` alone. Such a filter
 * asks for occurrences, and not for a state. Returns '' if it selects by what the rows are, and null if it
 * selects none of their events.
 */
function whyOnlySome(filter: EventFilter, expression: Expression, sort: RowSort): string | null {
  const selected = filter.kinds.flatMap(kindsOf);
  const isSelected = (kind: EventKind) =>
    (selected.length === 0 || selected.includes(kind)) && canMatch(expression, { Kind: [kind] });
  const needed = needsCatalog(filter) ? [...sort.kinds, sort.updated] : sort.kinds;
  const some = [...sort.kinds, sort.updated].find(isSelected);
  if (some === undefined) return null;
  const advice = `Select '${some.replace(/\..*/, '.*')}'`;
  const missing = needed.find((kind) => !isSelected(kind));
  if (missing !== undefined) return `it selects ${some} without ${missing}. ${advice}`;
  const isSameForKinds = (part: Expression) =>
    new Set([...sort.kinds, sort.updated].map((Kind) => part.matches({ Kind }))).size === 1;
  const other = conditionsIn(expression).find(({ field, part }) =>
    field === 'Kind' ? !isSameForKinds(part) : !rowFields.includes(field),
  );
  return other === undefined
    ? ''
    : `${other.field} differs between the events of one node, service or check. Filter by ${rowFields.join(', ')}`;
}

/** Returns the kinds of events about the rows that a snapshot with this filter can list. */
function followedKinds(filter: EventFilter, expression: Expression): ReadonlySet<EventKind> {
  const followed = rowSorts.filter((sort) => whyOnlySome(filter, expression, sort) === '');
  return new Set(followed.flatMap(({ kinds, updated }) => [...kinds, updated]));
}

/** Throws BAD_REQUEST if the events of this filter could not keep a snapshot up to date. */
export function requireWholeRows(filter: EventFilter): void {
  const expression = parseFilter(filter.expression, eventFields);
  for (const sort of rowSorts) {
    const reason = whyOnlySome(filter, expression, sort);
    if (reason) refuse(`Invalid filter: its events could not keep a snapshot up to date, because ${reason}`);
  }
}

/** Returns the test whether a snapshot lists a row. It takes the event that would tell the row's state. */
export function compileListing(filter: EventFilter): (state: HealthEvent) => boolean {
  const kinds = followedKinds(filter, parseFilter(filter.expression, eventFields));
  const matches = compileEventFilter(filter, () => undefined);
  return (state) => kinds.has(state.Kind) && matches(state);
}

/**
 * Returns the test whether the row of an event has matched the filter before the event, and does not match it
 * afterwards. Returns null if the filter selects only by what never changes.
 */
export function compileLeaving(filter: EventFilter): ((event: HealthEvent) => boolean) | null {
  const expression = parseFilter(filter.expression, eventFields);
  const usesStatus =
    filter.statuses.length > 0 || conditionsIn(expression).some(({ field }) => field === 'To');
  if (!usesStatus && !needsCatalog(filter)) return null;
  const kinds = followedKinds(filter, expression);
  if (kinds.size === 0) return null;
  const matches = compileEventFilter(filter, () => undefined);
  return (event) => {
    const { Kind, From } = event;
    // Most events end here, by fields that a reader of old events has without parsing them.
    if (!kinds.has(Kind) || (filter.statuses.length > 0 && !filter.statuses.includes(From))) return false;
    const { Scope, ScopeBefore } = event;
    // Old stored events have no `Scope`, and are not complete enough to follow a row.
    if (Scope === undefined) return false;
    if (ScopeBefore === undefined && !(usesStatus && From !== '')) return false;
    return matches({ ...event, To: From, Scope: ScopeBefore ?? Scope }) && !matches(event);
  };
}
