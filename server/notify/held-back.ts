/**
 * Says what a problem is notified in place of. Routes and the filters of subscribers both ask here, so that
 * whoever selects a small thing hears of the larger problem that holds it back.
 */

import { groupBy } from '../../proto/runtime/group-by.ts';
import { isReservedCheckId, isReservedServiceId } from '../../proto/schema/built-in-checks.ts';
import { isRemoteHost, isSite } from '../../proto/schema/catalog.ts';
import { affectsDiscovery, type Dependency } from '../../proto/schema/check-labels.ts';
import type { Problem, ProblemSubject } from '../../proto/schema/rpc/problems.ts';
import { isExpectedToAnswer } from '../state/catalog/site-counts.ts';
import { cronCheckId } from '../state/fsm/fleet/state.ts';
import type { Failure } from '../state/fsm/problems/dependencies.ts';
import { dependencyOnHost, hostOfNodeItem, runsNode } from '../state/fsm/problems/kubernetes-nodes.ts';
import { onlyAgentOf, reportingNodeOf } from '../state/fsm/problems/link-parents.ts';
import { serviceSubject, subjectOf } from '../state/fsm/problems/subject.ts';
import { hostsOfSite } from '../state/fsm/sites/state.ts';
import type { State } from '../state/fsm/state.ts';

/** A node or a check whose failure would be held back. */
export interface HeldBack extends Failure {
  /** True if it is cut off with the failed site. Otherwise it depends on the problem, and may still work. */
  readonly isCutOff: boolean;
}

/** Maximum number of dependencies that are followed for one problem. */
const stepsMax = 5_000;
/** The same for dependencies on the problem's own node, all of whose checks can fail at once. */
const ownStepsMax = 100;
/** Maximum number of the services of one node that count as failing with that node. */
const instancesMax = 100;

/**
 * Returns what the problem holds back, directly or through others: what is cut off with a site, the cron jobs
 * of a remote host, and what has the problem in its `depends_on`. This is the reverse of `causeOf`. Calls
 * `onRead` with each service whose health the result depends on.
 */
export function heldBackBy(
  state: Readonly<State>,
  problem: Problem,
  onRead?: (service: string) => void,
): HeldBack[] {
  if (problem.node === '' || problem.severity !== 'critical') return [];
  const found = new Map<string, HeldBack>();
  const add = (node: string, check: string, isCutOff: boolean) => {
    const key = JSON.stringify([node, check]);
    if (!found.has(key)) found.set(key, { node, check, isCutOff });
  };
  add(problem.node, problem.check, true);
  const lost = new Set<string>();
  const isTarget = (node: string) => state.catalog.node(node)?.appliedAs === 'targets';
  let steps = 0;
  // The loop also visits what it adds to `found`.
  for (const failure of found.values()) {
    for (const { node, check } of cutOffWith(state, failure)) add(node, check, failure.isCutOff);
    // A stale target holds back only other targets.
    const isStale = failure.isCutOff && isTarget(failure.node) && problem.status !== 'critical';
    for (const [node, check] of dependentsOf(state, failure, lost, onRead)) {
      if (++steps > (node === problem.node ? ownStepsMax : stepsMax)) break;
      if (!isStale || isTarget(node)) add(node, check, false);
    }
  }
  return [...found.values()].slice(1);
}

/** Returns the hosts for which the problem of a site stands. */
export function hostSubjects({ catalog }: Readonly<State>, site: string): ProblemSubject[] {
  return hostsOfSite(catalog, site)
    .filter(isExpectedToAnswer)
    .map(({ name }) => subjectOf(catalog, name));
}

/**
 * For a site: its hosts and checks, the checks of the targets that only these hosts check, and its cron jobs.
 * For a remote host without a site: the checks of the targets that only this host checks.
 */
