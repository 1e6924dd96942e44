/** The parents that `depends_on` names, and the host of a check. */

import { type CheckRow, isSite } from '../../../../proto/schema/catalog.ts';
import {
  affectsDiscovery,
  coveredBy,
  type Dependency,
  dependenciesOf,
  labelsOf,
} from '../../../../proto/schema/check-labels.ts';
import { afterParentMs } from '../../../../proto/schema/constants.ts';
import { isHostDependency } from '../../../../proto/schema/kubernetes-nodes.ts';
import type { Catalog } from '../../catalog/catalog.ts';
import { nodeDependenciesKey } from '../../catalog/dependents.ts';
import { type Health, healthOn, views } from '../../catalog/health.ts';
import { hostFactsOf } from '../problems/host-facts.ts';
import { maintenanceReason } from '../silences/maintenance.ts';
import { isNodeDown, verdictAbout } from './link.ts';
import {
  byStart,
  type CauseState,
  type Child,
  type Failure,
  onNode,
  type ParentKind,
  type Walk,
} from './parent-kind.ts';

/** Maximum number of the nodes in the metadata `depends_on` that count. */
const nodesMax = 300;
/** Maximum number of the hosts of a service whose verdict is awaited. */
const hostsMax = 100;
/** Maximum number of the failed instances of a service among which a root is sought. */
const instancesMax = 20;
/** The wait for the check of a parent also delays each failure whose parent is healthy, so it has a limit. */
const detectionMsMax = 60_000;

export const declared: ParentKind = {
  parents(walk, child) {
    const named = namedParents(walk.state.catalog, child);
    // The host is left out while it is up. Otherwise each new failure on it would review all earlier ones.
    const hasHost = child.check !== '' && walk.state.catalog.node(child.node)?.external === false;
    return hasHost && nodeFailures(walk, child.node).length > 0 ? [...named, onNode(child.node)] : named;
  },
  failuresOf(walk, parent, child) {
    const found = parentFailures(walk, parent, child.node);
    return found.length > 0 ? found : staleParentOf(walk.state.catalog, parent, child);
  },
  children,
  verdictMs(state, child) {
    const { serviceName } = state.catalog.lookups;
    const hostsOf = ({ node, service }: Dependency) =>
      node || [...serviceName.nodes(service).keys()].slice(0, hostsMax);
    const parents = namedParents(state.catalog, child);
    return parents.length === 0 ? 0 : verdictAbout(state, parents.flatMap(hostsOf), child);
  },
  detectionMs(state, child) {
    const timesMs = namedParents(state.catalog, child).map((parent) => detectionMsOf(state, parent, child));
    return Math.min(detectionMsMax, Math.max(0, ...timesMs));
  },
  recoveryMs: ({ catalog }, child) => (hasParent(catalog, child) ? afterParentMs : 0),
};

/**
 * Returns how long a parent that is a target or the check of a program may need to fail; 0 for other parents.
 * With `interval: 5s` and `timeout: 10s`, a target that hangs needs up to 33 s, because its failed run is
 * repeated.
 */
function detectionMsOf(state: CauseState, parent: Dependency, child: Failure): number {
  const { catalog, applied } = state;
  // An agent adds such an entry, with its own name, and removes it as soon as the program's check passes.
  const own = parent.node === child.node ? catalog.check(child.node, parent.check) : undefined;
  if (own !== undefined && coveredBy(labelsOf(own)).length > 0)
    return isDown(own) && byStart(state, 'oldest')(parent, child) < 0 ? 0 : detectionMsMax;
  const node = parent.node || child.node;
  const times = (parent.service === '' && applied.targets.get(node)?.detection) || [];
  const deciding = times.filter(({ check }) => {
    const row = catalog.check(node, check);
    if (row === undefined || (node === child.node && check === child.check)) return false;
    return parent.check === '' ? affectsDiscovery(row) : check === parent.check;
  });
  return Math.max(0, ...deciding.map(({ failureMs }) => failureMs));
}

