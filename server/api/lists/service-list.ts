/** The list of services, with the numbers of their healthy instances. */
import type { ListQuery } from '../../../proto/rpc/rpc.ts';
import { forEachSliced, sortSliced } from '../../../proto/runtime/slices/lists.ts';
import type { Work } from '../../../proto/runtime/slices/scheduler.ts';
import type { ListedService, ListPage } from '../../../proto/schema/lists.ts';
import type { ProblemList } from '../../../proto/schema/rpc/problems.ts';
import { instancesIn, labelsOfInstance } from './catalog-lists.ts';
import { type Host, instanceStatus } from './hosts.ts';
import { byName, type List, pageOf, worstStatus } from './page.ts';

const tagsMax = 20;

class Service {
  readonly name: string;
  readonly tags = new Set<string>();
  readonly labels = new Set<string>();
  readonly statuses = new Set<string>();
  /** Number of instances, counting only those on nodes that the token may read. */
  instances = 0;
  healthy = 0;
  expected = 0;

  constructor(name: string) {
    this.name = name;
  }

  /** Fraction of the expected instances that are healthy, from 0 to 1. */
  get share(): number {
    return this.healthy / Math.max(1, this.expected);
  }

  /**
   * Overall status of the service. With failing instances it is only `degraded` as long as one instance is
   * healthy, so that one failure among fifty does not look like a service that is down.
   */
  get status(): string {
    const worst = worstStatus([...this.statuses]);
    // A client agent that was shut down loses its instances. A server keeps them, with the status `left`.
    const isAbsent =
      this.healthy < this.expected && (this.instances < this.expected || this.statuses.has('left'));
    if (!isAbsent && !['failed', 'critical', 'stale'].includes(worst)) return worst;
    return this.healthy > 0 ? 'degraded' : 'critical';
  }
}

/**
 * Returns one page of the services. Within a status, those with the smallest share of healthy instances come
 * first. `failing` contains the names of the services that have too few healthy instances.
 */
export function* listServices(
  hosts: Iterable<Host>,
  counts: ProblemList['services'],
  failing: ReadonlySet<string>,
  query: ListQuery,
): Work<ListPage<ListedService>> {
  const services = new Map<string, Service>();
  const serviceOf = (name: string) => services.get(name) ?? services.set(name, new Service(name)).get(name)!;
  const needsLabels = query.withChoices || query.text + query.label + query.group !== '';
  yield* forEachSliced(instancesIn(hosts, query.service), (instance) => {
    const service = serviceOf(instance.row.name);
    const status = instanceStatus(instance.host, instance.row.id);
    service.statuses.add(status);
    service.instances += 1;
    service.expected += 1;
    if (status === 'passing' || status === 'warning') service.healthy += 1;
    for (const tag of instance.row.tags) service.tags.add(tag);
    if (needsLabels) for (const label of labelsOfInstance(instance)) service.labels.add(label);
  });
  // Prefer the instance counts that the list of problems provides, because they include instances on hosts
  // that were shut down.
  yield* forEachSliced(counts, ({ name, healthy, expected }) => {
    if (query.service === '' || name === query.service) Object.assign(serviceOf(name), { healthy, expected });
  });
  const list: List<Service, ListedService> = {
    statusOf: ({ name, status }) => (failing.has(name) ? 'critical' : status),
    textsOf: ({ name }) => [name],
    tagsOf: ({ tags }) => [...tags],
    labelsOf: ({ labels }) => [...labels],
    rowOf: (service) => ({
      Name: service.name,
      Status: list.statusOf(service),
      Healthy: service.healthy,
      Expected: service.expected,
      Tags: [...service.tags].sort().slice(0, tagsMax),
      TagCount: service.tags.size,
    }),
  };
  const sorted = yield* sortSliced(
    [...services.values()],
    (a, b) => a.share - b.share || byName(a.name, b.name),
  );
  return yield* pageOf(sorted, list, query);
}
