/** The tables that the page shows: a snapshot of the catalog, which events keep up to date. */

import { isMaintenanceId } from '../../../proto/schema/built-in-checks.ts';
import { affectsDiscovery, labelsOf } from '../../../proto/schema/check-labels.ts';
import { nodeMaintenance, serfHealth, serviceMaintenancePrefix } from '../../../proto/schema/constants.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { ApiCheck, CatalogService } from '../../http/consul/row-schemas.ts';
import type { ApiSnapshot, SnapshotNode } from '../../http/events/event-routes-schemas.ts';
import { groupBy } from './group-by.ts';

export interface Check {
  readonly node: string;
  readonly id: string;
  readonly name: string;
  readonly notes: string;
  readonly type: string;
  /** '' for a check of the node. */
  readonly serviceId: string;
  readonly service: string;
  readonly tags: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
  readonly affectsDiscovery: boolean;
  status: string;
  output: string;
  /** Unix milliseconds of the last change of status. */
  sinceMs: number;
}

export interface Node {
  readonly name: string;
  readonly address: string;
  readonly meta: Readonly<Record<string, string>>;
  /** `alive`, `failed` or `left`. */
  state: string;
  sinceMs: number;
  /** By id, without Consul's `serfHealth`, which is the state of the node. */
  readonly checks: Map<string, Check>;
  readonly services: readonly Service[];
}

/** An instance of a service. */
export interface Service {
  readonly node: string;
  readonly id: string;
  readonly name: string;
  readonly tags: readonly string[];
  readonly address: string;
}

/** Events that change nothing in the tables. */
const otherEvents =
  /^(node\.(evidence|missing)|service\.changed|leader\.|server\.|security\.|journal\.|agent\.)/;

export class Catalog {
  readonly nodes = new Map<string, Node>();

  constructor({ Nodes, Services, Checks }: ApiSnapshot) {
    const services = groupBy(Services.map(toService), ({ node }) => node);
    for (const row of Nodes) this.nodes.set(row.Node, toNode(row, services.get(row.Node) ?? []));
    for (const row of Checks) {
      const node = this.nodes.get(row.Node);
      if (row.CheckID !== serfHealth) node?.checks.set(row.CheckID, toCheck(row));
      else if (node !== undefined) node.sinceMs = Date.parse(row.LastChange);
    }
  }

  /** Returns false if the event has too little data for the tables, so that they must be loaded again. */
  apply(event: HealthEvent): boolean {
    if (otherEvents.test(event.Kind)) return true;
    const node = this.nodes.get(event.Node);
    if (event.Kind === 'check.changed') {
      const check = node?.checks.get(event.Check);
      if (check === undefined) return false;
      check.status = event.To;
      check.output = event.Output;
      check.sinceMs = Date.parse(event.Time);
      return true;
    }
    if (node !== undefined && event.Kind === 'maintenance.started') {
      node.checks.set(event.Check, maintenanceCheck(event));
      return true;
    }
    if (event.Kind === 'check.removed' || event.Kind === 'maintenance.ended') {
      node?.checks.delete(event.Check);
      return true;
    }
    if (node !== undefined && (event.Kind === 'node.failed' || event.Kind === 'node.recovered')) {
      node.state = event.To;
      node.sinceMs = Date.parse(event.Time);
      return true;
    }
    return false;
  }
}

/** Why the failures of a service or its node are expected; undefined while it is not in maintenance. */
export function maintenanceReason(node: Node, serviceId: string): string | undefined {
  const check =
    node.checks.get(nodeMaintenance) ??
    (serviceId === '' ? undefined : node.checks.get(serviceMaintenancePrefix + serviceId));
  return check?.notes;
}

export function isMaintenance({ id }: { readonly id: string }): boolean {
  return isMaintenanceId(id);
}

/** The agent runs the check, so it can be run now and has a duration. */
export function hasRuns({ type }: Check): boolean {
  return !['ttl', 'alias', 'maintenance', ''].includes(type);
}

/** Without the checks that stand for maintenance. */
export function checksOf(node: Node): Check[] {
  return [...node.checks.values()].filter((check) => !isMaintenance(check));
}

function maintenanceCheck({ Node, Check: id, Service, Output, Time }: HealthEvent): Check {
  const texts = { name: 'Maintenance', notes: Output, output: '', type: 'maintenance', service: '' };
  const service = { serviceId: Service, tags: [], labels: {}, affectsDiscovery: true };
  return { node: Node, id, ...texts, ...service, status: 'maintenance', sinceMs: Date.parse(Time) };
}

function toNode(row: SnapshotNode, services: readonly Service[]): Node {
  const { Node: name, Address: address, Meta: meta, State: state } = row;
  return { name, address, meta: meta ?? {}, state, sinceMs: 0, checks: new Map(), services };
}

function toService(row: CatalogService): Service {
  const address = row.ServiceAddress || row.Address;
  return {
    node: row.Node,
    id: row.ServiceID,
    name: row.ServiceName,
    tags: row.ServiceTags,
    address:
      row.ServicePort === 0
        ? address
        : `${address.includes(':') ? `[${address}]` : address}:${row.ServicePort}`,
  };
}

function toCheck(row: ApiCheck): Check {
  return {
    node: row.Node,
    id: row.CheckID,
    name: row.Name || row.CheckID,
    notes: row.Notes,
    type: row.Type,
    serviceId: row.ServiceID,
    service: row.ServiceName,
    tags: row.ServiceTags,
    labels: labelsOf({ definition: row.Definition }),
    affectsDiscovery: affectsDiscovery({ id: row.CheckID, definition: row.Definition }),
    status: row.RollcallStatus,
    output: row.Output,
    sinceMs: Date.parse(row.LastChange),
  };
}
