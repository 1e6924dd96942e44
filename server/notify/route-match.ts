/** Decides whether the `match` block of a notification route applies to a problem. */
import { builtInChecks } from '../../proto/schema/built-in-checks.ts';
import type { RouteMatch, Severity } from '../../proto/schema/notify/settings.ts';
import { matchesPatterns } from '../../proto/text/glob.ts';

/**
 * The properties by which a route can select a node, a check or a whole service. Properties that do not apply are '' or
 * empty.
 */
export interface Subject {
  readonly node: string;
  /** Id of the service. */
  readonly service: string;
  readonly serviceName: string;
  /** Id of the check; '' for a node or a whole service. */
  readonly check: string;
  readonly checkName: string;
  readonly tags: readonly string[];
  readonly datacenter: string;
  readonly labels: Readonly<Record<string, string>>;
  /** Merged metadata of the node and the service. If both have a key, the service's value wins. */
  readonly meta: Readonly<Record<string, string>>;
  /** For a whole service, the names of the nodes that run its instances, if they are known. */
  readonly nodes?: readonly string[] | undefined;
}

export function matches(match: RouteMatch, subject: Subject, severity: Severity): boolean {
  const kind = kindOf(subject);
  // Let a node match as the check `serfHealth`, because that is how Consul shows a failed node.
  const check = kind === 'node' ? builtInChecks.serfHealth : { id: subject.check, name: subject.checkName };
  return (
    selects(match.severity, [severity]) &&
    selects(match.kind, [kind]) &&
    selectsNode(match.node, subject) &&
    selects(match.service, [subject.service, subject.serviceName]) &&
    selects(match.check, [check.id, check.name]) &&
    selects(match.tag, subject.tags) &&
    selects(match.datacenter, [subject.datacenter]) &&
    selectsEntries(match.labels, subject.labels) &&
    selectsEntries(match.meta, subject.meta)
  );
}

function kindOf({ check, service, serviceName }: Subject): 'check' | 'node' | 'service' {
  if (check === builtInChecks.serfHealth.id) return 'node';
  if (check !== '') return 'check';
  return service === '' && serviceName === '' ? 'node' : 'service';
}

function selects(patterns: readonly string[] | undefined, values: readonly string[]): boolean {
  return patterns === undefined || matchesPatterns(patterns, values);
}

/**
 * Whether the route's `node` patterns match the node, check or service. A whole service has no node name, so a pattern
 * such as `web-*` never matches it. A negated pattern such as `!staging-*` excludes the service if all its instances
 * run on `staging-*` nodes.
 */
function selectsNode(patterns: RouteMatch['node'], { node, nodes = [] }: Subject): boolean {
  return selects(patterns, [node]) && (nodes.length === 0 || nodes.some((name) => selects(patterns, [name])));
}

function selectsEntries(wanted: RouteMatch['labels'], values: Subject['labels']): boolean {
  return Object.entries(wanted ?? {}).every(([name, patterns]) =>
    matchesPatterns(patterns, Object.hasOwn(values, name) ? [values[name]!] : []),
  );
}
