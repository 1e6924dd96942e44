/** The services of the catalog with their instances. */
import type { ApiProblemList } from '../../http/notify/problems-schemas.ts';
import type { Catalog, Node, Service } from './catalog.ts';
import { groupBy } from './group-by.ts';
import { instanceStatus, worstStatus } from './statuses.ts';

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
  /** Also counts the instances of nodes that were shut down, which are not in the catalog. */
  readonly expected: number;
  readonly status: string;
}

/** By name. Without `list`, which needs a leader, the numbers come from the catalog. */
export function listServices(catalog: Catalog, list: ApiProblemList | null): ServiceSummary[] {
  const instances = [...catalog.nodes.values()].flatMap((host) =>
    host.services.map((service) => ({ ...service, host, status: instanceStatus(host, service.id) })),
  );
  const byName = groupBy(instances, ({ name }) => name);
  const counts = new Map(list?.Services.map((service) => [service.Name, service]));
  const failing = new Set(
    list?.Problems.filter(({ Kind, Expected }) => Kind === 'service' && !Expected).map(
      ({ ServiceName }) => ServiceName,
    ),
  );
  return [...new Set([...byName.keys(), ...counts.keys()])]
    .map((name) => {
      const all = byName.get(name) ?? [];
      const good = counts.get(name)?.Healthy ?? all.filter(isHealthy).length;
      const expected = counts.get(name)?.Expected ?? all.length;
      const tags = [...new Set(all.flatMap((instance) => instance.tags))].sort();
      const status = failing.has(name) ? 'critical' : serviceStatus(all, good, expected);
      return { name, tags, instances: all, good, expected, status };
    })
    .sort((a, b) => a.name.localeCompare(b.name));
}

function isHealthy({ status }: Instance): boolean {
  return status === 'passing' || status === 'warning';
}

/** One failed instance of fifty must not look like a service that is down. */
function serviceStatus(instances: readonly Instance[], good: number, expected: number): string {
  const worst = worstStatus(instances.map(({ status }) => status));
  const isAbsent = good < expected && instances.length < expected;
  if (!isAbsent && !['failed', 'critical', 'stale'].includes(worst)) return worst;
  return good > 0 ? 'degraded' : 'critical';
}
