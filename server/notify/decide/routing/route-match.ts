/** Decides whether the `match` block of a notification route applies to a problem. */

import { patternsMatcher } from '../../../../proto/parse/glob.ts';
import { builtInChecks } from '../../../../proto/schema/built-in-checks.ts';
import type { RouteMatch, Severity } from '../../../../proto/schema/notify/settings.ts';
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

type Condition = (subject: Subject, severity: Severity) => boolean;

/** The parsed conditions of each `match` block, because every problem is compared with every route. */
const parsed = new WeakMap<RouteMatch, readonly Condition[]>();

export function matches(match: RouteMatch, subject: Subject, severity: Severity): boolean {
  let conditions = parsed.get(match);
  if (conditions === undefined) {
    conditions = conditionsOf(match);
    parsed.set(match, conditions);
  }
  return conditions.every((condition) => condition(subject, severity));
}

function conditionsOf(match: RouteMatch): Condition[] {
  return [
    ...selects(match.severity, (_, severity) => [severity]),
    ...selects(match.kind, (subject) => [kindOf(subject)]),
    ...selectsNode(match.node),
    ...selects(match.site, ({ meta, site = meta.site }) => (site ? [site] : [])),
    ...selects(match.service, ({ service, serviceName }) => [service, serviceName]),
    ...selects(match.check?.map(checkPattern), checkNamesOf),
    ...selects(match.tag, ({ tags }) => tags),
    ...selects(match.datacenter, ({ datacenter }) => [datacenter]),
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
  patterns: readonly string[] | undefined,
  valuesOf: (subject: Subject, severity: Severity) => readonly string[],
): Condition[] {
  if (patterns === undefined) return [];
  const isSelected = patternsMatcher(patterns);
  return [(subject, severity) => isSelected(valuesOf(subject, severity))];
}

/**
 * Returns the condition for the route's `node` patterns. A whole service has no node name, so a pattern such
 * as `web-*` never matches it. A negated pattern such as `!staging-*` excludes the service if all its
 * instances run on `staging-*` nodes.
 */
function selectsNode(patterns: RouteMatch['node']): Condition[] {
  if (patterns === undefined) return [];
  const isSelected = patternsMatcher(patterns);
  return [
    ({ node, nodes = [] }) =>
      isSelected([node]) && (nodes.length === 0 || nodes.some((name) => isSelected([name]))),
  ];
}

function selectsEntries(match: RouteMatch, field: 'labels' | 'meta'): Condition[] {
  return Object.entries(match[field] ?? {}).flatMap(([name, patterns]) =>
    selects(patterns, ({ [field]: values }) => (Object.hasOwn(values, name) ? [values[name]!] : [])),
  );
}
