/** Finds the maintenance mode that applies to a node or a service instance. */
import { nodeMaintenance, serviceMaintenancePrefix } from '../../../proto/schema/constants.ts';
import type { Catalog } from '../../catalog/catalog.ts';

interface MaintenanceState {
  readonly catalog: Catalog;
  readonly absentNodes: ReadonlyMap<string, { readonly maintenance: Readonly<Record<string, string>> }>;
}

/**
 * Returns the reason of the maintenance, or undefined if there is none. `service` is '' for the node itself. Maintenance
 * remains in effect while the node is shut down.
 */
export function maintenanceReason(
  { catalog, absentNodes }: MaintenanceState,
  node: string,
  service: string,
): string | undefined {
  const reasonOf = (id: string) => catalog.check(node, id)?.notes ?? absentNodes.get(node)?.maintenance[id];
  return (
    reasonOf(nodeMaintenance) ?? (service === '' ? undefined : reasonOf(serviceMaintenancePrefix + service))
  );
}
