/**
 * Keeps a service down when its failed instances are deregistered, as `deregister_critical_service_after` and schedulers do. Removing
 * a failed instance repairs nothing. So the instance counts as failed, in the problem of its service and in the uptime history, until
 * the service has enough instances again or an operator runs `rollcall retire`.
 */
import { startPeriodDefaultMs, stoppingMs } from '../../../proto/schema/constants.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { momentOf } from './lifecycle.ts';
import { isStarting } from './start-period.ts';
import { counted, type ProblemChange, type ProblemRow, rowsOf } from './state.ts';

/**
 * An instance that has failed for this long is broken. A shorter failure can be a slow start, or a drain before a planned stop. The value
 * is a little less than the shortest `deregister_critical_service_after`, so that an instance removed by that setting counts as broken.
 */
const brokenMs = startPeriodDefaultMs - stoppingMs;

/**
 * Handles the event `service.deregistered`: remembers the instance if it was one of the reasons why its service is down.
 *
 * Only a broken instance has to be replaced. After a shorter failure, such as a drain of 5 s in a rolling deployment, the removal only
 * keeps a service down that has no passing instance, and one passing instance ends that.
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
  if (causes.length === 0) return;
  // `discovery` still shows the catalog as it was before this command.
  const registered = catalog.discovery.of(name);
  if (registered === undefined) return;
  const { up, down, maintenance } = registered;
  const instance = [...down].find(({ row }) => row.node === node && row.id === id);
  if (instance === undefined) return;
  const isBroken = causes.some((row) => criticalMsOf(row) >= brokenMs);
  const isOutage = up.size === 0 && [counted(problem, clusterMs), ...causes].some(isRealFailure);
  if (!isBroken && !isOutage) return;
  // Neither an instance that was added since the problem began, nor one that was stopped on purpose since then, is expected back.
  const instances = Math.min(
    problem.instances || 1,
    registeredCount(state, name) + removedCount(state, name),
  );
  const oneInUse = Math.min(instances, 1 + maintenance.size);
  state.removedInstances.set(name, {
    subject: problem.subject,
    node,
    minPassing: instance.row.minPassing ?? null,
    expected: isBroken ? instances : Math.max(state.removedInstances.get(name)?.expected ?? 0, oneInUse),
    // A cause that ends in its start period would hold back the notification of the service for ever.
    causes: causes.filter((row) => !isStarting(row)).map(({ key }) => key),
  });
  change.markChanged('problems');
}

/** Whether the subject has failed for longer than a stop or, within a start period, a start can explain. */
function isRealFailure(row: ProblemRow): boolean {
  return criticalMsOf(row) >= (isStarting(row) ? brokenMs : stoppingMs);
}

/** How long the current failure has lasted. A warning keeps an instance in service discovery, so only critical time counts. */
function criticalMsOf({ failingMs, earlierMs, criticalMs }: ProblemRow): number {
  return Math.min(failingMs - earlierMs, criticalMs);
}

type RemovalState = Pick<ProblemChange['state'], 'catalog' | 'removedInstances'>;

/** How many failed instances of the service were removed and have not been replaced. An instance in maintenance is a replacement too. */
export function removedCount(state: RemovalState, name: string): number {
  return Math.max(0, (state.removedInstances.get(name)?.expected ?? 0) - registeredCount(state, name));
}

/** Whether the service has not recovered since failed instances were removed. False while all expected instances are in maintenance. */
export function isDownAfterRemoval({ catalog, removedInstances }: RemovalState, name: string): boolean {
  return (removedInstances.get(name)?.expected ?? 0) > (catalog.discovery.of(name)?.maintenance.size ?? 0);
}

function registeredCount({ catalog }: RemovalState, name: string): number {
  const instances = catalog.discovery.of(name);
  return instances === undefined ? 0 : instances.up.size + instances.down.size + instances.maintenance.size;
}
