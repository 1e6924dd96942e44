/** The services of the catalog with their instances. */
import type { Catalog, Node, Service } from './catalog.ts';
import { groupBy } from './group-by.ts';
import { instanceStatus, worstStatus } from './problems.ts';

export interface Instance extends Service {
  readonly host: Node;
  readonly status: string;
}

export interface ServiceSummary {
  readonly name: string;
  readonly tags: readonly string[];
  readonly instances: readonly Instance[];
  /** Number of instances that Consul's clients would use. */
  readonly good: number;
  readonly status: string;
}

/** By name. Instances of nodes that have left are not in the catalog. */
export function listServices(catalog: Catalog): ServiceSummary[] {
  const instances = [...catalog.nodes.values()].flatMap((host) =>
    host.services.map((service) => ({ ...service, host, status: instanceStatus(host, service.id) })),
  );
  return [...groupBy(instances, ({ name }) => name)]
    .map(([name, all]) => ({
      name,
      tags: [...new Set(all.flatMap(({ tags }) => tags))].sort(),
      instances: all,
      good: all.filter(isHealthy).length,
      status: serviceStatus(all),
    }))
    .sort((a, b) => a.name.localeCompare(b.name));
}

function isHealthy({ status }: Instance): boolean {
  return status === 'passing' || status === 'warning';
}

/** One failed instance of fifty must not look like a service that is down. */
function serviceStatus(instances: readonly Instance[]): string {
  const worst = worstStatus(instances.map(({ status }) => status));
  if (!['failed', 'critical', 'stale'].includes(worst)) return worst;
  return instances.some(isHealthy) ? 'degraded' : 'critical';
}
