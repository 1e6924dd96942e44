/**
 * Finds the service instances of missing hosts. A shutdown removes the instances of a host from the catalog. If the host does not return
 * within `missing_after`, those instances count as failed, so that a service whose hosts were all switched off becomes a problem.
 */
import { type AbsentNode, isFailing, type ProblemChange, type ProblemsState, rowsOf } from './state.ts';

export type MissingInstance = AbsentNode['instances'][number];

/** The instances that the named service had on missing hosts, in the order in which the hosts stopped. */
export function missingInstances({ absentNodes }: ProblemsState, name: string): MissingInstance[] {
  const found: MissingInstance[] = [];
  for (const { missingClusterMs, instances } of absentNodes.values()) {
    if (missingClusterMs !== null) continue;
    for (const instance of instances) if (instance.subject.serviceName === name) found.push(instance);
  }
  return found;
}

/**
 * The names of the services that have to be judged again because this command made a node missing, or ended the problem of a node. The
 * catalog cannot report these services as changed, because it no longer has their instances.
 */
export function servicesOfMissingNodes({ state, events }: ProblemChange): string[] {
  const lost = events.flatMap(({ Kind, Node }) =>
    Kind === 'node.missing' ? (state.absentNodes.get(Node)?.services ?? []) : [],
  );
  const hasEnded = events.some(
    ({ Kind, Node }) => Kind.startsWith('node.') && state.problems.get(Node)?.get('')?.ended,
  );
  // The record of a node that has returned or was retired is deleted already, so every failing service may be affected.
  const failing = hasEnded ? rowsOf(state, '').filter(isFailing) : [];
  return [...lost, ...failing.map(({ subject }) => subject.serviceName)].sort();
}
