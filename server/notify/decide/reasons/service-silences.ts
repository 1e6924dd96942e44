/** Decides whether the silences and maintenance of instances, hosts or sites cover a whole service. */

import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import type { Inputs } from '../../../state/fsm/problems/change-feed.ts';
import { isOftenOff } from '../../../state/fsm/problems/missing-instances.ts';
import { maintenanceReason, runningPlan } from '../../../state/fsm/silences/maintenance.ts';
import { isSilencedByHost, namedOf, plannedOf } from '../../../state/fsm/silences/planned-suppression.ts';
import { siteOf } from '../../../state/fsm/site-members.ts';
import type { State } from '../../../state/fsm/state.ts';
import { instanceSubjects, registeredSubjects } from '../routing/instance-subjects.ts';
import type { Suppression } from './reason.ts';

/**
 * A whole service is silenced only if all its failed instances are. Otherwise one instance could silence it
 * with a tag or label.
 */
export function silenceOfService(
  state: Readonly<State>,
  problem: Problem,
  nowWallMs: number,
  inputs?: Inputs,
): Suppression | null {
  const silence = plannedOf(state, namedOf(problem), nowWallMs);
  if (silence === null) {
    const hasNoCause = problem.causes.length === 0 || state.removedInstances.has(problem.serviceName);
    return hasNoCause && problem.ended === null
      ? (silenceOfSites(state, problem, nowWallMs, inputs) ?? planOfHosts(state, problem, inputs))
      : null;
  }
  // A silence that needs no tag or label covers all instances, so thousands of them need not be read.
  const byName = { ...namedOf(problem), tags: [], labels: {}, datacenter: '' };
  if (plannedOf(state, byName, nowWallMs) !== null) return silence;
  inputs?.services.add(problem.serviceName);
  for (const instance of instanceSubjects(state, problem, ['down']))
    if (plannedOf(state, namedOf(instance), nowWallMs) === null) return null;
  return silence;
}

/**
 * A service has no causes while its instances are shut down or wait for their first results, as when a shop
 * closes or opens. The cause of a removed instance has ended. The service is then silenced if all these instances
 * are, or their hosts or sites.
 */
function silenceOfSites(
  state: Readonly<State>,
  problem: Problem,
  nowWallMs: number,
  inputs?: Inputs,
): Suppression | null {
  const { catalog, absentNodes, removedInstances } = state;
  if (catalog.lookups.nodeSite.counts().length + absentNodes.size + removedInstances.size === 0) return null;
  inputs?.services.add(problem.serviceName);
  let found: Suppression | null = null;
  const { serviceName } = problem;
  const stopped = stoppedHosts(state, serviceName).flatMap(([node, { instances }]) =>
    instances
      .filter(({ subject }) => subject.serviceName === serviceName)
      .map(({ id, subject }) => ({ ...subject, node, service: id })),
  );
  const removed = removedInstances.get(serviceName)?.hosts ?? [];
  // A host is drained for its maintenance, which is no reason for the service to stay without an instance.
  const silencedAs = (node: string) => (maintenanceReason(state, node, '') === undefined ? node : '');
  const lacking = [
    ...registeredSubjects(state, problem, ['down']),
    ...removed.map(({ subject, node }) => ({
      ...subject,
      node: silencedAs(node),
      site: siteOf(state, node),
    })),
    ...stopped.map((each) => ({ ...each, site: siteOf(state, each.node) })),
  ];
  for (const instance of lacking) {
    found = instance.site || instance.node ? plannedOf(state, namedOf(instance), nowWallMs) : null;
    if (found === null) break;
  }
  return found;
}

/**
 * Returns the stopped hosts whose instances the service lacks. A laptop that is off has not caused a total
 * outage, so it need not be in maintenance too.
 */
export function stoppedHosts(state: Readonly<State>, name: string) {
  const hasNone = !state.catalog.discovery.of(name)?.up.size;
  return [...state.absentNodes].filter(
    ([node, { services, missingClusterMs }]) =>
      services.includes(name) && !(hasNone && missingClusterMs !== null && isOftenOff(state, node)),
  );
}

/** Like `silenceOfSites`, if the hosts of all lacking instances are in planned maintenance. */
function planOfHosts(state: Readonly<State>, problem: Problem, inputs?: Inputs): Suppression | null {
  const { catalog, removedInstances, maintenanceLimits } = state;
  const { serviceName } = problem;
  inputs?.services.add(serviceName);
  // A host joins with only `serfHealth`, and the statuses in its journal, which have no type. Its services
  // follow, and the problem lists them a moment later.
  const isReturning = (node: string) => {
    const row = catalog.node(node);
    if (!runningPlan(state, node) || row?.state !== 'alive' || row.external) return false;
    if (catalog.servicesOf(node).length === 0) return catalog.checksOf(node).every(({ type }) => type === '');
    return (
      !problem.nodes?.includes(node) && catalog.servicesOf(node).some(({ name }) => name === serviceName)
    );
  };
  const hosts = [
    ...Array.from(catalog.discovery.of(serviceName)?.down ?? [], ({ row }) => row.node),
    ...stoppedHosts(state, serviceName).map(([node]) => node),
    ...(removedInstances.get(serviceName)?.hosts ?? []).map(({ node }) => node),
    ...[...maintenanceLimits.keys()].filter(isReturning),
  ];
  if (hosts.length === 0 || !hosts.every((node) => runningPlan(state, node))) return null;
  for (const node of hosts) inputs?.nodes.add(node);
  return { kind: 'maintenance', reason: runningPlan(state, hosts[0]!)?.reason ?? '' };
}

/**
 * Whether the silence of a host would hide failed instances on other hosts, if the service were suppressed
 * together with its `causes`. A problem lists only its first causes, so one host with many failing checks can
 * fill that list.
 */
export function hidesOtherHosts(
  state: Readonly<State>,
  { serviceName }: Problem,
  causes: readonly Problem[],
  nowWallMs: number,
): boolean {
  if (!causes.some((cause) => isSilencedByHost(state, namedOf(cause), nowWallMs))) return false;
  const listed = new Set(causes.map(({ node }) => node));
  for (const { row } of state.catalog.discovery.of(serviceName)?.down ?? [])
    if (!listed.has(row.node)) return true;
  return false;
}
