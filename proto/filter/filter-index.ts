/**
 * Finds the subscribers whose filters may select an event, without testing the event against all filters.
 * Each subscriber is listed under the names that its filter requires, such as those of its services. The
 * index only narrows the search: the filter still decides.
 */
import type { EventFilter } from '../rpc/rpc.ts';
import { hasNoNames } from '../schema/affected.ts';
import { isAboutProblem } from '../schema/constants.ts';
import type { Affected, HealthEvent, ProblemEvidence, Scope } from '../schema/event.ts';
import { ownersOfItem } from '../wording/plain-words.ts';
import { eventFields, kindsOf, scopeOf } from './event-filter.ts';
import { type Expression, parseFilter } from './filter.ts';

const scopeFields = ['label', 'tag', 'site'] as const;
type ScopeField = (typeof scopeFields)[number];

/** A filter selects only events that have one of these names in this field. */
export interface FilterKeys {
  readonly field: 'node' | 'service' | 'check' | ScopeField | 'kind' | 'any';
  readonly names: readonly string[];
}

/** The keys of a subscriber that must see every event. */
export const anyEvent: FilterKeys = { field: 'any', names: [''] };

/** Returns the kinds of events from which the filter can make an event for its subscriber; [] for all kinds. */
export function kindsToExamine({ kinds }: EventFilter): readonly string[] {
  // `eventView` shows some changes of an alert as its beginning.
  return kinds.length === 0 ? [] : [...new Set([...kinds.flatMap(kindsOf), 'alert.changed'])];
}

/** Chooses the field that usually excludes the most events. Throws BAD_REQUEST for an invalid filter. */
export function keysOf(filter: EventFilter): FilterKeys {
  const expression = parseFilter(filter.expression, eventFields);
  const choices: FilterKeys[] = [
    { field: 'node', names: filter.nodes },
    { field: 'node', names: requiredValues(expression, ['Node']) },
    { field: 'service', names: filter.services },
    { field: 'service', names: requiredValues(expression, ['Service', 'ServiceName']) },
    // A filter requires all its labels and tags, so one of them is enough.
    { field: 'label', names: filter.labels.slice(0, 1) },
    { field: 'tag', names: filter.tags.slice(0, 1).map((tag) => tag.toLowerCase()) },
    { field: 'site', names: filter.sites ?? [] },
    { field: 'check', names: filter.checks },
    { field: 'check', names: requiredValues(expression, ['Check']) },
    { field: 'kind', names: kindsToExamine(filter) },
  ];
  // An empty name also matches an alert whose names are hidden from the subscriber's token.
  return choices.find(({ names }) => names.length > 0 && !names.includes('')) ?? anyEvent;
}

/** Returns the values of which one of these fields must have one; [] if the expression allows others. */
function requiredValues(expression: Expression, fields: readonly string[]): readonly string[] {
  if (expression.kind === 'condition') {
    const { field, operator, isNegated, value } = expression.condition;
    return operator === '==' && !isNegated && fields.includes(field.path.join('.')) ? [value] : [];
  }
  const parts = expression.parts.map((part) => requiredValues(part, fields));
  if (expression.kind === 'and') return parts.find((values) => values.length > 0) ?? [];
  return expression.kind === 'or' && parts.every((values) => values.length > 0) ? parts.flat() : [];
}

export class FilterIndex<Subscriber> {
  readonly #byField: Record<FilterKeys['field'], Map<string, Set<Subscriber>>> = {
    node: new Map(),
    service: new Map(),
    check: new Map(),
    label: new Map(),
    tag: new Map(),
    site: new Map(),
    kind: new Map(),
    any: new Map(),
  };
  readonly #keys = new Map<Subscriber, FilterKeys>();

  get size(): number {
    return this.#keys.size;
  }

  all(): Iterable<Subscriber> {
    return this.#keys.keys();
  }

  add(subscriber: Subscriber, keys: FilterKeys): void {
    this.#keys.set(subscriber, keys);
    const byName = this.#byField[keys.field];
    for (const name of keys.names) byName.getOrInsertComputed(name, () => new Set()).add(subscriber);
  }

  /** Returns whether the subscriber was in the index. */
  delete(subscriber: Subscriber): boolean {
    const keys = this.#keys.get(subscriber);
    if (keys === undefined) return false;
    const byName = this.#byField[keys.field];
    for (const name of keys.names) {
      const listed = byName.get(name);
      if (listed?.delete(subscriber) && listed.size === 0) byName.delete(name);
    }
    return this.#keys.delete(subscriber);
  }

  /** Returns the subscribers that may select the event. */
  candidates(event: HealthEvent): ReadonlySet<Subscriber> {
    const found = new Set<Subscriber>();
    const find = (field: FilterKeys['field'], name: string): void => {
      const listed = this.#byField[field].get(name);
      if (listed !== undefined) for (const subscriber of listed) found.add(subscriber);
    };
    const findByNames = (names: Pick<Affected, 'Node' | 'Service' | 'ServiceName' | 'Check'>): void => {
      find('node', names.Node);
      find('service', names.Service);
      find('service', names.ServiceName);
      find('check', names.Check);
      if (this.#byField.check.size > 0) for (const owner of ownersOfItem(names.Check)) find('check', owner);
    };
    const findByScope = ({ Labels = {}, Tags = [], Site = '' }: Scope): void => {
      for (const [name, value] of Object.entries(Labels)) find('label', `${name}=${value}`);
      for (const tag of Tags) find('tag', tag.toLowerCase());
      find('site', Site);
    };
    if (scopeFields.some((field) => this.#byField[field].size > 0)) {
      const scope = scopeOf(event);
      // Without a scope, the filters look into the catalog.
      if (scope === undefined) return new Set(this.all());
      findByScope(scope);
      findByScope(event.ScopeBefore ?? {});
    }
    find('any', '');
    find('kind', event.Kind);
    findByNames(event);
    if (!isAboutProblem(event.Kind)) return found;
    // An alert also matches if something that it stands for does.
    const { Affects = [], Services = [] } = (event.Evidence ?? {}) as Partial<ProblemEvidence>;
    if (Affects.some(hasNoNames)) return new Set(this.all());
    for (const entry of Affects) {
      findByNames(entry);
      findByScope(entry);
    }
    for (const name of Services) find('service', name);
    return found;
  }
}