export function cutOffWith(state: Readonly<State>, { node: site, check }: Failure): Failure[] {
  const { catalog, agentTargets, targetAgents } = state;
  if (check !== '') return [];
  const checksOf = (node: string) => catalog.checksOf(node).map(({ id }) => ({ node, check: id }));
  if (!isSite(catalog.node(site)))
    return [...(agentTargets.get(site) ?? [])]
      .filter((target) => onlyAgentOf(state, target))
      .sort()
      .flatMap(checksOf);
  const hosts = new Set(hostSubjects(state, site).map(({ node }) => node));
  const targets = new Set([...hosts].flatMap((node) => [...(agentTargets.get(node) ?? [])]));
  return [
    ...[...hosts].map((node) => ({ node, check: '' })),
    ...checksOf(site).filter((each) => !isReservedCheckId(each.check)),
    ...[...targets]
      .filter((target) => targetAgents.get(target)?.every((node) => hosts.has(node)))
      .sort()
      .flatMap(checksOf),
    ...[site, ...hosts].flatMap((name) => jobsOf(state, name)).map((node) => ({ node, check: cronCheckId })),
  ];
}

/** Yields what depends directly on the failure. `lost` collects the service instances that fail on the way. */
function* dependentsOf(
  state: Readonly<State>,
  failure: Failure,
  lost: Set<string>,
  onRead?: (service: string) => void,
): Generator<[node: string, check: string]> {
  const { catalog } = state;
  const { node, check } = failure;
  yield* kubernetesDependents(state, failure);
  const [nodeRow, row] = [catalog.node(node), catalog.check(node, check)];
  if (nodeRow === undefined || (nodeRow.state === 'left' && nodeRow.failedWith === undefined)) return;
  const parents: Array<Partial<Dependency>> = check === '' ? [] : [{ node, check }];
  const isNodeDown = check === '' || (nodeRow.external && row?.serviceId === '' && affectsDiscovery(row));
  if (isNodeDown) parents.push({ node });
  const services = isNodeDown
    ? catalog.servicesOf(node)
    : (catalog.service(node, row?.serviceId ?? '') ?? []);
  for (const { id, name: service } of [services].flat()) {
    lost.add(`${node}/${id}`);
    parents.push({ node, service });
    if (!catalog.lookups.dependents.has({ service })) continue;
    onRead?.(service);
    const up = catalog.discovery.of(service)?.up ?? new Set<never>();
    if (up.size <= lost.size && [...up].every(({ row }) => lost.has(`${row.node}/${row.id}`)))
      parents.push({ service });
  }
  if (check === '' && isRemoteHost(nodeRow)) for (const job of jobsOf(state, node)) yield [job, cronCheckId];
  for (const parent of parents) {
    for (const [name, id] of catalog.lookups.dependents.of(parent)) {
      yield [name, id];
      // The `depends_on` of a node applies to its checks too.
      for (const each of id === '' ? catalog.checksOf(name) : [])
        if (!isReservedCheckId(each.id)) yield [name, each.id];
    }
  }
}

/** For a host, returns the items that name its Node. For the item of a Node, returns its stopped host. */
function kubernetesDependents(state: Readonly<State>, failure: Failure): Iterable<[string, string]> {
  const onHost = failure.check === '' && dependencyOnHost(state, failure.node);
  if (onHost) return state.catalog.lookups.dependents.of(onHost);
  const host = hostOfNodeItem(state, failure);
  return host && runsNode(state, host) && state.absentNodes.has(host.node) ? [[host.node, '']] : [];
}

const jobsByState = new WeakMap<object, { index: number; jobs: Map<string | undefined, string[]> }>();

/** Returns the cron jobs that report through a remote host or a site. */
function jobsOf(state: Readonly<State>, node: string): readonly string[] {
  if (jobsByState.get(state)?.index !== state.index) {
    const jobs = groupBy([...state.cronRuns.keys()].sort(), (job) => reportingNodeOf(state, job)?.name);
    jobsByState.set(state, { index: state.index, jobs });
  }
  return jobsByState.get(state)!.jobs.get(node) ?? [];
}

/** Returns the service instances that leave service discovery with a host, or with a check of that host. */
export function instancesLostWith(state: Readonly<State>, { node, check }: Failure): ProblemSubject[] {
  const { catalog, absentNodes } = state;
  const row = catalog.check(node, check);
  if (check !== '' && (row?.serviceId !== '' || !affectsDiscovery(row))) return [];
  const instances =
    absentNodes.get(node)?.instances.slice(0, instancesMax) ??
    catalog
      .servicesOf(node)
      .filter(({ id }) => !isReservedServiceId(id))
      .slice(0, instancesMax)
      .map((service) => ({ id: service.id, subject: serviceSubject(state, service) }));
  return instances.map(({ id, subject }) => ({ ...subject, node, service: id }));
}
