/** The rows of each node that a token may read, and the statuses that follow from them. */
import type { Access } from '../../proto/acl/access.ts';
import { canReadService } from '../../proto/acl/event-access.ts';
import type { PageQuery } from '../../proto/rpc.ts';
import { isMaintenanceId } from '../../proto/schema/built-in-checks.ts';
import type { CheckRow, NodeRow, ServiceRow } from '../../proto/schema/catalog.ts';
import { affectsDiscovery } from '../../proto/schema/check-labels.ts';
import { nodeMaintenance, serfHealth, serviceMaintenancePrefix } from '../../proto/schema/constants.ts';
import type { State } from '../fsm/state.ts';
import { worstStatus } from './page.ts';

export interface Host {
  readonly node: NodeRow;
  readonly services: readonly ServiceRow[];
  readonly checks: readonly CheckRow[];
  readonly isMissing: boolean;
}

/** By name. They are those of the moment of the call, however slowly they are read. */
export function hostsOf(
  { catalog, problems }: Readonly<State>,
  { node, service }: Pick<PageQuery, 'node' | 'service'>,
  access: Access,
): Iterable<Host> {
  // The nodes alone would show where the service runs.
  if (service !== '' && !access.allows('service:read', service)) return [];
  const names = node !== '' ? [node] : service !== '' ? catalog.nodesWithService(service) : catalog.names();
  const hosts: Host[] = [];
  for (const name of names) {
    const row = catalog.node(name);
    if (row === undefined) continue;
    const problem = row.state === 'left' ? problems.get(name)?.get('') : undefined;
    const isMissing = problem?.status === 'missing' && problem.ended === null;
    const [services, checks] = [catalog.servicesOf(name), catalog.checksOf(name)];
    // The row of a node that has left only stores the revision of its journal.
    if (row.state !== 'left' || isMissing || services.length + checks.length > 0)
      hosts.push({ node: row, services, checks, isMissing });
  }
  return access.readsAll ? hosts : readable(hosts, access);
}

function* readable(hosts: readonly Host[], access: Access): Generator<Host> {
  for (const host of hosts) {
    if (!access.allows('node:read', host.node.name)) continue;
    yield {
      ...host,
      services: host.services.filter(({ name }) => access.allows('service:read', name)),
      checks: host.checks.filter((check) => canReadService(access, check.serviceId, check.serviceName)),
    };
  }
}

/** False for the checks that Consul has for the state of a node and for maintenance. */
export function isOrdinary({ id }: CheckRow): boolean {
  return id !== serfHealth && !isMaintenanceId(id);
}

/** Why failures of a service or its node are expected; null while neither is in maintenance. `serviceId` is '' for the node. */
export function maintenanceOf({ checks }: Host, serviceId: string): string | null {
  const check =
    checks.find(({ id }) => id === nodeMaintenance) ??
    checks.find((each) => each.serviceId === serviceId && each.id.startsWith(serviceMaintenancePrefix));
  return check?.notes ?? null;
}

export function nodeSinceOf({ checks }: Host): string {
  return checks.find(({ id }) => id === serfHealth)?.lastChange ?? '';
}

/** Status of a node with all its checks. */
export function nodeStatus(host: Host): string {
  if (host.isMissing) return 'missing';
  if (host.node.state !== 'alive') return host.node.state;
  return maintenanceOf(host, '') === null ? worstOf(host.checks, () => true) : 'maintenance';
}

/** From the checks of the instance and those of its node, as for Consul's clients. */
export function instanceStatus(host: Host, id: string): string {
  if (host.node.state !== 'alive') return host.node.state;
  if (maintenanceOf(host, id) !== null) return 'maintenance';
  return worstOf(host.checks, (check) => ['', id].includes(check.serviceId) && affectsDiscovery(check));
}

function worstOf(checks: readonly CheckRow[], counts: (check: CheckRow) => boolean): string {
  const others = checks.filter((check) => check.status !== 'passing' && counts(check));
  return worstStatus(others.map((check) => (isMaintenanceId(check.id) ? 'maintenance' : check.status)));
}

/** As `key=value`, without empty values such as Consul's network segment. */
export function pairs(values: Readonly<Record<string, unknown>> | null): string[] {
  const entries = Object.entries(values ?? {}).filter(
    ([, value]) => typeof value === 'string' && value !== '',
  );
  return entries.map(([key, value]) => `${key}=${value}`);
}
