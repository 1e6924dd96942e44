/** What the catalog says about a node and its instances now. `docs/uptime.md` has these rules for users. */
import { isMaintenanceId, isReservedCheckId } from '../../../proto/schema/built-in-checks.ts';
import type { CheckRow, NodeRow } from '../../../proto/schema/catalog.ts';
import { affectsDiscovery } from '../../../proto/schema/check-labels.ts';
import { nodeMaintenance } from '../../../proto/schema/constants.ts';
import { consulStatus } from '../../../proto/schema/consul-status.ts';
import type { Catalog } from '../../catalog/catalog.ts';

/** `failed`: the host has failed or was shut down. `down`: a check fails. `absent`: not registered. */
export const healths = ['up', 'down', 'failed', 'maintenance', 'unknown', 'absent'] as const;
export type Health = (typeof healths)[number];

/** A node (`id` and `service` are '') or one of its instances. */
export interface PartHealth {
  readonly id: string;
  readonly service: string;
  readonly health: Health;
}

/** What the checks of a node or of one instance say. */
interface Findings {
  isInMaintenance: boolean;
  isDown: boolean;
  isUnknown: boolean;
  checks: number;
  pending: number;
}

const noFindings: Readonly<Findings> = newFindings();

/** The node first, then its instances by id. Not for a node that has left. */
export function healthOfParts(catalog: Catalog, node: NodeRow): PartHealth[] {
  const services = catalog.servicesOf(node.name);
  const ofNode = newFindings();
  ofNode.isInMaintenance = catalog.check(node.name, nodeMaintenance) !== undefined;
  const ofTarget = newFindings();
  const byService = new Map<string, Findings>();
  // This runs for every change, and a host can have thousands of checks. They matter only for its services.
  for (const check of node.external || services.length > 0 ? catalog.unsortedChecksOf(node.name) : []) {
    const { id, serviceId, status } = check;
    if (status === 'passing' && serviceId === '' && !node.external) continue;
    if (serviceId !== '' && !byService.has(serviceId)) byService.set(serviceId, newFindings());
    const findings = serviceId === '' ? ofNode : byService.get(serviceId)!;
    if (isReservedCheckId(id)) findings.isInMaintenance ||= isMaintenanceId(id);
    else {
      if (affectsDiscovery(check)) add(findings, check, node);
      if (node.external && serviceId === '') addToTarget(ofTarget, check);
    }
  }
  const healthOf = (...all: Array<Readonly<Findings>>): Health => {
    const own = all[0]!;
    if (ofNode.isInMaintenance || own.isInMaintenance) return 'maintenance';
    if (node.state === 'failed') return 'failed';
    if (all.some(({ isDown }) => isDown)) return 'down';
    const hasNoResult = own.checks > 0 && own.pending === own.checks;
    return hasNoResult || all.some(({ isUnknown }) => isUnknown) ? 'unknown' : 'up';
  };
  // Without an agent and without a check, nothing says that a node is up.
  ofTarget.isUnknown ||= ofTarget.checks === 0;
  const parts = [{ id: '', service: '', health: healthOf(node.external ? ofTarget : noFindings) }];
  for (const { id, name } of services)
    parts.push({ id, service: name, health: healthOf(byService.get(id) ?? noFindings, ofNode) });
  return parts;
}

function newFindings(): Findings {
  return { isInMaintenance: false, isDown: false, isUnknown: false, checks: 0, pending: 0 };
}

/** As in service discovery, but an instance that only waits for a result is not down. */
function add(findings: Findings, check: CheckRow, node: NodeRow): void {
  const { status } = check;
  findings.checks += 1;
  if (status === 'pending') findings.pending += 1;
  if (consulStatus(check, node.settings?.pendingStatus ?? 'critical') !== 'critical') return;
  if (status === 'pending' || (status === 'stale' && node.external)) findings.isUnknown = true;
  else findings.isDown = true;
}

function addToTarget(findings: Findings, { status }: CheckRow): void {
  findings.checks += 1;
  if (status === 'critical') findings.isDown = true;
  // As long as one check has a result, that counts. Otherwise a check that rarely runs would hide the up time, but not the down time.
  else if (status !== 'passing' && status !== 'warning') findings.pending += 1;
}
