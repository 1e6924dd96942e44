/**
 * Finds the service instances of missing hosts. A shutdown removes the instances of a host from the catalog.
 * If the host does not return within `missing_after`, those instances count as failed, so that a service
 * whose hosts were all switched off becomes a problem. A service that has lost several hosts does not wait
 * that long.
 */

import { healthOn, type View, views } from '../../catalog/health.ts';
import type { CoreState } from '../core-state.ts';
import { ruleOf } from '../former-rules.ts';
import { siteMaintenanceReason } from '../silences/maintenance.ts';
import { ownFactsOf } from './host-facts.ts';
import {
  type AbsentNode,
  isFailing,
  type ProblemChange,
  type ProblemRow,
  type ProblemsState,
  rowsOf,
} from './state.ts';

export type MissingInstance = Omit<AbsentNode['instances'][number], 'id'> & {
  /** When the host was shut down. Set only while the host is not missing yet. */
  readonly stoppedClusterMs?: number;
};

type State = CoreState & ProblemsState;

/**
 * Whether a stopped host is switched off as a matter of course: it sleeps, or has a `missing_after` above an
 * hour.
 */
export function isOftenOff({ catalog, absentNodes }: Readonly<State>, node: string): boolean {
  return absentNodes.get(node)!.missingAfterMs > 3_600_000 || catalog.node(node)?.remote?.sleeps === true;
}

/** The instances that the named service had on missing hosts, and then its `stoppedInstances`. */
export function missingInstances(state: State, name: string): MissingInstance[] {
  const found: MissingInstance[] = [];
  for (const absent of state.absentNodes.values()) {
    if (absent.missingClusterMs !== null) continue;
    for (const instance of absent.instances)
      if (instance.subject.serviceName === name && !isExcused(state, instance, views.problemsWhenMissing))
        found.push(instance);
  }
  return found.concat(ruleOf(state, stoppedInstances)(state, name));
}

/**
 * Returns the instances on hosts that were shut down and are not missing yet, if the service ran on several
 * hosts and has no instance left. The reboot of a service's only host is expected, but not that of all at
 * once.
 */
export function stoppedInstances(state: State, name: string): MissingInstance[] {
  const { catalog, absentNodes, problems } = state;
  const registered = catalog.discovery.of(name);
  if (registered !== undefined && registered.up.size + registered.down.size > 0) return [];
  const hosts = new Set(Array.from(registered?.maintenance ?? [], ({ row }) => row.node));
  const found: MissingInstance[] = [];
  for (const [node, absent] of absentNodes) {
    const { instances, missingClusterMs, missingAfterMs } = absent;
    for (const instance of instances) {
      if (instance.subject.serviceName !== name) continue;
      if (isOftenOff(state, node)) break;
      hosts.add(node);
      if (missingClusterMs !== null && !isExcused(state, instance, views.problemsWhenShutDown))
        found.push({ ...instance, stoppedClusterMs: missingClusterMs - missingAfterMs });
    }
  }
  // The problem goes on when the first host is back, but has not registered its instance yet.
  const known = problems.get('')?.get(name);
  const hadSeveral = known?.ended === null && known.causes.length === 0 && (known.instances ?? 0) > 1;
  return hosts.size > 1 || hadSeveral ? found : [];
}

function isExcused(state: State, { node, id }: AbsentNode['instances'][number], view: View): boolean {
  const siteReason = siteMaintenanceReason(state, state.catalog.node(node)?.remote?.site ?? '');
  return healthOn({ ...ownFactsOf(state, node), siteReason }, view)(id).excuses.length > 0;
}

/**
 * Returns the names of the services whose problems must be updated because this command reported a node as
 * missing, or ended the maintenance or the problem of a node. The catalog cannot report these services as
 * changed, because the instances of a stopped node are no longer in the catalog.
 */
export function servicesOfMissingNodes({ state, events }: ProblemChange): string[] {
  if (!events.some(({ Kind }) => Kind.startsWith('node.') || Kind === 'maintenance.ended')) return [];
  const lost = events.flatMap(({ Kind, Node }) =>
    Kind === 'node.missing' || Kind === 'maintenance.ended'
      ? (state.absentNodes.get(Node)?.services ?? [])
      : [],
  );
  const hasEnded = events.some(
    ({ Kind, Node }) => Kind.startsWith('node.') && state.problems.get(Node)?.get('')?.ended,
  );
  // When a node returns or is retired, its list of services is deleted before this code runs. So update every
  // failing service, since any of them may have had an instance on that node.
  const failing = rowsOf(state, '').filter(
    (row) => isFailing(row) && (hasEnded || ruleOf(state, mayHaveStopped)(row)),
  );
  return [...lost, ...failing.map(({ subject }) => subject.serviceName)].sort();
}

/** Whether a service may be down only because its hosts were shut down. */
export function mayHaveStopped({ causes }: ProblemRow): boolean {
  return causes.length === 0;
}
