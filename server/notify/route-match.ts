/** Whether the `match` of a route selects a problem. */
import { builtInChecks } from '../../proto/schema/built-in-checks.ts';
import type { RouteMatch, Severity } from '../../proto/schema/notify/settings.ts';
import { matchesPatterns } from '../../proto/text/glob.ts';

/** What routes can select of a node, a check or a whole service. Texts are '' and lists empty where there is nothing. */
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
  /** Metadata of the node and of the service; the service's wins. */
  readonly meta: Readonly<Record<string, string>>;
  /** Where a whole service runs, if that is known. */
  readonly nodes?: readonly string[] | undefined;
}

export function matches(match: RouteMatch, subject: Subject, severity: Severity): boolean {
  const kind = kindOf(subject);
  // Consul's users know a failed node as its critical serfHealth check.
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

/** A whole service has no node that a pattern could select, but it is excluded if all its nodes are. */
function selectsNode(patterns: RouteMatch['node'], { node, nodes = [] }: Subject): boolean {
  return selects(patterns, [node]) && (nodes.length === 0 || nodes.some((name) => selects(patterns, [name])));
}

function selectsEntries(wanted: RouteMatch['labels'], values: Subject['labels']): boolean {
  return Object.entries(wanted ?? {}).every(([name, patterns]) =>
    matchesPatterns(patterns, Object.hasOwn(values, name) ? [values[name]!] : []),
  );
}
