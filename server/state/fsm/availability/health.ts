/**
 * Derives the current health of a node and its service instances from the catalog, for the uptime history.
 * `docs/reference/uptime.md` describes these rules for users.
 */
import { isMaintenanceId, isReservedCheckId } from '../../../../proto/schema/built-in-checks.ts';
import { type CheckRow, isSite, type NodeRow } from '../../../../proto/schema/catalog.ts';
import { affectsDiscovery } from '../../../../proto/schema/check-labels.ts';
import { nodeMaintenance } from '../../../../proto/schema/constants.ts';
import { consulStatus } from '../../../../proto/schema/consul-status.ts';
import type { Catalog } from '../../catalog/catalog.ts';

/**
 * The possible health values of a node or instance. `failed` means that the host has failed or was shut down,
 * `down` that a check fails, and `absent` that the node or instance is not registered.
 */
export const healths = ['up', 'down', 'failed', 'maintenance', 'unknown', 'absent'] as const;
export type Health = (typeof healths)[number];

/**
 * The health of one part of a node: either the node itself (`id` and `service` are '') or one of its service
 * instances.
 */
export interface PartHealth {
  readonly id: string;
  readonly service: string;
  readonly health: Health;
}

/** A summary of the checks of a node or of one service instance that are not passing. */
interface Findings {
  isInMaintenance: boolean;
  isDown: boolean;
  isUnknown: boolean;
  checks: number;
  pending: number;
}

const noFindings: Readonly<Findings> = newFindings();

/**
 * Returns the health of the node, followed by that of each service instance in the order of ids. Must not be
 * called for a node that has left.
 */
export function healthOfParts(catalog: Catalog, node: NodeRow): PartHealth[] {
  const services = catalog.servicesOf(node.name);
  const ofNode = newFindings();
  ofNode.isInMaintenance = catalog.check(node.name, nodeMaintenance) !== undefined;
  const ofTarget = newFindings();
  const byService = new Map<string, Findings>();
  // Skip the checks of a host without services, since a host's checks affect only the availability of its
  // services. This code runs for every change, and a host can have thousands of checks.
  for (const check of node.external || services.length > 0 ? catalog.nodeHealth.notPassing(node.name) : []) {
    const { id, serviceId } = check;
    if (serviceId !== '' && !byService.has(serviceId)) byService.set(serviceId, newFindings());
    const findings = serviceId === '' ? ofNode : byService.get(serviceId)!;
    if (isReservedCheckId(id)) findings.isInMaintenance ||= isMaintenanceId(id);
    // A prediction comes from an answer, so the target is known to be up.
    else if (check.isPrediction) ofTarget.checks += 1;
    else if (affectsDiscovery(check)) {
      add(findings, check, node);
      if (node.external && serviceId === '') addToTarget(ofTarget, check);
    }
  }
  const healthOf = (id: string, own: Readonly<Findings>, shared: Readonly<Findings>): Health => {
    if (ofNode.isInMaintenance || own.isInMaintenance) return 'maintenance';
    // While the servers' own link is down, nobody knows whether a remote host works.
    if (node.state === 'failed') return node.failedWith === 'servers' ? 'unknown' : 'failed';
    if (own.isDown || shared.isDown) return 'down';
    if (own.isUnknown || shared.isUnknown) return 'unknown';
    // An external node without checks that affect discovery is unknown, because neither an agent nor a check
    // shows that it is up.
    const needsResult = own.checks > 0 || own === ofTarget;
    if (!needsResult || own.pending < own.checks) return 'up';
    return catalog.nodeHealth.hasPassing(node.name, id) ? 'up' : 'unknown';
  };
  const parts = [
    {
      id: '',
      service: '',
      health: healthOf('', node.external && !isSite(node) ? ofTarget : noFindings, noFindings),
    },
  ];
  for (const { id, name } of services)
    parts.push({ id, service: name, health: healthOf(id, byService.get(id) ?? noFindings, ofNode) });
  return parts;
}

function newFindings(): Findings {
  return { isInMaintenance: false, isDown: false, isUnknown: false, checks: 0, pending: 0 };
}

/**
 * Adds the status of a check to `findings`, the summary of its node or service instance. The check counts as
 * down if service discovery would treat it as critical. The exception is a check that is only waiting for a
 * result, which counts as unknown.
 */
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
  // Count the checks that are pending or stale. A target (a host or URL without an agent) is unknown only if
  // all its checks are in these states. Otherwise a single check that rarely runs would turn most of the
  // target's up time into unknown time, and make its availability look worse.
  else if (status !== 'warning') findings.pending += 1;
}
