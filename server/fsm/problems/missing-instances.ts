/** Instances on missing hosts are no longer in the catalog. They count for their service like those on failed hosts. */
import { isFailing, type ProblemChange } from './lifecycle.ts';
import { type AbsentNode, type ProblemsState, rowsOf } from './state.ts';

export type MissingInstance = AbsentNode['instances'][number];

/** In the order in which their hosts stopped. */
export function missingInstances({ absentNodes }: ProblemsState, name: string): MissingInstance[] {
  const found: MissingInstance[] = [];
  for (const { missingClusterMs, instances } of absentNodes.values()) {
    if (missingClusterMs !== null) continue;
    for (const instance of instances) if (instance.subject.serviceName === name) found.push(instance);
  }
  return found;
}

/** Names of the services whose missing instances this command may have changed. */
export function servicesOfMissingNodes({ state, events }: ProblemChange): string[] {
  const lost = events.flatMap(({ Kind, Node }) =>
    Kind === 'node.missing' ? (state.absentNodes.get(Node)?.services ?? []) : [],
  );
  const hasEnded = events.some(
    ({ Kind, Node }) => Kind.startsWith('node.') && state.problems.get(Node)?.get('')?.ended,
  );
  const failing = hasEnded ? rowsOf(state, '').filter(isFailing) : [];
  return [...lost, ...failing.map(({ subject }) => subject.serviceName)].sort();
}
