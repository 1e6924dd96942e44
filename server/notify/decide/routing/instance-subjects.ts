/**
 * Describes a whole service once for each of its instances. The problem of a service stores the tags and
 * labels of only one instance, and that instance alone must not decide who is notified.
 */

import { isDeepStrictEqual } from 'node:util';
import { isMaintenanceId, isReservedServiceId } from '../../../../proto/schema/built-in-checks.ts';
import type { ServiceRow } from '../../../../proto/schema/catalog.ts';
import { affectsDiscovery } from '../../../../proto/schema/check-labels.ts';
import type { ProblemSubject } from '../../../../proto/schema/rpc/problems.ts';
import type { Instance } from '../../../state/catalog/discovery.ts';
import type { Failure } from '../../../state/fsm/causes/parent-kind.ts';
import { missingInstances } from '../../../state/fsm/problems/missing-instances.ts';
import { byPlace } from '../../../state/fsm/problems/services.ts';
import { serviceSubject } from '../../../state/fsm/problems/subject.ts';
import { siteOf } from '../../../state/fsm/site-members.ts';
import type { State } from '../../../state/fsm/state.ts';

/**
 * Yields the service as each instance in one of `states` describes it, and then as each instance does that
 * counts as failed although the catalog no longer has it. The order is the same on all servers.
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
  const instances = state.catalog.discovery.of(serviceName);
  for (const { row } of states.flatMap((each) => [...(instances?.[each] ?? [])]).sort(byPlace))
    yield rememberedSubject(state, row, nodes);
}

/**
 * The last result of `rememberedSubject` for each instance, with the definition of the check whose labels it
 * has.
 */
const remembered = new WeakMap<ServiceRow, { definition: unknown; subject: ProblemSubject }>();

/**
 * Returns the same object while the instance is unchanged, so that `differentlyRouted` need not compare it
 * with the routes again.
 */
function rememberedSubject(
  state: Readonly<State>,
  row: ServiceRow,
  nodes: ProblemSubject['nodes'],
): ProblemSubject {
  const { catalog } = state;
  const check = catalog
    .checksOfService(row.node, row.id)
    .find(({ id, serviceName }) => serviceName === row.name && !isMaintenanceId(id));
  const known = remembered.get(row);
  const isCurrent =
    known !== undefined &&
    known.definition === check?.definition &&
    known.subject.datacenter === catalog.node(row.node)?.datacenter &&
    isDeepStrictEqual(known.subject.nodes, nodes);
  if (isCurrent) return known.subject;
  const subject = Object.assign(serviceSubject(state, row, check === undefined ? [] : [check]), {
    nodes,
    site: siteOf(state, row.node),
  });
  remembered.set(row, { definition: check?.definition, subject });
  return subject;
}

/** The part of `instanceSubjects` that is no longer in the catalog. */
export function* formerSubjects(
  state: Readonly<State>,
  { serviceName, nodes }: ProblemSubject,
): Generator<ProblemSubject> {
  const removed = state.removedInstances.get(serviceName)?.hosts ?? [];
  for (const { subject, node } of [...missingInstances(state, serviceName), ...removed])
    yield { ...subject, nodes, site: siteOf(state, node) };
}

/** Maximum number of the services of one node that count as failing with that node. */
const instancesMax = 100;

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