/** Whether `depends_on` is set for the check or its node. */
export function hasParent(catalog: Catalog, { node, check }: Failure): boolean {
  const ofNode = catalog.node(node)?.meta?.[nodeDependenciesKey] ?? '';
  return ofNode !== '' || dependenciesOf(catalog.check(node, check)).length > 0;
}

/** Returns the `depends_on` of a check and of its node. `kubernetes.ts` handles the entries that name a Node. */
export function namedParents(catalog: Catalog, { node, check }: Failure): Dependency[] {
  const names = catalog.node(node)?.meta?.[nodeDependenciesKey]?.split(',', nodesMax) ?? [];
  return [
    ...dependenciesOf(catalog.check(node, check)).filter((each) => !isHostDependency(each)),
    ...names.flatMap((name) => (name.trim() === '' ? [] : onNode(name.trim()))),
  ];
}

function* children(walk: Walk, { node, check }: Failure): Generator<Child> {
  const { state, inputs } = walk;
  const { catalog } = state;
  const { dependents } = catalog.lookups;
  const row = catalog.check(node, check);
  const isNode = check === '' || (catalog.node(node)?.external && row?.serviceId === '');
  yield* dependents.of({ node, check });
  if (isNode && check !== '') yield* dependents.of({ node });
  for (const service of isNode ? servicesOn(state, node) : [row?.serviceName ?? '']) {
    if (service === '') continue;
    yield* dependents.of({ node, service });
    if (!dependents.has({ service })) continue;
    inputs?.services.add(service);
    if (serviceFailures(walk, service, '').some((each) => each.node === node && each.check === check))
      yield* dependents.of({ service });
  }
  // The checks of a node are behind their host, and behind the `depends_on` of their node.
  for (const [id, { ended }] of (check === '' && state.problems.get(node)) || [])
    if (ended === null) yield [node, id];
}

/** Returns the names of the services of a node, also while the node is shut down. */
export function servicesOn({ catalog, absentNodes }: CauseState, node: string): string[] {
  const names = catalog.servicesOf(node).map(({ name }) => name);
  return [...new Set([...names, ...(absentNodes.get(node)?.services ?? [])])];
}

