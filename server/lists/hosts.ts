/**
 * Collects each node with the services and checks that a token may read, and derives the statuses of nodes and
 * instances from them.
 */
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

/**
 * Returns the readable hosts, sorted by name. They reflect the catalog at the time of this call, however slowly the
 * caller iterates.
 */
export function hostsOf(
  { catalog, problems }: Readonly<State>,
  { node, service }: Pick<PageQuery, 'node' | 'service'>,
  access: Access,
): Iterable<Host> {
  // Return nothing if the token may not read the service, because even the list of nodes would reveal where it runs.
  if (service !== '' && !access.allows('service:read', service)) return [];
  const names = node !== '' ? [node] : service !== '' ? catalog.nodesWithService(service) : catalog.names();
  const hosts: Host[] = [];
  for (const name of names) {
    const row = catalog.node(name);
    if (row === undefined) continue;
    const problem = row.state === 'left' ? problems.get(name)?.get('') : undefined;
    const isMissing = problem?.status === 'missing' && problem.ended === null;
    const [services, checks] = [catalog.servicesOf(name), catalog.checksOf(name)];
    // Skip a node that has left, unless it is reported as missing (it was expected back and has not returned) or still
    // has services or checks. The catalog keeps the row of such a node only to remember which of its agent's changes
    // were applied.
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

/** Whether this is a regular check, and not Consul's `serfHealth` or a maintenance check. */
export function isOrdinary({ id }: CheckRow): boolean {
  return id !== serfHealth && !isMaintenanceId(id);
}

/**
 * Returns the reason for the maintenance of a service or of its node, or null if neither is in maintenance. Pass '' as
 * `serviceId` to ask about the node alone.
 */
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

/** Returns the status of a service instance, derived from its own checks and its node's checks, as in Consul. */
export function instanceStatus(host: Host, id: string): string {
  if (host.node.state !== 'alive') return host.node.state;
  if (maintenanceOf(host, id) !== null) return 'maintenance';
  return worstOf(host.checks, (check) => ['', id].includes(check.serviceId) && affectsDiscovery(check));
}

function worstOf(checks: readonly CheckRow[], counts: (check: CheckRow) => boolean): string {
  const others = checks.filter((check) => check.status !== 'passing' && counts(check));
  return worstStatus(others.map((check) => (isMaintenanceId(check.id) ? 'maintenance' : check.status)));
}

/** Formats a map as `key=value` strings, leaving out empty values such as Consul's network segment. */
export function pairs(values: Readonly<Record<string, unknown>> | null): string[] {
  const entries = Object.entries(values ?? {}).filter(
    ([, value]) => typeof value === 'string' && value !== '',
  );
  return entries.map(([key, value]) => `${key}=${value}`);
}
