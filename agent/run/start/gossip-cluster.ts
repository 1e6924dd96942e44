/**
 * The `Cluster` of a server or a client agent, which learns the servers, the size of the cluster and its own
 * pauses from gossip.
 */

import { isExpected } from '../../../proto/errors.ts';
import { formatAddress } from '../../../proto/parse/address.ts';
import { connectRpc, makeRpcHost } from '../../../proto/rpc/client.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import { compareIntervalMs, scaleFactor } from '../../../proto/rpc/sync-interval.ts';
import { startTask } from '../../../proto/runtime/tasks/tasks.ts';
import type { HttpGossip } from '../../api/http/context.ts';
import { KeyRotation, type SavedRotation } from '../../gossip/runtime/key-rotation.ts';
import { moveToCluster } from '../../gossip/runtime/retry-join.ts';
import { ClusterDirectory } from '../../link/servers/cluster-directory.ts';
import { GossipServers } from '../../link/servers/gossip-servers.ts';
import { knownServers, otherDatacenterReason } from '../../link/servers/known-servers.ts';
import { ObservationReporter } from '../../link/servers/observation-reporter.ts';
import { SeenLeaves } from '../../link/servers/seen-leaves.ts';
import type { ServerLink } from '../../link/servers/server-link.ts';
import { withToken } from '../../link/servers/with-token.ts';
import { diagnoseAgent } from '../doctor/diagnose-agent.ts';
import { adoptCluster, type Cluster } from './cluster.ts';
import type { AgentContext } from './context.ts';
import { askServers, startRejoin } from './enrolled-host.ts';
import { type GossipParts, startGossipParts, startRetryJoin } from './gossip-parts.ts';
import type { LocalParts } from './local.ts';

/** If a port or the node id is in use, rejects before gossip has announced the agent. */
export async function startGossipCluster(context: AgentContext, local: LocalParts): Promise<Cluster> {
  const { config, current, identity } = context;
  const parts = await startGossipParts(context, local);
  const { gossip, server, nodeId, retryJoin, runHistory } = parts;
  const link = server === null ? connectToServers(context, local, parts) : null;
  const rpc = server?.rpc ?? link!;
  const clusterSize = followCluster(context, parts, rpc);
  const reporter = reportOtherNodes(context, parts, rpc);
  runHistory.startReports(rpc, () => server?.leadsAlone() ?? link!.hasLeader);
  return {
    rpc,
    link,
    server,
    gossip: httpGossip(context, local, parts, rpc),
    nodeId: nodeId.check,
    compareIntervalMs: () => compareIntervalMs * scaleFactor(clusterSize()),
    monitorNodeId: (onCopy) => nodeId.monitor(gossip, link, onCopy),
    startJoining: () => {
      startRetryJoin(context, parts);
      startRejoin(context, parts, link);
    },
    configure: (next) => retryJoin.configure(next),
    leave: async (forGood) => {
      retryJoin.stop();
      void runHistory.end('left');
      reporter.reportLeave(gossip.self());
      if (config.enrollment !== null)
        link
          ?.call('liveness.confirmLeave', { node: identity.node, nodeId: identity.nodeId })
          .catch((error: unknown) => {
            if (!isExpected(error)) throw error;
          });
      await gossip.leave({ forGood });
    },
    diagnose: (agent) =>
      diagnoseAgent(current.config, {
        ...agent,
        gossip,
        askToRejoin: context.certificate === undefined ? null : () => askServers(context, parts),
      }),
  };
}

/**
 * Connects a client agent to its servers. The agent joins the cluster of the first server that accepts the
 * connection.
 */
