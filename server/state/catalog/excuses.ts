/** Finds the maintenance that excuses a node or a service instance for not working. */
import type { CheckRow } from '../../../proto/schema/catalog.ts';
import { nodeMaintenance, serviceMaintenancePrefix } from '../../../proto/schema/constants.ts';

export interface Excuse {
  /**
   * - `mode`: maintenance mode of the instance or its node, which takes the instance out of DNS.
   * - `pause`: maintenance mode of a target or cron job that has no end.
   * - `modeAtShutdown`: the maintenance mode that a host had when it stopped.
   * - `plan` and `site`: planned maintenance of the node, and maintenance of its site. Both leave DNS alone.
   * - `modeWithoutService`: the check `_service_maintenance:`, without the id of a service after the colon. A
   *   client of Consul's catalog API can register it, and it then takes all instances of its node out of DNS.
   */
  readonly kind: 'mode' | 'pause' | 'modeAtShutdown' | 'plan' | 'site' | 'modeWithoutService';
  readonly reason: string;
}

/** What the state says about the maintenance of one node. */
export interface MaintenanceFacts {
  /** The checks that are not passing, by id. Maintenance mode is such a check. */
  readonly notPassing: ReadonlyMap<string, CheckRow>;
  readonly isPaused?: boolean;
  /** The reasons by the ids of the maintenance checks, for a host that is expected back. */
  readonly modesAtShutdown?: Readonly<Record<string, string>> | undefined;
  readonly planReason?: string | undefined;
  readonly siteReason?: string | undefined;
}

/**
 * Returns the excuses of the instance with this id, or of the node itself for ''. People are shown the reason
 * of the first one.
 */
export function excusesOf(node: MaintenanceFacts, id: string): Excuse[] {
  const { notPassing, isPaused, modesAtShutdown, planReason, siteReason } = node;
  const excuses: Excuse[] = [];
  const add = (kind: Excuse['kind'], reason: string | undefined): void => {
    if (reason !== undefined) excuses.push({ kind, reason });
  };
  add(isPaused ? 'pause' : 'mode', notPassing.get(nodeMaintenance)?.notes);
  add('modeAtShutdown', modesAtShutdown?.[nodeMaintenance]);
  if (id !== '') {
    add('mode', notPassing.get(serviceMaintenancePrefix + id)?.notes);
    add('modeAtShutdown', modesAtShutdown?.[serviceMaintenancePrefix + id]);
  }
  add('plan', planReason);
  add('site', siteReason);
  if (modesAtShutdown === undefined)
    add('modeWithoutService', notPassing.get(serviceMaintenancePrefix)?.notes);
  else if (id === '') add('modeWithoutService', modesAtShutdown[serviceMaintenancePrefix]);
  return excuses;
}
