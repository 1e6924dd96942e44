/**
 * Selects events for subscribers. A filter consists of lists (of kinds, nodes, services and so on) and an
 * expression, and an event must match all of them.
 */

import { ExpectedError, isExpected } from '../errors.ts';
import type { EventFilter } from '../rpc/rpc.ts';
import { hasNoNames } from '../schema/affected.ts';
import { eventKinds, isAboutProblem } from '../schema/constants.ts';
import type { Affected, HealthEvent, ProblemEvidence, Scope } from '../schema/event.ts';
import { healthEventFields, type TypeName } from '../schema/event-fields.ts';
import { ownersOfItem } from '../wording/plain-words.ts';
import type { Fields } from './filter.ts';
import { canMatch, parseFilter } from './filter.ts';
import { RegexEffort } from './regex.ts';

const filterTypes: { readonly [Name in TypeName]?: 'string' | 'number' } = {
  string: 'string',
  timestamp: 'string',
  count: 'number',
  offset: 'number',
};

/** The event fields that a filter expression may use. */
export const eventFields: Fields = Object.fromEntries(
  Object.entries(healthEventFields).flatMap(([name, { type }]) => {
    const filterType = typeof type === 'string' ? filterTypes[type] : 'oneOf' in type && 'string';
    return filterType ? [[name, filterType]] : [];
  }),
);

export const everyEvent: EventFilter = {
  kinds: [],
  nodes: [],
  services: [],
  checks: [],
  statuses: [],
  tags: [],
  labels: [],
  expression: '',
};

/** Whether the filter selects by tags, labels or sites, which old stored events have only in the catalog. */
export function needsCatalog({ tags, labels, sites = [] }: EventFilter): boolean {
  return tags.length > 0 || labels.length > 0 || sites.length > 0;
}

/** Whether the filter selects every event. */
export function selectsAll(filter: EventFilter): boolean {
  const { kinds, nodes, services, checks, statuses, expression } = filter;
  return (
    [kinds, nodes, services, checks, statuses, expression].every(({ length }) => length === 0) &&
    !needsCatalog(filter)
  );
}

/** Current tags of a service in the catalog. */
export type ServiceLookup = (node: string, id: string) => { readonly tags: readonly string[] } | undefined;

/** Current labels of a check in the catalog. */
export type LabelLookup = (node: string, check: string) => Readonly<Record<string, string>>;

/** The site to which a node belongs now, or ''. */
export type SiteLookup = (node: string) => string;

/**
 * Returns a function that tests whether an event matches the filter. `kinds` may end with `.*` (`node.*`),
 * and `services` may be ids or names. Tags are compared ignoring case. The lookups serve only old stored events,
 * which have no `Scope`. Throws BAD_REQUEST for an unknown kind, a label that is not `NAME=VALUE`, or an
 * invalid expression. By default each event has its own limit of work. With `shared`, events count together
 * until the caller resets it. An alert also matches if something that it stands for does.
 */
export function compileEventFilter(
  ...args: Parameters<typeof compileFirstMatch>
): (event: HealthEvent) => boolean {
  const firstMatch = compileFirstMatch(...args);
  return (event) => firstMatch(event) !== undefined;
}

/** Like `compileEventFilter`, but says what matches: the event itself, or else an entry of its `Affects`. */
export function compileFirstMatch(
  filter: EventFilter,
  serviceOf: ServiceLookup,
  labelsOf: LabelLookup = () => ({}),
  siteOf: SiteLookup = () => '',
  shared?: RegexEffort,
): (event: HealthEvent) => 'event' | Affected | undefined {
  const hasNames = compileNameFilter(filter, serviceOf, labelsOf, siteOf);
  const { kinds, statuses } = filter;
  const hasKind = compileNameFilter({ ...everyEvent, kinds, statuses }, serviceOf, labelsOf, siteOf);
  const effort = shared ?? new RegexEffort();
  const expression = parseFilter(filter.expression, eventFields, effort);
  const matches = (event: HealthEvent) => {
    if (!hasNames(event)) return false;
    if (filter.expression === '') return true;
    try {
      // Plain comparisons count too, because hundreds of them can be repeated for thousands of services.
      effort.addSteps(filter.expression.length / 4);
      return expression.matches(event);
    } catch (error) {
      // The text is too long for the regular expressions. Delivering an unwanted event is better than
      // dropping a wanted one.
      if (isExpected(error, 'BAD_REQUEST')) return true;
      throw error;
    }
  };
  return (event) => {
    // One limit covers the event with all that it stands for.
    if (shared === undefined) effort.reset();
    if (matches(event)) return 'event';
    const evidence = problemEvidenceOf(event);
    if (evidence === undefined || !hasKind(event)) return undefined;
    // Stored events never change, and some alerts in them have only the names of services.
    if (evidence.Affects === undefined)
      return evidence.Services?.some((ServiceName) => matches({ ...event, ServiceName }))
        ? 'event'
        : undefined;
    return evidence.Affects.find((entry) =>
      hasNoNames(entry)
        ? canMatch(expression, { Kind: [event.Kind], To: [event.To] })
        : matches(affectedEvent(event, entry)),
    );
  };
}

