/** Finds the maintenance that applies to a node or a service instance. */
import { nodeMaintenance } from '../../../../proto/schema/constants.ts';
import type { ByNode } from '../../catalog/by-node.ts';
import { excusesOf, type MaintenanceFacts } from '../../catalog/excuses.ts';
import { type MemberState, siteOf } from '../site-members.ts';

interface AbsentNode {
  readonly maintenance: Readonly<Record<string, string>>;
}

/** The key in `maintenanceLimits` of the planned maintenance that a node is in, or was in last. */
export const plannedLimit = '_planned';
/** The key in `maintenanceLimits` of a host's turn; see `catalog/turns.ts`. */
export const turnLimit = '_turn';

export interface Limits {
  readonly maintenanceLimits: ByNode<{
    readonly startWallMs: number;
    readonly isOver: boolean;
    readonly reason?: string | undefined;
  }>;
}

/** Returns the planned maintenance that a node is in. A site is in maintenance mode instead. */
export function runningPlan({ maintenanceLimits }: Limits, node: string) {
  const limit = maintenanceLimits.get(node)?.get(plannedLimit);
  return limit?.isOver === false ? limit : undefined;
}

/** Returns the reason of a maintenance that leaves DNS alone: that of the node's plan, or that of its site. */
export function plannedReason(state: MaintenanceState, node: string): string | undefined {
  return runningPlan(state, node)?.reason ?? siteMaintenanceReason(state, siteOf(state, node));
}

export interface MaintenanceState extends MemberState, Limits {
  readonly absentNodes: ReadonlyMap<string, AbsentNode>;
}

/**
 * Returns the reason of the maintenance, or undefined if there is none. `service` is '' for the node itself.
 * Maintenance remains in effect while the node is shut down.
 */
export function maintenanceReason(
  state: MaintenanceState,
  node: string,
  service: string,
): string | undefined {
  const excuses = excusesOf(maintenanceFactsOf(state, node), service);
  // Nobody would notice that such a check suppresses all notifications of its node.
  return excuses.find(({ kind }) => kind !== 'modeWithoutService')?.reason;
}

export function maintenanceFactsOf(state: MaintenanceState, node: string): MaintenanceFacts {
  return {
    notPassing: state.catalog.nodeHealth.notPassingById(node),
    isPaused: hasEndlessMaintenance(state, node),
    modesAtShutdown: state.absentNodes.get(node)?.maintenance,
    planReason: runningPlan(state, node)?.reason,
    siteReason: siteMaintenanceReason(state, siteOf(state, node)),
  };
}

/** Whether a target or cron job is in maintenance without an end. `isPaused` says whether it is paused. */
export function hasEndlessMaintenance(
  { catalog, maintenanceLimits }: Pick<MaintenanceState, 'catalog' | 'maintenanceLimits'>,
  node: string,
): boolean {
  const kind = catalog.node(node)?.appliedAs;
  if ((kind !== 'targets' && kind !== 'cron_jobs') || catalog.check(node, nodeMaintenance) === undefined)
    return false;
  return maintenanceLimits.get(node)?.get(nodeMaintenance)?.isOver !== false;
}

/** Returns the reason of the maintenance that all members of this site are in, or undefined. */
export function siteMaintenanceReason(
  { catalog }: Pick<MaintenanceState, 'catalog'>,
  site: string,
): string | undefined {
  return catalog.check(site, nodeMaintenance)?.notes;
}
