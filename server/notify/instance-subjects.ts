/**
 * Describes a whole service once for each of its instances. The problem of a service stores the tags and labels of only one instance, and
 * that instance alone must not decide who is notified.
 */
import type { ProblemSubject } from '../../proto/schema/rpc/problems.ts';
import type { Instance } from '../catalog/discovery.ts';
import { missingInstances } from '../fsm/problems/missing-instances.ts';
import { serviceSubject } from '../fsm/problems/subject.ts';
import type { State } from '../fsm/state.ts';
import { groupBy } from './reconcile/multi-map.ts';

/**
 * Yields the service as each instance in one of `states` describes it, and then as each instance does that counts as failed although
 * the catalog no longer has it. The order is the same on all servers.
 */
export function* instanceSubjects(
  state: Readonly<State>,
  service: ProblemSubject,
  states?: ReadonlyArray<Instance['state']>,
): Generator<ProblemSubject> {
  yield* registeredSubjects(state, service, states);
  yield* formerSubjects(state, service);
}

/** The part of `instanceSubjects` that is in the catalog. */
export function* registeredSubjects(
  state: Readonly<State>,
  { serviceName, nodes }: ProblemSubject,
  states: ReadonlyArray<Instance['state']> = ['down', 'up', 'maintenance'],
): Generator<ProblemSubject> {
  const { catalog } = state;
  const rows = states.flatMap((each) =>
    [...(catalog.discovery.of(serviceName)?.[each] ?? [])].map(({ row }) => row),
  );
  const byNode = groupBy(rows, ({ node }) => node);
  for (const node of [...byNode.keys()].sort()) {
    const checks = groupBy(
      catalog.checksOf(node).filter((check) => check.serviceName === serviceName),
      ({ serviceId }) => serviceId,
    );
    for (const row of byNode.get(node)!.sort((a, b) => (a.id < b.id ? -1 : 1)))
      yield { ...serviceSubject(state, row, checks.get(row.id) ?? []), nodes };
  }
}

/** The part of `instanceSubjects` that is no longer in the catalog. */
export function* formerSubjects(
  state: Readonly<State>,
  { serviceName, nodes }: ProblemSubject,
): Generator<ProblemSubject> {
  const removed = state.removedInstances.get(serviceName)?.hosts ?? [];
  for (const { subject } of [...missingInstances(state, serviceName), ...removed])
    yield { ...subject, nodes };
}