/** Returns the alert as it would be for a node, service or check for which it stands. */
function affectedEvent(
  event: HealthEvent,
  { Node, Service, ServiceName, Check, ...Evidence }: Affected,
): HealthEvent {
  return {
    ...event,
    // A service keeps the node and check of the alert, so that `Node != "web-1"` still excludes that node.
    Node: Node || event.Node,
    Check: Check || (Node === '' || Node === event.Node ? event.Check : ''),
    Service,
    ServiceName,
    Evidence,
  };
}

type EventNames = Pick<HealthEvent, 'Kind' | 'Node' | 'Service' | 'ServiceName' | 'Check' | 'To'> &
  Partial<Pick<HealthEvent, 'Evidence'>> & { readonly Scope?: Scope | undefined };

function problemEvidenceOf(event: EventNames): ProblemEvidence | undefined {
  return isAboutProblem(event.Kind)
    ? ((event.Evidence ?? undefined) as ProblemEvidence | undefined)
    : undefined;
}

/**
 * Events carry their own site, tags and labels, so that a filter gives the same answer whenever it is asked,
 * even after the check was removed. Returns undefined for an old stored event, which does not.
 */
export function scopeOf(event: EventNames): Scope | undefined {
  return event.Scope ?? problemEvidenceOf(event);
}

/** Compiles only the lists of an event filter and ignores its expression. See `compileEventFilter`. */
export function compileNameFilter(
  filter: EventFilter,
  serviceOf: ServiceLookup,
  labelsOf: LabelLookup,
  siteOf: SiteLookup,
): (event: EventNames) => boolean {
  const tests: Array<(event: EventNames) => boolean> = [];
  const addNames = (names: readonly string[], nameOf: (event: EventNames) => string) => {
    const wanted = new Set(names);
    if (wanted.size > 0) tests.push((event) => wanted.has(nameOf(event)));
  };
  const kinds = filter.kinds.flatMap(kindsOf);
  addNames(kinds, (event) => event.Kind);
  addNames(filter.nodes, (event) => event.Node);
  addNames(filter.sites ?? [], (event) => (scopeOf(event) ?? { Site: siteOf(event.Node) }).Site ?? '');
  const checks = new Set(filter.checks);
  if (checks.size > 0)
    tests.push(({ Check }) => [Check, ...ownersOfItem(Check)].some((id) => checks.has(id)));
  addNames(filter.statuses, (event) => event.To);
  if (filter.services.length > 0) {
    const services = new Set(filter.services);
    tests.push((event) => services.has(event.Service) || services.has(event.ServiceName));
  }
  if (filter.tags.length > 0) {
    const wanted = [...new Set(filter.tags.map((tag) => tag.toLowerCase()))];
    tests.push((event) => {
      const { Tags = [] } = scopeOf(event) ?? { Tags: serviceOf(event.Node, event.Service)?.tags };
      const tags = Tags.map((tag) => tag.toLowerCase());
      return wanted.every((tag) => tags.includes(tag));
    });
  }
  for (const [name, value] of filter.labels.map(parseLabel)) {
    tests.push(
      (event) => (scopeOf(event) ?? { Labels: labelsOf(event.Node, event.Check) }).Labels?.[name] === value,
    );
  }
  return (event) => tests.every((test) => test(event));
}

function parseLabel(text: string): readonly [name: string, value: string] {
  const at = text.indexOf('=');
  if (at > 0) return [text.slice(0, at), text.slice(at + 1)];
  throw new ExpectedError('BAD_REQUEST', `Invalid label "${text.slice(0, 100)}": it must be NAME=VALUE`);
}

/** Returns the event kinds that a pattern such as `node.*` selects. Throws BAD_REQUEST if there are none. */
export function kindsOf(pattern: string): string[] {
  const known = eventKinds.filter((kind) =>
    pattern.endsWith('.*') ? kind.startsWith(pattern.slice(0, -1)) : kind === pattern,
  );
  if (known.length === 0) {
    throw new ExpectedError(
      'BAD_REQUEST',
      `"${pattern.slice(0, 100)}" is not an event kind; valid kinds are ${eventKinds.join(', ')}. 'problem.*' selects every problem and its end`,
    );
  }
  return known;
}
