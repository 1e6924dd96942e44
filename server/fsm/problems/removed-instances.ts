/**
 * Keeps a service down when its failed instances are deregistered, as `deregister_critical_service_after` and schedulers do. Removing
 * a failed instance repairs nothing. So the instance counts as failed, in the problem of its service and in the uptime history, until
 * the service has enough instances again or an operator runs `rollcall retire`.
 */
import { startPeriodDefaultMs, stoppingMs } from '../../../proto/schema/constants.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { momentOf } from './lifecycle.ts';
import { isStarting } from './start-period.ts';
import { counted, type ProblemChange, type ProblemRow, type ProblemsState, rowsOf } from './state.ts';

/**
 * A failure of this length is real even within a start period. It is a little less than the shortest
 * `deregister_critical_service_after`, so that an instance which never passes and is removed after a minute counts as failed.
 */
const failedStartMs = startPeriodDefaultMs - stoppingMs;

/**
 * Handles the event `service.deregistered`: remembers the instance if it was one of the reasons why its service is down. An instance
 * that was only being stopped, or whose deployment was cancelled early, is not remembered.
 */
export function onInstanceRemoved(change: ProblemChange, event: HealthEvent): void {
  const { state, catalog } = change;
  const { Node: node, Service: id, ServiceName: name } = event;
  const problem = state.problems.get('')?.get(name);
  if (problem?.ended !== null) return;
  // Count up to the removal itself, because its report can arrive much later, for example after an election.
  const { clusterMs } = momentOf(change, event);
  // The same command can have repaired the instance before it removed it, so look at the current state of each cause.
  const causes = rowsOf(state, node)
    .filter(({ key, subject }) => problem.causes.includes(key) && ['', id].includes(subject.service))
    .filter(({ ended, status }) => ended === null && status !== 'warning')
    .map((row) => counted(row, clusterMs));
  if (causes.length === 0 || ![counted(problem, clusterMs), ...causes].some(isRealFailure)) return;
  // `discovery` still shows the catalog as it was before this command.
  const instance = [...(catalog.discovery.of(name)?.down ?? [])].find(
    ({ row }) => row.node === node && row.id === id,
  );
  if (instance === undefined) return;
  state.removedInstances.set(name, {
    subject: problem.subject,
    node,
    minPassing: instance.row.minPassing ?? null,
    expected: problem.instances || 1,
    // A cause that ends in its start period would hold back the notification of the service for ever.
    causes: causes.filter((row) => !isStarting(row)).map(({ key }) => key),
  });
  change.markChanged('problems');
}

function isRealFailure(row: ProblemRow): boolean {
  return row.failingMs - row.earlierMs >= (isStarting(row) ? failedStartMs : stoppingMs);
}

/** How many failed instances of the service were removed and have not been replaced by new instances. */
export function removedCount(
  { catalog, removedInstances }: Pick<ProblemChange['state'], 'catalog'> & ProblemsState,
  name: string,
): number {
  const { up, down } = catalog.discovery.of(name) ?? {};
  return Math.max(0, (removedInstances.get(name)?.expected ?? 0) - (up?.size ?? 0) - (down?.size ?? 0));
}
