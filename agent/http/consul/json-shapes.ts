/** The agent's own checks and services, and members, in the JSON form of Consul. `proto/schema/consul-shapes.ts` has the rows of the catalog. */

import type { OwnService } from '../../../proto/schema/catalog.ts';
import { rollcallStatus, shapeWeights, withTaggedAddresses } from '../../../proto/schema/consul-shapes.ts';
import { consulStatus, type PendingStatus } from '../../../proto/schema/consul-status.ts';
import { formatDuration } from '../../../proto/text/duration.ts';
import { isoTime } from '../../../proto/text/iso-time.ts';
import { withKeys } from '../../../proto/with-keys.ts';
import type { Member } from '../../gossip/membership.ts';
import type { CheckRun, LocalCheck } from '../../local/types.ts';
import type { ApiCheckRun } from './agent-checks-schemas.ts';
import type { ApiLocalCheck, ApiLocalService, ApiMember } from './row-schemas.ts';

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
    LastChange: isoTime(check.changedAtWallMs || null),
    LastResult: isoTime(check.resultAtWallMs || null),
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
  return withKeys(service.kind === '' ? {} : { Kind: service.kind }, {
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
  });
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
