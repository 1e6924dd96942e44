/** Validates `depends_on` within one configuration. It reports unknown checks and dependency cycles. */

import type { CronJob, FleetCheck, Target } from '../../../proto/schema/definitions/applied.ts';
import type { CheckDefinition, ServiceDefinition } from '../../../proto/schema/definitions.ts';
import { suggest } from '../../../proto/wording/suggest.ts';
import type { Problems } from '../problems.ts';
import { type Path, placeOfValue, type SourceNode } from '../sources/source-tree.ts';

/** A definition with its source, for error messages. */
export interface Placed<Definition> {
  readonly definition: Definition;
  readonly tree: SourceNode;
  readonly path: Path;
}

/**
 * Reports dependency cycles, and dependencies on unknown checks. Unknown checks are reported only if
 * `complete` is true, which means that no other file can define them.
 */
export function reportDependencies(
  checks: readonly Placed<CheckDefinition>[],
  services: readonly ServiceDefinition[],
  complete: boolean,
  problems: Problems,
): void {
  if (checks.every(({ definition }) => definition.dependsOn === undefined)) return;
  const ids = new Set(checks.map(({ definition }) => definition.id));
  for (const { definition, tree, path } of checks) {
    for (const { node, check } of definition.dependsOn ?? []) {
      if (!complete || node !== '' || check === '' || ids.has(check)) continue;
      const message = `depends on the check "${check}", which this configuration does not define; name its node if it is on another one`;
      problems.error(
        placeOfValue(tree, ['depends_on']),
        [...path, 'depends_on'],
        message,
        suggest(check, ids),
      );
    }
  }
  const circle = findCircle(dependencyGraph(checks, services));
  const first = checks.find(({ definition }) => circle.includes(checkKey(definition.id)));
  if (first === undefined) return;
  const start = circle.indexOf(checkKey(first.definition.id));
  const trail = [...circle.slice(start), ...circle.slice(0, start), circle[start]];
  problems.error(
    placeOfValue(first.tree, ['depends_on']),
    [...first.path, 'depends_on'],
    `depends on itself: ${trail.join(' → ')}`,
  );
}

export type PlacedAppliedDefinition = Placed<FleetCheck | Target | CronJob>;

/**
 * Warns about a dependency cycle among the fleet checks, or among the targets and cron jobs, of one
 * `rollcall apply`.
 */
export function reportAppliedCycle(all: readonly PlacedAppliedDefinition[], problems: Problems): void {
  const entries = all.map(({ definition }) => appliedDependencies(definition));
  const circle = findCircle(new Map(entries.filter(([, dependencies]) => dependencies.length > 0)));
  const first = all[entries.findIndex(([key]) => key === circle[0])];
  if (first === undefined) return;
  const trail = [...circle, circle[0]].join(' → ');
  problems.warning(
    first.tree.at,
    first.path,
    `depends on itself: ${trail}. The dependencies of a cycle hold back no notification`,
  );
}

function appliedDependencies(
  given: PlacedAppliedDefinition['definition'],
): [key: string, dependencies: string[]] {
  if ('definition' in given) {
    const local = (given.definition.dependsOn ?? []).filter(({ node }) => node === '');
    return [checkKey(given.name), local.map(({ check }) => checkKey(check))];
  }
  const checks = 'checks' in given ? given.checks.map(({ definition }) => definition) : [given];
  const onNodes = checks.flatMap(({ dependsOn = [] }) => dependsOn).filter(({ check }) => check === '');
  return [given.name, onNodes.map(({ node }) => node)];
}

type Graph = ReadonlyMap<string, readonly string[]>;

const checkKey = (id: string) => `check ${id}`;
const serviceKey = (name: string) => `service ${name}`;

/**
 * Maps each check and service to what it depends on. A service depends on its checks, because it is down when
 * one of them is critical.
 */
function dependencyGraph(
  checks: readonly Placed<CheckDefinition>[],
  services: readonly ServiceDefinition[],
): Graph {
  const graph = new Map<string, string[]>();
  const nameOf = new Map(services.map(({ id, name }) => [id, name]));
  for (const { name } of services) graph.set(serviceKey(name), []);
  for (const { definition } of checks) {
    const { id, serviceId, dependsOn = [] } = definition;
    const local = dependsOn.filter(({ node }) => node === '');
    graph.set(
      checkKey(id),
      local.map(({ service, check }) => (check === '' ? serviceKey(service) : checkKey(check))),
    );
    graph.get(serviceKey(nameOf.get(serviceId) ?? ''))?.push(checkKey(id));
  }
  return graph;
}

/** Returns the keys of one dependency cycle in order, or [] if there is no cycle. */
function findCircle(graph: Graph): readonly string[] {
  const dependents = new Map<string, string[]>([...graph.keys()].map((key) => [key, []]));
  /**
   * For each check or service in the graph, the number of its dependencies that may still be part of a cycle.
   */
  const open = new Map<string, number>();
  for (const [key, targets] of graph) {
    const known = targets.filter((target) => graph.has(target));
    open.set(key, known.length);
    for (const target of known) dependents.get(target)!.push(key);
  }
  const settled = [...graph.keys()].filter((key) => open.get(key) === 0);
  // Remove the keys that cannot be in a cycle. The loop also visits the keys that it appends to `settled`.
  for (const key of settled) {
    open.delete(key);
    for (const dependent of dependents.get(key)!) {
      const left = open.get(dependent)! - 1;
      open.set(dependent, left);
      if (left === 0) settled.push(dependent);
    }
  }
  // Each remaining key depends on another remaining key, so following the dependencies must return to a key
  // that was already visited.
  const trail = new Set<string>();
  let [key] = open.keys();
  while (key !== undefined && !trail.has(key)) {
    trail.add(key);
    key = graph.get(key)!.find((target) => open.has(target));
  }
  return key === undefined ? [] : [...trail].slice([...trail].indexOf(key));
}
