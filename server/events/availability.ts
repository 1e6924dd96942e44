/**
 * Availability of a service, from the health of its instances. As for Consul's clients, an instance is healthy unless its node has failed, or
 * a check of the instance or of its node is critical. A warning is healthy.
 */
import type { ServiceHistoryAnswer } from '../../proto/rpc.ts';
import { affectsDiscovery } from '../../proto/schema/check-labels.ts';
import { nodeMaintenance, serfHealth, serviceMaintenancePrefix } from '../../proto/schema/constants.ts';
import { forEachSliced, sortSliced } from '../../proto/slices/lists.ts';
import type { Work } from '../../proto/slices/scheduler.ts';
import type { Catalog } from '../catalog/catalog.ts';

type Span = ServiceHistoryAnswer['spans'][number];
type Health = 'up' | 'down' | 'unknown';

/** The node (`check` is '') or a check on which an instance depends. */
interface Part {
  readonly check: string;
  /** A check of the service itself. */
  readonly isOwn: boolean;
  status: string;
}

export interface Instance {
  readonly node: string;
  readonly isInMaintenance: boolean;
  /** With their current status. */
  readonly parts: readonly Part[];
}

const unknownStatuses = new Set(['', 'pending', 'left']);
const downStatuses = new Set(['failed', 'critical', 'stale']);

export function* instancesOf(catalog: Catalog, service: string): Work<Instance[]> {
  const instances: Instance[] = [];
  yield* forEachSliced(catalog.nodesWithService(service), (node) => {
    for (const { id, name } of catalog.servicesOf(node))
      if (name === service) instances.push(instanceOf(catalog, node, id));
  });
  return instances;
}

function instanceOf(catalog: Catalog, node: string, serviceId: string): Instance {
  const maintenance = [nodeMaintenance, serviceMaintenancePrefix + serviceId];
  const rows = catalog.checksOf(node).filter((row) => row.serviceId === '' || row.serviceId === serviceId);
  const checks = rows
    .filter(affectsDiscovery)
    .filter(({ id }) => id !== serfHealth && !maintenance.includes(id))
    .map((row) => ({ check: row.id, isOwn: row.serviceId !== '', status: row.status }));
  return {
    node,
    isInMaintenance: rows.some(({ id }) => maintenance.includes(id)),
    parts: [{ check: '', isOwn: false, status: catalog.node(node)!.state }, ...checks],
  };
}

/** Instances in maintenance do not count, unless all are in maintenance. */
export function availabilityNow(instances: readonly Instance[]): string {
  const inUse = instances.filter(({ isInMaintenance }) => !isInMaintenance);
  if (inUse.length === 0 && instances.length > 0) return 'maintenance';
  const counts = { up: 0, down: 0, unknown: 0 };
  for (const { parts } of inUse) counts[healthOf(parts)] += 1;
  return availabilityOf(counts);
}

/** Replays the changes of all parts in the order of their times. */
export function* availabilityOverTime(
  instances: readonly Instance[],
  spansOf: (instance: Instance, check: string) => readonly Span[],
): Work<Span[]> {
  const changes: Array<{ span: Span; part: Part; parts: readonly Part[] }> = [];
  for (const instance of instances) {
    const parts = instance.parts.map((part) => ({ ...part, status: '' }));
    for (const part of parts)
      for (const span of spansOf(instance, part.check)) changes.push({ span, part, parts });
    yield;
  }
  const sorted = yield* sortSliced(changes, (a, b) => a.span.fromMs - b.span.fromMs);
  const counts = { up: 0, down: 0, unknown: instances.length };
  const spans: Span[] = [];
  yield* forEachSliced(sorted, ({ span, part, parts }) => {
    counts[healthOf(parts)] -= 1;
    part.status = span.status;
    counts[healthOf(parts)] += 1;
    // Of several changes at the same time, only the result counts.
    if (spans.at(-1)?.fromMs === span.fromMs) spans.pop();
    const status = availabilityOf(counts);
    if (status !== (spans.at(-1)?.status ?? '')) spans.push({ status, fromMs: span.fromMs });
  });
  return spans;
}

/** An instance with checks counts from their first result: earlier failures of its node are not failures of the service. */
function healthOf(parts: readonly Part[]): Health {
  const own = parts.filter(({ isOwn }) => isOwn);
  if ((own.length > 0 ? own : parts).every(({ status }) => unknownStatuses.has(status))) return 'unknown';
  return parts.some(({ status }) => downStatuses.has(status)) ? 'down' : 'up';
}

function availabilityOf({ up, down }: Readonly<Record<Health, number>>): string {
  if (up === 0) return down === 0 ? '' : 'critical';
  return down === 0 ? 'passing' : 'degraded';
}