function connectToServers(
  { config, host: { clock, random, network }, folder, logger, running, onBug }: AgentContext,
  { agentTokens }: LocalParts,
  { gossip, nodeId, savedServers, handlers, keys }: GossipParts,
): ServerLink {
  const { nodeName: node, datacenter } = config;
  const isEnrolled = config.enrollment !== null;
  const { calls } = handlers;
  const host = makeRpcHost({
    clock,
    random,
    network,
    identity: () => ({
      kind: 'agent',
      nodeId: folder.meta.nodeId,
      node,
      clusterId: folder.meta.clusterId ?? '',
    }),
    keys,
    ownToken: () => agentTokens?.current().agent,
    handlers: {
      calls: {
        ...calls,
        'agent.move': async ({ to }, peer) => {
          await servers.move(peer, to);
          return {};
        },
        'agent.ping': (params, peer) => {
          servers.standby.keep();
          return calls!['agent.ping']!(params, peer);
        },
      },
    },
    defer: process.nextTick,
    onBug,
  });
  let warnsAgainMs = 0;
  const servers: GossipServers = new GossipServers({
    clock,
    random,
    isEnrolled,
    servers: () => {
      const confirmed = isEnrolled ? savedServers.reachable(gossip) : [];
      return confirmed.length > 0 ? confirmed : knownServers(gossip, datacenter);
    },
    memberCount: () => gossip.members().length,
    noServersReason: () => otherDatacenterReason(gossip, datacenter),
    savedServers: () => savedServers.current(),
    connect: (address, signal) =>
      connectRpc(address, host, { signal }).catch((error: unknown) => {
        if (isExpected(error, 'FOREIGN_CLUSTER') && clock.nowMs() >= warnsAgainMs) {
          warnsAgainMs = clock.nowMs() + 60_000;
          logger.warn(
            `cannot use the server at ${formatAddress(address)}: ${error.message}. ${moveToCluster}`,
          );
        }
        throw error;
      }),
    prepare: async (connection) => {
      // Make sure that no other agent has this node id before sending any change to the servers. An agent
      // with a copied data directory would otherwise overwrite the services of the original.
      if (!(await nodeId.check.ask(connection))) nodeId.check.askSoon();
      await adoptCluster(folder, connection.peer.clusterId);
    },
  });
  const { link } = servers;
  gossip.onChange(() => servers.serversChanged());
  link.onConnected(() => {
    logger.info(`connected to server ${link.status().used?.name ?? ''}`);
  });
  link.connectNow();
  running.onStop(() => servers.stop());
  gossip.onMessage(({ kind }) => {
    if (kind === 'no-replies') servers.standby.keep();
  });
  return link;
}

/**
 * Returns a function that gives the size of the cluster. An enrolled agent starts to ask its server for the
 * size and the servers.
 */
function followCluster(
  { config: { enrollment, datacenter }, host: { clock }, running }: AgentContext,
  { gossip, savedServers }: GossipParts,
  rpc: Rpc,
): () => number {
  if (enrollment === null) return () => gossip.members().length;
  const directory = new ClusterDirectory({ clock, rpc, gossip, savedServers, datacenter });
  const stop = startTask((signal) => directory.run(signal));
  running.onStop(() => void stop());
  return () => directory.clusterSize();
}

/** Reports to the servers the failures of other nodes that this agent learns from gossip. */
function reportOtherNodes(
  { host: { clock, disk }, folder, identity, running }: AgentContext,
  { gossip, server }: GossipParts,
  rpc: Rpc,
): ObservationReporter {
  const reporter = new ObservationReporter({
    clock,
    rpc,
    node: identity.node,
    isServer: server !== null,
    leaves: server === null ? null : new SeenLeaves(disk, folder.part('local')),
  });
  gossip.onChange((change) => reporter.receive(change));
  gossip.onMessage((message) => {
    const member = message.kind === 'unreachable' ? gossip.member(message.name) : undefined;
    if (member !== undefined) reporter.receiveUnreachable(member);
  });
  running.onStop(() => reporter.stop());
  return reporter;
}

function httpGossip(
  { config: { enrollment }, host: { clock, random }, running }: AgentContext,
  { local }: LocalParts,
  { gossip, gossipEvents, messages }: GossipParts,
  rpc: Rpc,
): HttpGossip {
  const keys: HttpGossip['keys'] = (operation, key, token) =>
    enrollment === null
      ? gossip.keys(operation, key)
      : withToken(rpc, token).call('keyring.run', { operation, key }, { timeoutMs: 30_000 });
  const keyRotation = new KeyRotation({
    clock,
    random,
    saved: local.store.value<SavedRotation | null>('key-rotation'),
    keys,
    members: () => gossip.members(),
    isEnrolled: enrollment !== null,
    allowsGossipMembers: enrollment?.allowGossipMembers === true,
  });
  running.onStop(() => keyRotation.halt());
  return {
    membership: gossip,
    userEvents: gossipEvents.userEvents,
    localEvents: gossipEvents.localEvents,
    checkEventCounts: () => gossipEvents.checkEvents.counts(),
    keys,
    keyRotation,
    observedAddresses: () => messages.observedAddresses(),
  };
}
