/**
 * Finds the service instances of missing hosts. A shutdown removes the instances of a host from the catalog.
 * If the host does not return within `missing_after`, those instances count as failed, so that a service
 * whose hosts were all switched off becomes a problem.
 */

import { isAbsentInMaintenance } from '../silences/maintenance.ts';
import { type AbsentNode, isFailing, type ProblemChange, type ProblemsState, rowsOf } from './state.ts';

export type MissingInstance = Omit<AbsentNode['instances'][number], 'id'>;

/** The instances that the named service had on missing hosts, in the order in which the hosts stopped. */
export function missingInstances({ absentNodes }: ProblemsState, name: string): MissingInstance[] {
  const found: MissingInstance[] = [];
  for (const absent of absentNodes.values()) {
    if (absent.missingClusterMs !== null) continue;
    for (const instance of absent.instances)
      if (instance.subject.serviceName === name && !isAbsentInMaintenance(absent, instance.id))
        found.push(instance);
  }
  return found;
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
  const failing = hasEnded ? rowsOf(state, '').filter(isFailing) : [];
  return [...lost, ...failing.map(({ subject }) => subject.serviceName)].sort();
}
