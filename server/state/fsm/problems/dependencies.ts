/**
 * Finds out whether a check or node is failing because something in its `depends_on` has failed. Such a
 * failure is not notified.
 */

import { type CheckRow, isSite } from '../../../../proto/schema/catalog.ts';
import { affectsDiscovery, type Dependency, dependenciesOf } from '../../../../proto/schema/check-labels.ts';
import { isHostDependency } from '../../../../proto/schema/kubernetes-nodes.ts';
import type { Catalog } from '../../catalog/catalog.ts';
import { nodeDependenciesKey } from '../../catalog/dependents.ts';
import type { CoreState } from '../core-state.ts';
import { maintenanceReason } from '../silences/maintenance.ts';
import type { Inputs } from './change-feed.ts';
import { hasOutlivedAgent, hostDependencyLevel, runsNode, standsForItems } from './kubernetes-nodes.ts';
import {
  isNodeDown,
  isOnlyLate,
  type LinkState,
  linkParentOf,
  onlyAgentOf,
  reportingNodeOf,
} from './link-parents.ts';
import type { ProblemsState } from './state.ts';

type DependencyState = Readonly<
  Pick<CoreState, 'catalog' | 'index' | 'level'> & Pick<ProblemsState, 'absentNodes' | 'problems'> & LinkState
>;

/**
 * Maximum number of failed dependencies that are examined for one failure. If no root cause is found within
 * this limit, the failure is notified.
 */
const visitsMax = 500;
/**
 * Maximum number of entries of `depends_on` on one node that are examined, with the same result. Without this
 * limit, one host whose checks all depend on each other could keep the leader from notifying anything for
 * minutes.
 */
const entriesPerNodeMax = 300;

/** Identifies a failed check, or a node if `check` is ''. */
export interface Failure {
  readonly node: string;
  readonly check: string;
  /** True if the dependency counts as down only because the node, or the service on it, is in maintenance. */
  readonly isMaintenance?: boolean;
}

/** The root cause of a failure, with the entry in that failure's `depends_on` that leads to the cause. */
interface Cause extends Failure {
  readonly dependency: Dependency;
}

/**
 * Caches the failures of each service until the Raft index changes, because thousands of checks can depend on
 * one service with hundreds of instances.
 */
const caches = new WeakMap<
  DependencyState,
  { index: number; serviceFailures: Map<string, readonly Failure[]> }
>();

/**
 * Follows `depends_on` to the root cause of a failure: a dependency that is down and does not itself depend
 * on anything that is down. Returns null if there is no such cause, which includes failures that only depend
 * on each other in a cycle. If `inputs` is given, adds the names of the nodes and services whose state the
 * search has read. A failure on a node for which `isFollowed` returns false counts as a root cause. A failure
 * for which `isIgnored` returns true is no cause at all.
 */
export function causeOf(
  state: DependencyState,
  failure: Failure,
  inputs?: Inputs,
  { isFollowed = (_node: string): boolean => true, isIgnored = (_cause: Failure): boolean => false } = {},
): Cause | null {
  const { catalog } = state;
  // Fast path for the usual case of no dependencies, because this function is called for every open problem.
  const hasNoParent =
    !hasParent(catalog, failure) &&
    (reportingNodeOf(state, failure.node) ?? onlyAgentOf(state, failure.node)) === undefined;
  if (catalog.node(failure.node)?.state === 'alive' && hasNoParent) return null;
  if (caches.get(state)?.index !== state.index)
    caches.set(state, { index: state.index, serviceFailures: new Map() });
  const seen = new Set([keyOf(failure)]);
  const entriesByNode = new Map<string, number>();
  const causesOf = (each: Failure) => {
    inputs?.nodes.add(each.node);
    const link = isFollowed(each.node) ? linkParentOf(state, each, inputs) : null;
    if (link !== null)
      return [{ dependency: { node: link, service: '', check: '' }, causes: [{ node: link, check: '' }] }];
    const dependencies = isFollowed(each.node)
      ? [...dependenciesOfFailure(catalog, each), ...dependenciesOfMissingResult(state, each, inputs)]
      : [];
    entriesByNode.set(each.node, (entriesByNode.get(each.node) ?? 0) + dependencies.length);
    return dependencies
      .map((dependency) => {
        const found = failuresOf(state, dependency, each.node, inputs);
        // Copy the list only if needed, because a service can have hundreds of failed instances.
        const causes = found.some(isIgnored) ? found.filter((cause) => !isIgnored(cause)) : found;
        return { dependency, causes: causes.length > 0 ? causes : staleParentOf(catalog, dependency, each) };
      })
      .filter(({ causes }) => causes.length > 0);
  };
  const open = causesOf(failure);
  // Breadth-first search: the loop appends to `open` while it iterates over it.
  for (const { dependency, causes } of open) {
    for (const cause of causes) {
      if (seen.has(keyOf(cause))) continue;
      if (seen.size >= visitsMax || (entriesByNode.get(cause.node) ?? 0) > entriesPerNodeMax) return null;
      seen.add(keyOf(cause));
      const next = causesOf(cause);
      if (next.length === 0) return { ...cause, dependency };
      open.push(...next.map((step) => ({ dependency, causes: step.causes })));
    }
  }
  return null;
}

