/** Builds the description of this agent's node that the servers write into the catalog. */

import { rightsIn } from '../../../proto/schema/applied-rights.ts';
import { missingAfterDefaultMs } from '../../../proto/schema/constants.ts';
import type { HostLimit } from '../../../proto/schema/host-limits.ts';
import type { AgentIdentity } from '../../../proto/schema/journal.ts';
import { commandLevels, programVersion } from '../../../proto/version.ts';
import type { AgentConfig } from '../../config/agent-config.ts';

export function agentIdentity(
  {
    nodeName,
    advertise: { host, port },
    enrollment,
    remote,
    datacenter,
    nodeMeta,
    missingAfterMs,
    pendingStatus,
    appliedChecks,
  }: AgentConfig,
  nodeId: string,
  limits: readonly HostLimit[] = [],
): AgentIdentity {
  const family = host.includes(':') ? 'ipv6' : 'ipv4';
  const settings = {
    level: commandLevels.supported,
    ...(missingAfterMs !== missingAfterDefaultMs && { missingAfterMs }),
    ...(enrollment !== null && remote === null && port > 0 && { gossipPort: port }),
    ...(remote !== null && {
      remote: { failedAfterMs: remote.failedAfterMs, sleeps: remote.sleeps, version: programVersion },
    }),
    ...(pendingStatus !== 'critical' && { pendingStatus }),
    ...((!appliedChecks.enabled || appliedChecks.allow.length > 0) && {
      appliedChecks: { ...appliedChecks, allow: rightsIn(appliedChecks.allow) },
    }),
    ...(limits.length > 0 && { limits }),
  };
  return {
    node: nodeName,
    nodeId,
    // Nobody can reach a remote host. The servers demand an IP address here, and then keep none for a remote
    // host.
    address: remote === null ? host : '0.0.0.0',
    datacenter,
    taggedAddresses:
      remote === null ? { lan: host, [`lan_${family}`]: host, wan: host, [`wan_${family}`]: host } : {},
    meta: { 'consul-network-segment': '', ...nodeMeta },
    settings,
  };
}