/** Returns the failures that make a parent count as down; [] while the parent is up or unknown. */
function parentFailures(
  walk: Walk,
  { node, service, check }: Dependency,
  ownNode: string,
): readonly Failure[] {
  if (service !== '') return serviceFailures(walk, service, node);
  const name = node || ownNode;
  const row = walk.state.catalog.check(name, check);
  if (row !== undefined && isDown(row)) return [{ node: name, check }];
  // A host that was shut down has no checks in the catalog.
  const isKnown = check === '' || row !== undefined || walk.state.absentNodes.has(name);
  return isKnown ? nodeFailures(walk, name) : [];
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
 * count: a certificate that expires soon must not hold back everything that depends on the node.
 */
export function nodeFailures(walk: Walk, name: string): readonly Failure[] {
  const host = hostFactsOf(walk.state, name);
  const health = healthOn(host, views.causes)('');
  if (health.excuses.length > 0) return [{ node: name, check: '', maintenance: { service: '' } }];
  const { row } = host;
  if (row === undefined) return [];
  if (!row.external || isSite(row)) return isNodeDown(walk, row) ? [{ node: name, check: '' }] : [];
  const failure = failureOf(health);
  return failure === undefined ? [] : [failure];
}

/** Only a critical check counts. A parent whose check is stale or pending may well be up. */
function failureOf({ own: { worst } }: Health): Failure | undefined {
  return worst?.status === 'critical' ? { node: worst.node, check: worst.id } : undefined;
}

/** Whether a failure is the maintenance of a parent, or happens in any kind of maintenance. */
export function isInMaintenance(state: CauseState, { node, check, maintenance }: Failure): boolean {
  const service = state.catalog.check(node, check)?.serviceId ?? '';
  return maintenance !== undefined || maintenanceReason(state, node, service) !== undefined;
}

/**
 * The failures of each service until the Raft index changes, because thousands of checks can depend on one
 * service with hundreds of instances.
 */
const caches = new WeakMap<CauseState, { index: number; failures: Map<string, readonly Failure[]> }>();

/**
 * Empties the cache of the services. A command that calls `rootOf` must call this before and afterwards,
 * because the state changes while the Raft index stays the same.
 */
export function forgetCauses(state: CauseState): void {
  caches.delete(state);
}

/** Returns the failures of the instances of a service if all instances are down, and otherwise []. */
function serviceFailures(walk: Walk, name: string, onlyNode: string): readonly Failure[] {
  const { state } = walk;
  if (caches.get(state)?.index !== state.index)
    caches.set(state, { index: state.index, failures: new Map() });
  const { failures } = caches.get(state)!;
  const key = JSON.stringify([name, onlyNode]);
  if (!failures.has(key)) {
    const all = instanceFailures({ ...walk, inputs: undefined }, name, onlyNode);
    // The newest failure has taken the service down. An older one may have been acknowledged days ago.
    failures.set(key, all.toSorted(byStart(state, 'newest')).slice(0, instancesMax));
  }
  return failures.get(key)!;
}

function instanceFailures(walk: Walk, name: string, onlyNode: string): readonly Failure[] {
  const { catalog, absentNodes } = walk.state;
  const counts = (node: string) => onlyNode === '' || node === onlyNode;
  const failures: Failure[] = [];
  for (const node of catalog.nodesWithService(name).filter(counts)) {
    const [nodeFailure] = nodeFailures(walk, node);
    const healthOf = healthOn(hostFactsOf(walk.state, node), views.causes);
    for (const { id } of catalog.servicesOf(node).filter((service) => service.name === name)) {
      const health = healthOf(id);
      const planned = health.excuses.length > 0 && { node, check: '', maintenance: { service: name } };
      const failure = nodeFailure ?? (planned || failureOf(health));
      if (failure === undefined) return [];
      failures.push(failure);
    }
  }
  for (const [node, { services }] of absentNodes)
    if (services.includes(name) && counts(node)) failures.push(...nodeFailures(walk, node));
  return failures;
}

function isDown({ status, type }: CheckRow): boolean {
  return status === 'critical' && type !== 'maintenance';
}

/**
 * Returns the parents that were shut down gracefully, such as `node db-1` or `service db`. A service counts
 * if a host with an instance was shut down and no other instance is up. Such a parent holds nothing back,
 * unless it is in maintenance. A host for which `counts` returns false is left out.
 */
export function stoppedParents(
  state: CauseState,
  failure: Failure,
  counts: (node: string) => boolean = () => true,
): Array<[name: string, isUnconfirmed: boolean]> {
  const { catalog, absentNodes } = state;
  const isStopped = (name: string) =>
    name !== failure.node && catalog.node(name)?.state === 'left' && counts(name);
  const parents = new Map<string, boolean>();
  for (const { node, service } of namedParents(catalog, failure)) {
    if (isStopped(node)) parents.set(`node ${node}`, absentNodes.get(node)?.isUnconfirmed === true);
    if (service === '' || node !== '') continue;
    const stopped = [...absentNodes].filter(
      ([name, { services }]) => services.includes(service) && isStopped(name),
    );
    if (stopped.length === 0) continue;
    const hasInstances = catalog.nodesWithService(service).length > 0;
    const isUp = hasInstances && serviceFailures({ state }, service, '').length === 0;
    const isUnconfirmed = stopped.some(([, host]) => host.isUnconfirmed);
    if (!isUp) parents.set(`service ${service}`, isUnconfirmed);
  }
  return [...parents];
}
