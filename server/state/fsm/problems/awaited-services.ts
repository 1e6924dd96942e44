/**
 * Expects a service back whose last instance went with the shutdown of its host. Libraries deregister their
 * instance when they are stopped, so a program that does not start again would leave no trace. After the
 * host's `missing_after`, the instance counts as failed, like those of `removed-instances.ts`.
 */

import { isReservedServiceId } from '../../../../proto/schema/built-in-checks.ts';
import {
  missingAfterDefaultMs,
  nodeMaintenance,
  startPeriodDefaultMs,
} from '../../../../proto/schema/constants.ts';
import type { HealthEvent } from '../../../../proto/schema/event.ts';
import type { AbsenceEvidence } from '../../../../proto/schema/event-fields.ts';
import { dataSize } from '../../catalog/data-size.ts';
import type { Change } from '../change.ts';
import { excessKeys } from '../fair-order.ts';
import { momentOf } from './lifecycle.ts';
import type { GoneNodes } from './nodes.ts';
import { updateService } from './services.ts';
import type { AwaitedService, ProblemChange, ProblemsState } from './state.ts';
import { serviceSubject } from './subject.ts';

type AwaitChange = Change<ProblemsState & GoneNodes>;

/** How long before its host an instance may stop, and still have gone with it. */
const shutdownMs = 5 * 60_000;
const awaitedMax = 1_000;

/** Call it for each event, before the problems of a node take in its return. */
export function awaitServices(change: AwaitChange, event: HealthEvent): void {
  const { Kind, ServiceName } = event;
  if (Kind === 'service.registered') change.state.awaitedServices.delete(ServiceName);
  else if (Kind === 'service.deregistered') onDeregistered(change, event);
  else if (Kind === 'node.joined' || Kind === 'node.recovered') onReturn(change, event);
  else if (['node.left', 'node.failed', 'node.reaped', 'node.retired'].includes(Kind)) onExit(change, event);
}

function onDeregistered(change: AwaitChange, event: HealthEvent): void {
  const { state, catalog } = change;
  const { Node: node, Service: id, ServiceName: name } = event;
  if (!isGone(state, name) || catalog.node(node)?.external !== false || isReservedServiceId(id)) return;
  // `catalog.discovery` shows the state before the current command.
  const { up = [], down = [], maintenance = [] } = catalog.discovery.of(name) ?? {};
  const row = [...up, ...down, ...maintenance].find(({ row }) => row.node === node && row.id === id)?.row;
  if (row === undefined) return;
  const check = catalog.instanceLabels.firstRemovedCheck(node, id);
  const instance = {
    node,
    subject: serviceSubject(change, row, check && [check]),
    minPassing: row.minPassing ?? null,
  };
  const goneWallMs = momentOf(change, event).wallMs;
  // The agent may have reached no server before its host went down, and report this after its return.
  const isBack = state.nodeExits.get(node)?.past.some((exit) => wentWith(goneWallMs, exit.goneWallMs));
  add(change, {
    ...instance,
    goneWallMs,
    missingClusterMs: isBack ? deadline(change, node, goneWallMs) : null,
  });
}

function onExit(change: ProblemChange, event: HealthEvent): void {
  const { awaitedServices, absentNodes } = change.state;
  const { Kind, Node: node } = event;
  const host = change.catalog.node(node);
  // A host that is alive is back already, and its absence is only logged now.
  const isExpected =
    host !== undefined && host.state !== 'left'
      ? host.settings?.missingAfterMs !== null
      : absentNodes.has(node);
  const { wallMs } = momentOf(change, event);
  for (const [name, row] of awaitedServices) {
    if (row.node !== node) continue;
    if (!isExpected || Kind === 'node.retired') awaitedServices.delete(name);
    else if (row.missingClusterMs === null && wentWith(row.goneWallMs, wallMs))
      awaitedServices.set(name, { ...row, missingClusterMs: deadline(change, node, wallMs) });
  }
}

function onReturn(change: AwaitChange, { Node: node, Evidence }: HealthEvent): void {
  const { state } = change;
  const { Absence, Rebooted = false } = (Evidence ?? {}) as AbsenceEvidence;
  const hasBooted = Rebooted || Absence === 'host_rebooted' || Absence === 'host_crashed';
  const goneWallMs = state.nodeExits.get(node)?.past[0]?.goneWallMs ?? change.wallMs;
  // The shutdown has also removed the instances that nobody has deregistered.
  for (const { subject, minPassing } of (hasBooted && state.absentNodes.get(node)?.instances) || [])
    if (isGone(state, subject.serviceName))
      add(change, { node, subject, minPassing, goneWallMs, missingClusterMs: 0 });
  // If only the agent was away, the service was removed on purpose.
  const hasRun = !hasBooted && (Absence !== undefined || change.wallMs - goneWallMs <= startPeriodDefaultMs);
  for (const [name, row] of state.awaitedServices) {
    if (row.node !== node || row.missingClusterMs === null) continue;
    if (hasRun && wentWith(row.goneWallMs, goneWallMs)) state.awaitedServices.delete(name);
    else
      state.awaitedServices.set(name, {
        ...row,
        missingClusterMs: Math.max(row.missingClusterMs, deadline(change, node, row.goneWallMs)),
      });
  }
}

function wentWith(instanceWallMs: number, hostWallMs: number): boolean {
  return hostWallMs >= instanceWallMs && hostWallMs - instanceWallMs <= shutdownMs;
}

/** However long the host was off, its programs get time to start. */
function deadline({ state, catalog, wallMs }: ProblemChange, node: string, goneWallMs: number): number {
  const afterMs = catalog.node(node)?.settings?.missingAfterMs ?? missingAfterDefaultMs;
  return state.clusterMs + Math.max(goneWallMs + afterMs - wallMs, Math.min(afterMs, startPeriodDefaultMs));
}

function isGone({ catalog, removedInstances }: ProblemChange['state'], name: string): boolean {
  return catalog.lookups.serviceName.count(name) === 0 && !removedInstances.has(name);
}

function add({ state: { awaitedServices } }: ProblemChange, row: AwaitedService): void {
  awaitedServices.delete(row.subject.serviceName);
  awaitedServices.set(row.subject.serviceName, row);
  if (awaitedServices.size > awaitedMax)
    for (const name of excessKeys(awaitedServices, 0.9 * awaitedMax)) awaitedServices.delete(name);
}

/** Returns the services whose time is over. The maintenance of a host extends it. */
export function overdueServices(state: ProblemChange['state'], clusterMs: number): AwaitedService[] {
  return [...state.awaitedServices.values()].filter(
    ({ node, missingClusterMs }) =>
      (missingClusterMs ?? Infinity) <= clusterMs &&
      state.catalog.check(node, nodeMaintenance) === undefined &&
      state.absentNodes.get(node)?.maintenance[nodeMaintenance] === undefined,
  );
}

export function reportOverdue(change: ProblemChange, { node, subject, minPassing }: AwaitedService): void {
  const { state, index } = change;
  const name = subject.serviceName;
  state.awaitedServices.delete(name);
  if (!isGone(state, name)) return;
  const instance = { node, subject, minPassing };
  state.removedInstances.set(name, {
    ...instance,
    hosts: [{ ...instance, count: 1, bytes: dataSize(subject) }],
    expected: 1,
    peak: { count: 1, shares: [[node, 1]], index },
    causes: [],
    isAfterShutdown: true,
  });
  updateService(change, name);
}
