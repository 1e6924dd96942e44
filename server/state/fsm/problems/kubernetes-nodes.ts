/**
 * A dead Kubernetes node is two problems: that of its host, and the item `node/NAME` of the check. A failed
 * host is notified in place of the item. If the host was shut down, the problem that begins first is notified
 * in place of the other.
 */
import { type Dependency, dependenciesOf } from '../../../../proto/schema/check-labels.ts';
import {
  hostDependency,
  isHostDependency,
  isNodeItem,
  nodeUidKey,
} from '../../../../proto/schema/kubernetes-nodes.ts';
import type { CoreState } from '../core-state.ts';
import { isStarting } from './start-period.ts';
import type { ProblemRow, ProblemsState } from './state.ts';

type State = Readonly<Pick<CoreState, 'catalog'> & Pick<ProblemsState, 'absentNodes' | 'problems'>>;
type Subject = { readonly node: string; readonly check: string };

/** The command level from which a dependency can name a Node. The uptime history follows dependencies too. */
export const hostDependencyLevel = 3;
/** Twice the time that the check gives a cordoned Node by default. */
const sameFailureMs = 30 * 60_000;

/** Returns how items name this host, or undefined if its agent watches no Node. */
export function dependencyOnHost({ catalog, absentNodes }: State, name: string): Dependency | undefined {
  const uid = (catalog.node(name) ?? absentNodes.get(name)?.subject)?.meta?.[nodeUidKey];
  return uid === undefined ? undefined : hostDependency({ name, uid });
}

/** Whether the host that a dependency names runs that Node, and does not merely have its name. */
export function runsNode(state: State, { node, check }: Dependency): boolean {
  return dependencyOnHost(state, node)?.check === check;
}

/** Returns the dependencies with which an item names failed Nodes. */
export function hostDependenciesOf({ catalog }: State, { node, check }: Subject): Dependency[] {
  return dependenciesOf(catalog.check(node, check)).filter(isHostDependency);
}

/** For the item of a Node, returns the dependency on the host of that Node. */
export function hostOfNodeItem(state: State, item: Subject): Dependency | undefined {
  return hostDependenciesOf(state, item).find(({ node }) => isNodeItem(item.check, node));
}

/** Whether the host has a problem that is notified in place of the items. */
export function standsForItems(state: State, host: string): boolean {
  return state.problems.get(host)?.get('')?.ended === null && itemInPlaceOf(state, host) === undefined;
}

/**
 * Whether the Node kept working for long after its host had become a problem. Only the agent was down then,
 * so nobody has been told that the node has failed.
 */
export function hasOutlivedAgent(state: State, host: string): boolean {
  const own = state.problems.get(host)?.get('');
  if (own?.ended !== null) return false;
  return criticalItemsOf(state, host).some(
    (item) => item.criticalSinceWallMs! - own.sinceWallMs > sameFailureMs,
  );
}

/** Returns the problem of the item that is notified in place of a missing host. */
export function itemInPlaceOf(state: State, host: string): ProblemRow | undefined {
  const own = state.problems.get(host)?.get('');
  if (own?.status !== 'missing') return undefined;
  return criticalItemsOf(state, host).find(
    (item) =>
      item.severityOffset < own.severityOffset &&
      !isStarting({ ...item, countedClusterMs: own.countedClusterMs }),
  );
}

/** Returns the critical problems of the items for the Node of this host. Their order differs between servers. */
function criticalItemsOf(state: State, host: string): ProblemRow[] {
  const dependency = dependencyOnHost(state, host);
  if (dependency === undefined) return [];
  return [...state.catalog.lookups.dependents.of(dependency)]
    .filter(([, check]) => isNodeItem(check, host))
    .flatMap(([node, check]) => state.problems.get(node)?.get(check) ?? [])
    .filter(({ ended, status, paused }) => ended === null && status === 'critical' && paused === '');
}