/**
 * Empties the cache of `causeOf`. A command that calls `causeOf` must call this before and afterwards,
 * because the state changes while the Raft index stays the same.
 */
export function forgetCauses(state: DependencyState): void {
  caches.delete(state);
}

/** Whether `depends_on` is set for the check or its node. */
export function hasParent(catalog: Catalog, { node, check }: Failure): boolean {
  const ofNode = catalog.node(node)?.meta?.[nodeDependenciesKey] ?? '';
  return ofNode !== '' || dependenciesOf(catalog.check(node, check)).length > 0;
}

/**
 * Returns the dependencies that were shut down gracefully, such as `node db-1` or `service db`. A service
 * counts if a host with an instance was shut down and no other instance is up. Unlike a failed dependency,
 * such a dependency does not suppress the notifications of its dependents, unless it is in maintenance.
 */
export function stoppedParents(
  state: DependencyState,
  failure: Failure,
): Array<[name: string, isUnconfirmed: boolean]> {
  const { catalog, absentNodes } = state;
  const isStopped = (name: string) => name !== failure.node && catalog.node(name)?.state === 'left';
  const parents = new Map<string, boolean>();
  for (const dependency of dependenciesOfFailure(catalog, failure)) {
    if (isHostDependency(dependency) && !runsNode(state, dependency)) continue;
    const { node, service } = dependency;
    if (isStopped(node)) parents.set(`node ${node}`, absentNodes.get(node)?.isUnconfirmed === true);
    if (service === '' || node !== '') continue;
    const stopped = [...absentNodes].filter(
      ([name, { services }]) => services.includes(service) && isStopped(name),
    );
    if (stopped.length === 0) continue;
    const hasInstances = catalog.nodesWithService(service).length > 0;
    const isUp = hasInstances && serviceFailures(state, service, '').length === 0;
    const isUnconfirmed = stopped.some(([, host]) => host.isUnconfirmed);
    if (!isUp) parents.set(`service ${service}`, isUnconfirmed);
  }
  return [...parents];
}

function isInMaintenance(state: DependencyState, node: string, service: string): boolean {
  return maintenanceReason(state, node, service) !== undefined;
}

function keyOf({ node, check }: Failure): string {
  return JSON.stringify([node, check]);
}

/**
 * Returns what the failed node or check depends on. Besides its own `depends_on`, a check depends on its node
 * and on that node's dependencies.
 */
export function dependenciesOfFailure(catalog: Catalog, { node, check }: Failure): readonly Dependency[] {
  const row = catalog.node(node);
  const names = (row?.meta?.[nodeDependenciesKey] ?? '')
    .split(',', entriesPerNodeMax)
    .map((name) => name.trim());
  if (check !== '' && row?.external === false) names.push(node);
  const nodes = names.filter((name) => name !== '').map((name) => ({ node: name, service: '', check: '' }));
  return check === '' ? nodes : [...dependenciesOf(catalog.check(node, check)), ...nodes];
}

/** A late cron job or a stale target depends on the node that should deliver its result, while that is down. */
function dependenciesOfMissingResult(
  state: DependencyState,
  { node, check }: Failure,
  inputs?: Inputs,
): Dependency[] {
  const isMissing = isOnlyLate(state, node) || state.catalog.check(node, check)?.status === 'stale';
  const parent = reportingNodeOf(state, node) ?? onlyAgentOf(state, node);
  if (!isMissing || parent === undefined) return [];
  inputs?.nodeSettings.add(parent.name);
  return isNodeDown(state, parent, inputs) ? [{ node: parent.name, service: '', check: '' }] : [];
}

