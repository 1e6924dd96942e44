/**
 * Rows in the JSON form of Consul. The differences between null, `{}` and `[]` are intended: clients in typed languages depend on them.
 *
 * Consul has three check statuses. For its clients, a `stale` check and maintenance are `critical`, and a `pending` check has the status
 * that the configuration says (`pending_status`). The additional key `RollcallStatus` has the real status.
 */
import type { CheckRow, NodeRow, OwnService, ServiceRow } from '../../../proto/schema/catalog.ts';
import { consulServiceName } from '../../../proto/schema/constants.ts';
import { consulStatus, type PendingStatus } from '../../../proto/schema/consul-status.ts';
import { formatDuration } from '../../../proto/text/duration.ts';
import { isoTime } from '../../../proto/text/iso-time.ts';
import { consulVersion } from '../../../proto/version.ts';
import type { Member } from '../../gossip/membership.ts';
import type { CheckRun, LocalCheck } from '../../local/types.ts';
import type { ApiCheckRun } from './agent-checks-schemas.ts';
import type {
  ApiCheck,
  ApiInstance,
  ApiLocalCheck,
  ApiLocalService,
  ApiMember,
  ApiNode,
  CatalogService,
} from './row-schemas.ts';

function rollcallStatus({ type, status }: { readonly type: string; readonly status: string }): string {
  return type === 'maintenance' ? 'maintenance' : status;
}

export function shapeNode(row: NodeRow): ApiNode {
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

export function shapeCheck(row: CheckRow, pending: PendingStatus): ApiCheck {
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

/** The agent's own checks have an interval and a timeout, but no indexes. */
export function shapeLocalCheck(check: LocalCheck, node: string, pending: PendingStatus): ApiLocalCheck {
  return {
    Node: node,
    CheckID: check.id,
    Name: check.name,
    Status: consulStatus(check, pending),
    Notes: check.notes,
    Output: check.output,
    ServiceID: check.serviceId,
    ServiceName: check.serviceName,
    ServiceTags: check.serviceTags,
    Type: check.type,
    Interval: check.intervalMs === 0 ? '' : formatDuration(check.intervalMs),
    Timeout: check.timeoutMs === 0 ? '' : formatDuration(check.timeoutMs),
    ExposedPort: 0,
    Definition: check.definition,
    CreateIndex: 0,
    ModifyIndex: 0,
    RollcallStatus: rollcallStatus(check),
    LastChange: isoTime(check.changedAtMs || null),
    LastResult: isoTime(check.resultAtMs || null),
    Restored: check.restored,
  };
}

/** One run of a check, and the status of the check before and after it. Consul has no such response. */
export function shapeRun(
  id: string,
  { result, durationMs, from, to }: CheckRun,
  pending: PendingStatus,
): ApiCheckRun {
  return {
    CheckID: id,
    Result: result.status,
    Output: result.output,
    DurationMs: Math.round(durationMs),
    Metrics: (result.metrics ?? []).map(({ name, value, unit }) => ({
      Name: name,
      Value: value,
      Unit: unit,
    })),
    Details: result.details ?? {},
    From: from,
    Status: consulStatus({ status: to }, pending),
    RollcallStatus: to,
  };
}

/** For `/v1/agent/…`: `Meta` is never null, and there are no indexes. */
export function shapeLocalService(service: OwnService, datacenter: string): ApiLocalService {
  return {
    ...(service.kind === '' ? {} : { Kind: service.kind }),
    ID: service.id,
    Service: service.name,
    Tags: service.tags,
    Meta: service.meta,
    Port: service.port,
    Address: service.address,
    ...withTaggedAddresses('TaggedAddresses', service),
    Weights: shapeWeights(service),
    EnableTagOverride: service.enableTagOverride,
    Datacenter: datacenter,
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

function metaOf({ id, meta }: ServiceRow): Readonly<Record<string, string>> {
  return id === consulServiceName ? { ...serverMeta, ...meta } : meta;
}

/** For `/v1/catalog/node` and `/v1/health/service`: an empty `Meta` is null. */
export function shapeInstance(service: ServiceRow): ApiInstance {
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

/** For `/v1/catalog/service`: one object with the fields of the node and of the service. */
export function shapeCatalogService(service: ServiceRow, node: NodeRow): CatalogService {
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

/** Serf's numbers. Serf has no state for suspects: they count as alive. */
const memberStatus = { alive: 1, suspect: 1, leaving: 2, left: 3, failed: 4 } as const;

export function shapeMember(member: Member): ApiMember {
  const [
    protocolMin = 1,
    protocolMax = 5,
    protocolCur = 2,
    delegateMin = 2,
    delegateMax = 5,
    delegateCur = 4,
  ] = member.vsn;
  return {
    Name: member.name,
    Addr: member.address.host,
    Port: member.address.port,
    Tags: consulTags(member),
    Status: memberStatus[member.state],
    ProtocolMin: protocolMin,
    ProtocolMax: protocolMax,
    ProtocolCur: protocolCur,
    DelegateMin: delegateMin,
    DelegateMax: delegateMax,
    DelegateCur: delegateCur,
  };
}

/**
 * The tags of a server as Consul's servers have them, in addition to its own. Gossip does not have them: a Consul leader would treat the
 * server as one of its own.
 */
function consulTags({ tags }: Member): Readonly<Record<string, string>> {
  const { rc_port: port, rc_expect: expect = '0' } = tags;
  if (port === undefined) return tags;
  const server = { role: 'consul', port, raft_vsn: '3', ft_fs: '1' };
  return { ...tags, ...server, ...(expect === '0' ? {} : { expect }) };
}

function shapeWeights({ weights }: OwnService) {
  return { Passing: weights.passing, Warning: weights.warning };
}

function withTaggedAddresses(key: string, { taggedAddresses }: OwnService) {
  const entries = Object.entries(taggedAddresses);
  if (entries.length === 0) return {};
  const shaped = entries.map(([tag, { address, port }]) => [tag, { Address: address, Port: port }]);
  return { [key]: Object.fromEntries(shaped) };
}
