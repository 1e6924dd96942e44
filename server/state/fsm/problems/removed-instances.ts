/**
 * Keeps a service down when its failed instances are deregistered, as `deregister_critical_service_after` and
 * schedulers do. Removing a failed instance repairs nothing. So the instance counts as failed, in the problem
 * of its service and in the uptime history, until the service has enough instances again or an operator runs
 * `rollcall retire`.
 *
 * A deployment that is cancelled in its start period, before its instance counts as broken, leaves no
 * problem.
 */

import { startPeriodDefaultMs, stoppingMs } from '../../../../proto/schema/constants.ts';
import type { HealthEvent } from '../../../../proto/schema/event.ts';
import { dataSize } from '../../catalog/data-size.ts';
import { type Limits, runningPlan } from '../silences/maintenance.ts';
import { peakWith } from './instance-peak.ts';
import { momentOf } from './lifecycle.ts';
import { isCrashLoop, isStarting } from './start-period.ts';
import { counted, type ProblemChange, type ProblemRow, rowsOf } from './state.ts';
import { serviceSubject } from './subject.ts';

/**
 * If an instance is deregistered after failing for this long (57 s), the instance counts as broken, and its
 * service stays down until the instance is replaced. A shorter failure can be a slow start, or a drain before
 * a planned stop. The value is just below the shortest `deregister_critical_service_after`, so that an
 * instance removed by that setting always counts as broken.
 */
const brokenMs = startPeriodDefaultMs - stoppingMs;
/** Maximum length of `RemovedInstances.hosts`. */
const hostsMax = 100;

/**
 * Handles the event `service.deregistered`. If the instance was failing and its service is down, remembers
 * the instance, so that removing it does not look like a recovery.
 *
 * An instance that had failed for `brokenMs` (57 s) counts as failed until it is replaced. After a shorter
 * failure, such as a drain of 5 s in a rolling deployment, the instance counts only while the service has no
 * passing instance.
 */
export function onInstanceRemoved(change: ProblemChange, event: HealthEvent): void {
  const { state, catalog } = change;
  const { Node: node, Service: id, ServiceName: name } = event;
  const problem = state.problems.get('')?.get(name);
  if (problem?.ended !== null) return;
  // Measure the failure up to the time when the agent saw the removal. The servers can learn of the removal
  // much later, for example after an election.
  const { clusterMs } = momentOf(change, event);
  // Find the problems that keep this instance out of service discovery. Skip problems that are no longer
  // critical, because one command can contain both the recovery of an instance and its removal.
  const causes = rowsOf(state, node)
    .filter(
      ({ key, subject }) =>
        (subject.service === '' || subject.service === id) && problem.causes.includes(key),
    )
    .filter(({ ended, status }) => ended === null && status !== 'warning')
    .map((row) => counted(row, clusterMs));
  if (causes.length === 0) return;
  // The removed instance can still be looked up here, because `catalog.discovery` shows the state before the
  // current command.
  const registered = catalog.discovery.of(name);
  if (registered === undefined) return;
  const { up, down, maintenance } = registered;
  const instance = [...down].find(({ row }) => row.node === node && row.id === id);
  if (instance === undefined) return;
  const isBroken = causes.some((row) => criticalMsOf(row) >= brokenMs);
  const isOutage = up.size === 0 && [counted(problem, clusterMs), ...causes].some(isRealFailure);
  if (!isBroken && !isOutage) return;
  // Work out how many instances the service should have: as many as when its problem began, or fewer if
  // instances were stopped on purpose since then. Instances that were added later do not raise the number.
  const instances = Math.min(
    problem.instances || 1,
    registeredCount(state, name) + removedCount(state, name),
  );
  const oneInUse = Math.min(instances, 1 + maintenance.size);
  const hosts = state.removedInstances.get(name)?.hosts ?? [];
  // Routes have selected the instance by the labels of its first check, which need not be the failing check.
  const check = catalog.instanceLabels.firstRemovedCheck(node, id);
  const subject = serviceSubject(change, instance.row, check && [check]);
  const host = {
    node,
    subject,
    bytes: dataSize([subject, problem.subject, causes.map(({ key }) => key)]),
    minPassing: instance.row.minPassing ?? null,
    count: (hosts.find((each) => each.node === node)?.count ?? 0) + 1,
  };
  state.removedInstances.set(name, {
    hosts: [...hosts.filter((each) => each.node !== node), host].slice(-hostsMax),
    subject: problem.subject,
    node,
    minPassing: instance.row.minPassing ?? null,
    expected: isBroken ? instances : Math.max(state.removedInstances.get(name)?.expected ?? 0, oneInUse),
    peak: peakWith(state.removedInstances.get(name)?.peak, registered, change.index),
    // Leave out the problems of checks that were removed during their start period. Such a problem counts as
    // starting for ever, so the service would never be notified.
    causes: causes.filter((row) => !isStarting(row)).map(({ key }) => key),
  });
  change.markChanged('problems');
}

/**
 * Whether a check, node or service has been critical for too long to be explained by a normal stop (3 s) or,
 * during a start period, by a slow start (57 s). A crash loop is a real failure however short its runs are.
 */
function isRealFailure(row: ProblemRow): boolean {
  return isCrashLoop(row) || criticalMsOf(row) >= (isStarting(row) ? brokenMs : stoppingMs);
}

/**
 * How long the current failure has lasted. A warning keeps an instance in service discovery, so only critical
 * time counts.
 */
function criticalMsOf({ failingMs, earlierMs, criticalMs }: ProblemRow): number {
  return Math.min(failingMs - earlierMs, criticalMs);
}

type RemovalState = Pick<ProblemChange['state'], 'catalog' | 'removedInstances'>;

/**
 * How many failed instances of the service were removed and have not been replaced. An instance in
 * maintenance is a replacement too.
 */
export function removedCount(state: RemovalState, name: string): number {
  return Math.max(0, (state.removedInstances.get(name)?.expected ?? 0) - registeredCount(state, name));
}

/**
 * Whether a service still counts as down because its failed instances were deregistered and it has not
 * recovered since. Returns false while all instances that the service should have are in maintenance, or the
 * hosts of the deregistered instances are in planned maintenance.
 */
export function isDownAfterRemoval(state: RemovalState & Limits, name: string): boolean {
  const { expected = 0, hosts = [] } = state.removedInstances.get(name) ?? {};
  if (hosts.length > 0 && hosts.every(({ node }) => runningPlan(state, node))) return false;
  return expected > (state.catalog.discovery.of(name)?.maintenance.size ?? 0);
}

export function registeredCount({ catalog }: RemovalState, name: string): number {
  const instances = catalog.discovery.of(name);
  return instances === undefined ? 0 : instances.up.size + instances.down.size + instances.maintenance.size;
}
