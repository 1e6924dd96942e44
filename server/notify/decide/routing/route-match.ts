/**
 * Decides whether the `match` block of a notification route applies to a problem.
 *
 * The problem of a whole service matches if one of its instances fits `site`, `tag`, `labels`, `meta` and
 * `datacenter`; see `instance-subjects.ts`.
 */

import { patternsMatcher } from '../../../../proto/parse/glob.ts';
import { indexRules, type Selector } from '../../../../proto/parse/pattern-index.ts';
import { builtInChecks } from '../../../../proto/schema/built-in-checks.ts';
import type { RouteConfig, RouteMatch, Severity } from '../../../../proto/schema/notify/config.ts';
import type { ProblemSubject } from '../../../../proto/schema/rpc/problems.ts';
import { checkPattern, namesForPatterns } from '../../../../proto/wording/plain-words.ts';

/**
 * The properties by which a route can select a node, a check or a whole service. Properties that do not apply
 * are '' or empty.
 */
export interface Subject extends ProblemSubject {
  /** The `receivers` of its definition. See `forRoutes`. */
  readonly receivers?: readonly string[] | undefined;
}

type Condition = (subject: Subject) => boolean;

/** The parsed conditions of each `match` block, and the index of each list of routes. */
const parsed = new WeakMap<
  RouteMatch,
  { isOf: (severities: Severity[]) => boolean; conditions: Condition[] }
>();
const indexes = new WeakMap<readonly RouteConfig[], (subject: Subject) => RouteConfig[]>();

/** Returns the routes whose `match` applies, in their order. */
export function matchingRoutes(
  routes: readonly RouteConfig[],
  subject: Subject,
  severity: Severity,
): RouteConfig[] {
  if (!indexes.has(routes))
    indexes.set(
      routes,
      indexRules(routes, ({ match }) => selectorsOf(match)),
    );
  return indexes.get(routes)!(subject).filter(({ match }) => matches(match, subject, severity));
}

export function matches(match: RouteMatch, subject: Subject, severity: Severity): boolean {
  if (!parsed.has(match)) {
    const conditions = [...selectorsOf(match).map(conditionOf), ...selectsInstanceNodes(match.node)];
    parsed.set(match, { isOf: patternsMatcher(match.severity ?? []), conditions });
  }
  const { isOf, conditions } = parsed.get(match)!;
  return isOf([severity]) && conditions.every((condition) => condition(subject));
}

function conditionOf({ patterns, valuesOf }: Selector<Subject>): Condition {
  const isSelected = patternsMatcher(patterns);
  return (subject) => isSelected(valuesOf(subject));
}

function selectorsOf(match: RouteMatch): Array<Selector<Subject>> {
  return [
    ...selects('kind', match.kind, (subject) => [kindOf(subject)]),
    ...selects('node', match.node, ({ node }) => [node]),
    ...selects('site', match.site, ({ meta, site = meta.site }) => (site ? [site] : [])),
    ...selects('service', match.service, ({ service, serviceName }) => [service, serviceName]),
    ...selects('check', match.check?.map(checkPattern), checkNamesOf),
    ...selects('tag', match.tag, ({ tags }) => tags),
    ...selects('datacenter', match.datacenter, ({ datacenter }) => [datacenter]),
    ...selectsEntries(match, 'labels'),
    ...selectsEntries(match, 'meta'),
  ];
}

function checkNamesOf(subject: Subject): string[] {
  const { serfHealth } = builtInChecks;
  // Let a node match as the check `serfHealth`, because that is how Consul shows a failed node.
  return kindOf(subject) === 'node' ? [serfHealth.id, serfHealth.name] : namesForPatterns(subject);
}

function kindOf({ check, service, serviceName }: Subject): 'check' | 'node' | 'service' {
  if (check === builtInChecks.serfHealth.id) return 'node';
  if (check !== '') return 'check';
  return service === '' && serviceName === '' ? 'node' : 'service';
}

function selects(
  field: string,
  patterns: readonly string[] | undefined,
  valuesOf: (subject: Subject) => readonly string[],
): Array<Selector<Subject>> {
  return patterns === undefined ? [] : [{ field, patterns, valuesOf }];
}

/**
 * A whole service has no node name, so a pattern such as `web-*` never matches it. A negated pattern such as
 * `!staging-*` excludes the service if all its instances run on `staging-*` nodes.
 */
function selectsInstanceNodes(patterns: RouteMatch['node']): Condition[] {
  if (patterns === undefined) return [];
  const isSelected = patternsMatcher(patterns);
  return [({ nodes = [] }) => nodes.length === 0 || nodes.some((name) => isSelected([name]))];
}

function selectsEntries(match: RouteMatch, field: 'labels' | 'meta'): Array<Selector<Subject>> {
  return Object.entries(match[field] ?? {}).flatMap(([name, patterns]) =>
    selects(`${field}.${name}`, patterns, ({ [field]: values }) =>
      Object.hasOwn(values, name) ? [values[name]!] : [],
    ),
  );
}
