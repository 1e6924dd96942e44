/**
 * Converts gossip members, and the agent's own checks and services, to Consul's JSON. Catalog rows are
 * converted in `proto/schema/consul-shapes.ts`.
 */

import type { OwnService } from '../../../../proto/schema/catalog.ts';
import { rollcallStatus, shapeWeights, withTaggedAddresses } from '../../../../proto/schema/consul-shapes.ts';
import { consulStatus, type PendingStatus } from '../../../../proto/schema/consul-status.ts';
import { formatDuration } from '../../../../proto/time/duration.ts';
import { isoTime } from '../../../../proto/time/iso-time.ts';
import type { Member } from '../../../gossip/core/membership.ts';
import type { CheckRun, LocalCheck } from '../../../local/types.ts';
import type { ApiCheckRun } from './agent-checks-schemas.ts';
import type { ApiLocalCheck, ApiLocalService, ApiMember } from './row-schemas.ts';

/**
 * Converts one of the agent's own checks to JSON. Unlike a catalog check, it has an interval and a timeout,
 * and its indexes are 0.
 */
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
    LastChange: isoTime(check.changedAtWallMs || null),
    LastResult: isoTime(check.resultAtWallMs || null),
    Restored: check.restored,
  };
}

/**
 * Converts one run of a check to JSON: its result, and the check's status before and after the run. Consul
 * has no such response.
 */
export function shapeRun(
  id: string,
  { result, durationMs, values, from, to }: CheckRun,
  pending: PendingStatus,
): ApiCheckRun {
  return {
    CheckID: id,
    Result: result.status,
    Output: result.output,
    DurationMs: Math.round(durationMs),
    Metrics: values.map(({ name, value, unit }) => ({
      Name: name,
      Value: value,
      Unit: unit,
    })),
    Details: result.details ?? {},
    ...(result.items && {
      Items: result.items.map(({ name, status, output }) => ({ Name: name, Result: status, Output: output })),
    }),
    From: from,
    Status: consulStatus({ status: to }, pending),
    RollcallStatus: to,
  };
}

/**
 * Converts one of the agent's own services to JSON. Unlike in the catalog, `Meta` is never null, and there
 * are no indexes.
 */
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

/**
 * Serf's status number for each member state. Serf has no status for suspect members, so they count as alive.
 */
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
 * Returns a member's tags for the API. For a server, it adds the tags that Consul servers have. These tags
 * are not gossiped, because a real Consul leader would then treat the server as a Consul server.
 */
function consulTags({ tags }: Member): Readonly<Record<string, string>> {
  const { rc_port: port, rc_expect: expect = '0' } = tags;
  if (port === undefined) return tags;
  const server = { role: 'consul', port, raft_vsn: '3', ft_fs: '1' };
  return { ...tags, ...server, ...(expect === '0' ? {} : { expect }) };
}