/** Returns the failures that make the dependency count as down; [] while the dependency is up or unknown. */
function failuresOf(
  state: DependencyState,
  dependency: Dependency,
  ownNode: string,
  inputs: Inputs | undefined,
): readonly Failure[] {
  const { catalog } = state;
  const { node, service, check } = dependency;
  if (service !== '') {
    inputs?.services.add(service);
    const cache = caches.get(state)!.serviceFailures;
    const key = JSON.stringify([service, node]);
    if (!cache.has(key)) cache.set(key, serviceFailures(state, service, node));
    return cache.get(key)!;
  }
  const name = node === '' ? ownNode : node;
  inputs?.nodes.add(name);
  if (check === '') return nodeFailures(state, name);
  if (isHostDependency(dependency) && state.level >= hostDependencyLevel) {
    if (!runsNode(state, dependency)) return [];
    if (hasOutlivedAgent(state, name) && !isInMaintenance(state, name, '')) return [];
    return standsForItems(state, name) ? [{ node: name, check: '' }] : nodeFailures(state, name);
  }
  const row = catalog.check(name, check);
  // The check may be missing from the catalog because its node was shut down. In that case, the state of the
  // node decides.
  if (row === undefined) return state.absentNodes.has(name) ? nodeFailures(state, name) : [];
  return isDown(row) ? [{ node: name, check }] : nodeFailures(state, name);
}

/**
 * Returns the stale check of a parent target if the dependent check is a stale check of a target too, and
 * otherwise []. Agents that have lost their route can check neither target. A stale parent explains no
 * critical check, because that parent may be up.
 */
function staleParentOf(
  catalog: Catalog,
  { node, service, check }: Dependency,
  dependent: Failure,
): readonly Failure[] {
  const isTarget = (name: string) => catalog.node(name)?.appliedAs === 'targets';
  if (service !== '' || !isTarget(node) || !isTarget(dependent.node)) return [];
  if (catalog.check(dependent.node, dependent.check)?.status !== 'stale') return [];
  if (check === '' && catalog.nodeHealth.hasPassing(node, '')) return [];
  const stale = catalog
    .checksOf(node)
    .find((row) => row.status === 'stale' && (check === '' ? affectsDiscovery(row) : row.id === check));
  return stale === undefined ? [] : [{ node, check: stale.id }];
}

/**
 * Returns the failure that makes a node count as down, if any. An external node has no agent, so its node
 * checks decide whether it is down. As in the uptime history, checks with `affects_discovery: false` do not
 * count: a certificate that expires soon must not suppress the failures of everything that depends on the
 * node.
 */
function nodeFailures(state: DependencyState, name: string): readonly Failure[] {
  const { catalog } = state;
  if (isInMaintenance(state, name, '')) return [{ node: name, check: '', isMaintenance: true }];
  const row = catalog.node(name);
  if (row === undefined) return [];
  if (!row.external || isSite(row)) return isNodeDown(state, row) ? [{ node: name, check: '' }] : [];
  const failed = catalog
    .checksOf(name)
    .find((check) => check.serviceId === '' && isDown(check) && affectsDiscovery(check));
  return failed === undefined ? [] : [{ node: name, check: failed.id }];
}

/** Returns one failure for each instance of the service if all instances are down, and otherwise []. */
function serviceFailures(state: DependencyState, name: string, onNode: string): readonly Failure[] {
  const { catalog } = state;
  const failures: Failure[] = [];
  const nodes = catalog.nodesWithService(name).filter((node) => onNode === '' || node === onNode);
  for (const node of nodes) {
    const [nodeFailure] = nodeFailures(state, node);
    for (const { id } of catalog.servicesOf(node).filter((service) => service.name === name)) {
      const failed = catalog.checksOfService(node, id).find(isDown);
      const planned = isInMaintenance(state, node, id) ? { node, check: '', isMaintenance: true } : undefined;
      const failure = nodeFailure ?? planned ?? (failed && { node, check: failed.id });
      if (failure === undefined) return [];
      failures.push(failure);
    }
  }
  for (const [node, { services }] of state.absentNodes) {
    if (services.includes(name) && (onNode === '' || node === onNode))
      failures.push(...nodeFailures(state, node));
  }
  return failures;
}

function isDown({ status, type }: CheckRow): boolean {
  return status === 'critical' && type !== 'maintenance';
}
