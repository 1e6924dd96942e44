/**
 * Converts catalog rows to Consul's JSON format. Agents send this format to API clients, and servers apply
 * filters to it.
 * The differences between null, `{}` and `[]` are intentional, because API clients in typed languages depend
 * on them. Consul has only three check statuses. Its clients therefore see a `stale` check and maintenance as
 * `critical`, and a `pending` check with the status configured in `pending_status`. The additional key
 * `RollcallStatus` holds the real status.
 */

import { hideInCheck } from '../secrets/shown.ts';
import { consulVersion } from '../version.ts';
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

/**
 * `/v1/catalog/register` can store the request of a check for a program such as consul-esm. Only such a program,
 * which `mayWrite` the node, sees its secrets.
 */
export function shapeCheck(row: CheckRow, pending: PendingStatus, mayWrite = () => false) {
  const { HTTP, Header, Body, ScriptArgs } = row.definition;
  const isHidden = (HTTP || Header || Body || ScriptArgs) && !mayWrite();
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
    Definition: isHidden ? hideInCheck(row.definition) : row.definition,
    CreateIndex: row.createIndex,
    ModifyIndex: row.modifyIndex,
    RollcallStatus: rollcallStatus(row),
    LastChange: row.lastChange,
  };
}

/** The metadata that Consul's servers report for the `consul` service, which represents a server. */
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

/**
 * Converts a service row to the format of `/v1/catalog/node` and `/v1/health/service`, in which an empty
 * `Meta` is null.
 */
export function shapeInstance(service: ServiceRow) {
  const meta = metaOf(service);
  return {
    ...(service.kind === '' ? {} : { Kind: service.kind }),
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
  };
}

/**
 * Builds an entry of `/v1/catalog/service`: one flat object with the fields of the node and of the service.
 */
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
  /** The checks of the node, followed by the checks of the instance, in the same order as in Consul. */
  readonly checks: readonly CheckRow[];
}

/**
 * Yields each service instance together with its node and checks. An instance whose node is not among the
 * rows is skipped. All rows must be sorted by node.
 */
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

/**
 * Groups the checks of `node` by service ID. These checks must be consecutive in `checks`, starting at index
 * `from`.
 */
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

/** Builds an entry of `/v1/health/service`. */
export function shapeServiceHealth<Check>(
  { node, service, checks }: InstanceRows,
  serialize: (row: CheckRow) => Check,
) {
  return {
    Node: shapeNode(node),
    Service: shapeInstance(service),
    // Show checks that must not affect discovery as passing, because many API clients compute the health of
    // an instance from this list. `RollcallStatus` keeps the real status.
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
