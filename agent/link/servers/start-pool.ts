/**
 * Connects a client agent to its servers. The agent joins the cluster of the first server that accepts the
 * connection.
 */

import { connectRpc, type Handlers, makeRpcHost, type StreamNetwork } from '../../../proto/rpc/client.ts';
import type { Clock, Random } from '../../../proto/runtime/host.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import type { DataFolder } from '../../../proto/runtime/store/data-dir.ts';
import type { Membership } from '../../gossip/core/membership.ts';
import { assignedServer } from './assigned-server.ts';
import { knownServers, otherDatacenterReason, type SavedServers } from './known-servers.ts';
import type { NodeIdCheck } from './node-id-check.ts';
import { ServerPool } from './server-pool.ts';

export interface StartPoolPorts {
  readonly node: string;
  readonly datacenter: string;
  readonly folder: DataFolder;
  /** Last known servers. */
  readonly savedServers: SavedServers;
  readonly isEnrolled: boolean;
  readonly nodeId: Pick<NodeIdCheck, 'ask' | 'askSoon'>;
  readonly membership: Membership;
  readonly network: StreamNetwork;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** RPC methods that a server calls on this agent. */
  readonly handlers: Handlers;
  keys(): readonly Uint8Array[];
  /** Secret of the agent's token; undefined while access control is off. */
  token(): string | undefined;
  onBug(error: unknown, method: string): void;
}

export function startPool(ports: StartPoolPorts): ServerPool {
  const { folder, membership, network, clock, random, logger } = ports;
  const { calls } = ports.handlers;
  const host = makeRpcHost({
    clock,
    random,
    network,
    identity: () => ({
      kind: 'agent',
      nodeId: folder.meta.nodeId,
      node: ports.node,
      clusterId: folder.meta.clusterId ?? '',
    }),
    keys: () => ports.keys(),
    ownToken: () => ports.token(),
    handlers: {
      calls: {
        ...calls,
        'agent.ping': (params, peer) => {
          pool.connectToAll();
          return calls!['agent.ping']!(params, peer);
        },
      },
    },
    defer: process.nextTick,
    onBug: (error, method) => ports.onBug(error, method),
  });
  const pool: ServerPool = new ServerPool({
    clock,
    random,
    isEnrolled: ports.isEnrolled,
    servers: () => {
      const confirmed = ports.isEnrolled ? ports.savedServers.reachable(membership) : [];
      return confirmed.length > 0 ? confirmed : knownServers(membership, ports.datacenter);
    },
    assignedServer: () => assignedServer(membership, ports.datacenter, ports.node),
    memberCount: () => membership.members().length,
    noServersReason: () => otherDatacenterReason(membership, ports.datacenter),
    savedServers: () => ports.savedServers.current(),
    connect: async (address, signal) => {
      const connection = await connectRpc(address, host, { signal });
      // Make sure that no other agent has this node id before sending any change to the servers. An agent with a copied
      // data directory would otherwise overwrite the services of the original.
      if (!(await ports.nodeId.ask(connection))) ports.nodeId.askSoon();
      await adoptCluster(folder, connection.peer.clusterId);
      return connection;
    },
  });
  membership.onChange(() => pool.serversChanged());
  pool.onConnected(() => {
    logger.info(`connected to server ${pool.status().used?.name ?? ''}`);
  });
  pool.start();
  return pool;
}

/** Saves the cluster id of a server that has accepted this agent. */
export async function adoptCluster(folder: DataFolder, clusterId: string): Promise<void> {
  // Adopting a different cluster id is safe, because the handshake only accepts another cluster if it was recovered
  // from the old cluster.
  if (clusterId !== '' && folder.meta.clusterId !== clusterId) await folder.update({ clusterId });
}
