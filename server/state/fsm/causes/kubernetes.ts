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
import { isStarting } from '../problems/start-period.ts';
import type { ProblemRow } from '../problems/state.ts';
import { nodeFailures } from './declared.ts';
import { verdictAbout } from './link.ts';
import type { Failure, ParentKind, CauseState as State } from './parent-kind.ts';

/** After a node has returned, its pods need time to start, including that of the agent. */
const podsStartMs = 5 * 60_000;

export const kubernetesNode: ParentKind = {
  parents({ state }, child) {
    if (child.check !== '') return hostDependenciesOf(state, child).filter((each) => runsNode(state, each));
    const item = itemInPlaceOf(state, child.node)?.subject;
    return item === undefined ? [] : [{ node: item.node, service: '', check: item.check }];
  },
  failuresOf(walk, { node, check }, child, canBeNotified) {
    // Any host can register such an item, and must not hide another host with one that is never notified.
    if (child.check === '') return canBeNotified({ node, check }) ? [{ node, check }] : [];
    const failures = nodeFailures(walk, node);
    if (failures[0]?.maintenance) return failures;
    return standsForItems(walk.state, node) ? [{ node, check: '' }] : failures;
  },
  children({ state }, parent) {
    const onHost = parent.check === '' && dependencyOnHost(state, parent.node);
    if (onHost) return state.catalog.lookups.dependents.of(onHost);
    const host = hostOfNodeItem(state, parent)?.node;
    return host !== undefined && state.absentNodes.has(host) ? [[host, '']] : [];
  },
  verdictMs(state, child) {
    const hosts = hostDependenciesOf(state, child).map(({ node }) => node);
    // A host that is heard is not the reason why its Node has failed.
    const silent = hosts.filter((name) => state.remoteSilentMs.has(name));
    return hosts.length === 0 ? 0 : verdictAbout(state, silent, child);
  },
  recoveryMs(state, child) {
    const isHost = child.status === 'missing' && dependencyOnHost(state, child.node) !== undefined;
    return isHost || hostDependenciesOf(state, child).length > 0 ? podsStartMs : 0;
  },
  describe: (_, { node, check }) =>
    check === ''
      ? undefined
      : { name: `check ${check} on ${node}`, reason: 'its Kubernetes Node is already reported as not ready' },
};

/** Returns how items name this host, or undefined if its agent watches no Node. */
export function dependencyOnHost({ catalog, absentNodes }: State, name: string): Dependency | undefined {
  const uid = (catalog.node(name) ?? absentNodes.get(name)?.subject)?.meta?.[nodeUidKey];
  return uid === undefined ? undefined : hostDependency({ name, uid });
}

/** Whether the host that a dependency names runs that Node, and does not merely have its name. */
function runsNode(state: State, { node, check }: Dependency): boolean {
  return dependencyOnHost(state, node)?.check === check;
}

/** Returns the dependencies with which an item names failed Nodes. */
function hostDependenciesOf({ catalog }: State, { node, check }: Failure): Dependency[] {
  return dependenciesOf(catalog.check(node, check)).filter(isHostDependency);
}

/** For the item of a Node, returns the dependency on the host of that Node. */
export function hostOfNodeItem(state: State, item: Failure): Dependency | undefined {
  return hostDependenciesOf(state, item).find(({ node }) => isNodeItem(item.check, node));
}

/** Whether the host has a problem that is notified in place of the items. */
function standsForItems(state: State, host: string): boolean {
  return state.problems.get(host)?.get('')?.ended === null && itemInPlaceOf(state, host) === undefined;
}

/** Returns the problem of the item that is notified in place of a missing host. */
function itemInPlaceOf(state: State, host: string): ProblemRow | undefined {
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
