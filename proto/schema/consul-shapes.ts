/**
 * Rows in the JSON form of Consul, which agents send and to which servers apply filters.
 * The differences between null, `{}` and `[]` are intended: clients in typed languages depend on them.
 *
 * Consul has three check statuses. For its clients, a `stale` check and maintenance are `critical`, and a `pending` check has the status
 * that the configuration says (`pending_status`). The additional key `RollcallStatus` has the real status.
 */

import { consulVersion } from '../version.ts';
import { withKeys } from '../with-keys.ts';
import type { CheckRow, NodeRow, OwnService, ServiceRow } from './catalog.ts';
import { affectsDiscovery } from './check-labels.ts';
import { consulServiceName } from './constants.ts';
import { consulStatus, type PendingStatus } from './consul-status.ts';
import type { CatalogRows } from './rpc/catalog.ts';

export function rollcallStatus({ type, status }: { readonly type: string; readonly status: string }): string {
  return type === 'maintenance' ? 'maintenance' : status;
}

export function shapeNode(row: NodeRow) {
  return {
    ID: row.id,
    Node: row.name,
    Address: row.address,
    Datacenter: row.datacenter,
    TaggedAddresses: row.taggedAddresses,
    Meta: row.meta,
    CreateIndex: row.createIndex,
    ModifyIndex: row.modifyIndex,
  };
}

export function shapeCheck(row: CheckRow, pending: PendingStatus) {
  return {
    Node: row.node,
    CheckID: row.id,
    Name: row.name,
    Status: consulStatus(row, pending),
    Notes: row.notes,
    Output: row.output,
    ServiceID: row.serviceId,
    ServiceName: row.serviceName,
    ServiceTags: row.serviceTags,
    Type: row.type,
    Definition: row.definition,
    CreateIndex: row.createIndex,
    ModifyIndex: row.modifyIndex,
    RollcallStatus: rollcallStatus(row),
    LastChange: row.lastChange,
  };
}

/** The metadata of the service `consul`, which represents a server, as Consul's servers have it. */
const serverMeta = {
  non_voter: 'false',
  raft_version: '3',
  serf_protocol_current: '2',
  serf_protocol_max: '5',
  serf_protocol_min: '1',
  version: consulVersion,
};

export function metaOf({ id, meta }: ServiceRow): Readonly<Record<string, string>> {
  return id === consulServiceName ? { ...serverMeta, ...meta } : meta;
}

/** For `/v1/catalog/node` and `/v1/health/service`: an empty `Meta` is null. */
export function shapeInstance(service: ServiceRow) {
  const meta = metaOf(service);
  return withKeys(service.kind === '' ? {} : { Kind: service.kind }, {
    ID: service.id,
    Service: service.name,
    Tags: service.tags,
    Address: service.address,
    ...withTaggedAddresses('TaggedAddresses', service),
    Meta: Object.keys(meta).length === 0 ? null : meta,
    Port: service.port,
    Weights: shapeWeights(service),
    EnableTagOverride: service.enableTagOverride,
    Proxy: { MeshGateway: {}, Expose: {} },
    Connect: {},
    CreateIndex: service.createIndex,
    ModifyIndex: service.modifyIndex,
  });
}

/** For `/v1/catalog/service`: one object with the fields of the node and of the service. */
export function shapeCatalogService(service: ServiceRow, node: NodeRow) {
  return {
    ID: node.id,
    Node: node.name,
    Address: node.address,
    Datacenter: node.datacenter,
    TaggedAddresses: node.taggedAddresses,
    NodeMeta: node.meta,
    ServiceKind: service.kind,
    ServiceID: service.id,
    ServiceName: service.name,
    ServiceTags: service.tags,
    ServiceAddress: service.address,
    ...withTaggedAddresses('ServiceTaggedAddresses', service),
    ServiceWeights: shapeWeights(service),
    ServiceMeta: metaOf(service),
    ServicePort: service.port,
    ServiceEnableTagOverride: service.enableTagOverride,
    ServiceProxy: { MeshGateway: {}, Expose: {} },
    ServiceConnect: {},
    CreateIndex: service.createIndex,
    ModifyIndex: service.modifyIndex,
  };
}

export interface InstanceRows {
  readonly node: NodeRow;
  readonly service: ServiceRow;
  /** As in Consul, the checks of the node come before those of the instance. */
  readonly checks: readonly CheckRow[];
}

/** Each service with its node and checks. A service whose node is not in the rows is left out. Rows must be sorted by node. */
export function* joinInstances({ nodes, services, checks }: CatalogRows): Generator<InstanceRows> {
  let nodeAt = 0;
  let checkAt = 0;
  let node: NodeRow | undefined;
  let checksByService = new Map<string, CheckRow[]>();
  for (const service of services) {
    if (service.node !== node?.name) {
      while (nodeAt < nodes.length && nodes[nodeAt]!.name < service.node) nodeAt++;
      if (nodes[nodeAt]?.name !== service.node) continue;
      node = nodes[nodeAt]!;
      while (checkAt < checks.length && checks[checkAt]!.node < node.name) checkAt++;
      checksByService = groupByService(checks, checkAt, node.name);
    }
    const own = checksByService.get(service.id) ?? [];
    yield { node, service, checks: checksByService.get('')?.concat(own) ?? own };
  }
}

/** The checks of a node, which begin at `from`, by service id. */
function groupByService(checks: readonly CheckRow[], from: number, node: string): Map<string, CheckRow[]> {
  const groups = new Map<string, CheckRow[]>();
  for (let at = from; checks[at]?.node === node; at++) {
    const check = checks[at]!;
    const others = groups.get(check.serviceId);
    if (others === undefined) groups.set(check.serviceId, [check]);
    else others.push(check);
  }
  return groups;
}

/** For `/v1/health/service`. */
export function shapeServiceHealth<Check>(
  { node, service, checks }: InstanceRows,
  serialize: (row: CheckRow) => Check,
) {
  return {
    Node: shapeNode(node),
    Service: shapeInstance(service),
    // Many clients compute the health of an instance from these. `RollcallStatus` keeps the real status.
    Checks: checks.map((row) =>
      affectsDiscovery(row) ? serialize(row) : { ...serialize(row), Status: 'passing' },
    ),
  };
}

export function shapeWeights({ weights }: OwnService) {
  return { Passing: weights.passing, Warning: weights.warning };
}

export function withTaggedAddresses(key: string, { taggedAddresses }: OwnService) {
  const entries = Object.entries(taggedAddresses);
  if (entries.length === 0) return {};
  const shaped = entries.map(([tag, { address, port }]) => [tag, { Address: address, Port: port }]);
  return { [key]: Object.fromEntries(shaped) };
}
