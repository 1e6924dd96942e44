import type { AgentConfig } from '../../config/agent-config.ts';
import type { Membership } from '../../gossip/core/membership.ts';
import type { EmbeddedServer } from '../../link/servers/embedded-server.ts';
import { knownServers } from '../../link/servers/known-servers.ts';

/**
 * Whether this agent has found its cluster. That is the case if gossip knows another server that is alive, or
 * if this agent is the cluster's only server and is the leader.
 */
export function knowsServer(
  { nodeName, datacenter }: AgentConfig,
  { gossip, server }: { readonly gossip: Membership; readonly server: EmbeddedServer | null },
): boolean {
  if (knownServers(gossip, datacenter).some(({ name }) => name !== nodeName)) return true;
  // Raft can elect a leader while gossip has not joined anybody yet. So having a leader counts as having
  // joined only in a cluster of one server.
  return server?.hasLeader() === true && server.raftStatus().num_peers === 0;
}
