/**
 * Ends the influence of a host on the problems of services, after an operator has revoked the host or limited
 * its services. Instances that are no longer in the catalog would otherwise keep counting as failed.
 */
import { peakWithout } from './instance-peak.ts';
import { end, momentOf, put } from './lifecycle.ts';
import { instancesOf } from './service-instances.ts';
import { retireService, updateService } from './services.ts';
import { type ProblemChange, type ProblemsState, type RemovedInstances, rowWithKey } from './state.ts';

/**
 * Forgets the stopped and the deregistered instances that the node had of the services for whose names `fits`
 * is true. Returns false if there were none.
 */
export function forgetInstances(
  change: ProblemChange,
  node: string,
  fits: (name: string) => boolean,
): boolean {
  const { state } = change;
  // Take in the instances that this command has deregistered.
  change.informTables();
  change.markChanged('problems');
  const absent = state.absentNodes.get(node);
  const names = new Set(absent?.services.filter(fits));
  if (absent !== undefined) {
    state.absentNodes.set(node, {
      ...absent,
      services: absent.services.filter((name) => !names.has(name)),
      instances: absent.instances.filter(({ subject }) => !names.has(subject.serviceName)),
    });
  }
  for (const [name, removed] of [...state.removedInstances]) {
    if (!hostsOf(removed).includes(node) || !fits(name)) continue;
    names.add(name);
    forgetRemovals(change, name, node, 'operator');
  }
  const deregistered = change.events.filter(
    ({ Kind, Node }) => Kind === 'service.deregistered' && Node === node,
  );
  const own = [
    ...change.catalog.servicesOf(node).map(({ name }) => name),
    ...deregistered.map(({ ServiceName }) => ServiceName),
  ];
  for (const name of new Set([...names, ...own.filter(fits)])) lowerInitialCount(change, name, node);
  for (const name of names) {
    const isGone =
      instancesOf(change, name) === undefined &&
      ![...state.absentNodes.values()].some(({ services }) => services.includes(name));
    if (isGone) end(change, state.problems.get('')?.get(name), momentOf(change), '');
    else updateService(change, name);
  }
  return names.size > 0;
}

/**
 * Takes the node's instances out of the number with which the problem of the service began, because later
 * removals read that number.
 */
function lowerInitialCount(change: ProblemChange, name: string, node: string): void {
  const { problems, removedInstances } = change.state;
  const problem = problems.get('')?.get(name);
  if (problem?.ended !== null) return;
  const instances = Math.max(1, countOfOthers(change, name, node), removedInstances.get(name)?.expected ?? 0);
  if (instances < (problem.instances ?? 0)) put(change, { ...problem, instances });
}

/** Counts the registered instances of a service that are not on `node`. */
function countOfOthers({ catalog }: ProblemChange, name: string, node: string): number {
  const { up = [], down = [], maintenance = [] } = catalog.discovery.of(name) ?? {};
  return [...up, ...down, ...maintenance].filter(({ row }) => row.node !== node).length;
}

/**
 * Stops counting the deregistered instances that one node had of the service `name`. Call `updateService`
 * afterwards.
 */
export function forgetRemovals(
  change: ProblemChange,
  name: string,
  node: string,
  cause: 'operator' | 'overflow',
): void {
  const { state } = change;
  const removed = state.removedInstances.get(name)!;
  const hosts = removed.hosts.filter((host) => host.node !== node);
  const last = hosts.at(-1);
  if (last === undefined) {
    retireService(change, name, cause);
    return;
  }
  const peak = peakWithout(removed.peak, node);
  const others = hosts.reduce((sum, { count }) => sum + count, countOfOthers(change, name, node));
  state.removedInstances.set(name, {
    subject: last.subject,
    node: last.node,
    minPassing: last.minPassing,
    expected: Math.min(removed.expected, others, peak.count),
    peak,
    causes: removed.causes.filter((key) => rowWithKey(state, key)?.subject.node !== node),
    hosts,
  });
}

/** Returns the hosts that had instances of a service whose deregistered instances count as failed. */
export function hostsOfRemovedInstances({ removedInstances }: ProblemsState): Set<string> {
  return new Set([...removedInstances.values()].flatMap(hostsOf));
}

function hostsOf({ hosts, peak, subject }: RemovedInstances): string[] {
  return [...hosts.map(({ node }) => node), ...peak.shares.map(([node]) => node), ...(subject.nodes ?? [])];
}
