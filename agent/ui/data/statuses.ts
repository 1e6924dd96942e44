/** The statuses in the lists of nodes and instances. */
import { maintenanceReason, type Node } from './catalog.ts';

const statusOrder = [
  'failed',
  'missing',
  'critical',
  'stale',
  'degraded',
  'warning',
  'maintenance',
  'pending',
  'passing',
  'alive',
  'left',
];

/** Status of something that has several checks: that of the worst. */
export function worstStatus(statuses: Iterable<string>): string {
  let worst = statusOrder.length;
  for (const status of statuses) {
    const at = statusOrder.indexOf(status);
    if (at !== -1 && at < worst) worst = at;
  }
  return statusOrder[worst] ?? 'passing';
}

/** Items with the same status keep their order. */
export function worstFirst<Item extends { readonly status: string }>(items: readonly Item[]): Item[] {
  return [...items].sort((a, b) => statusOrder.indexOf(a.status) - statusOrder.indexOf(b.status));
}

/** Status of a node with all its checks. `missingNodes` comes from the list of problems: the catalog has them as `left`. */
export function nodeStatus(node: Node, missingNodes: ReadonlySet<string>): string {
  if (missingNodes.has(node.name)) return 'missing';
  if (node.state !== 'alive') return node.state;
  if (maintenanceReason(node, '') !== undefined) return 'maintenance';
  return worstStatus(['passing', ...[...node.checks.values()].map((check) => check.status)]);
}

/** Status of an instance: from the checks of its service and those of its node, as for Consul's clients. */
export function instanceStatus(node: Node, serviceId: string): string {
  if (node.state !== 'alive') return node.state;
  if (maintenanceReason(node, serviceId) !== undefined) return 'maintenance';
  const own = [...node.checks.values()].filter(
    (check) => check.affectsDiscovery && (check.serviceId === '' || check.serviceId === serviceId),
  );
  return worstStatus(['passing', ...own.map((check) => check.status)]);
}
