/** Connects this agent to the servers, and starts sending them its checks, its own absences and the failures of other nodes. */

import { isExpected } from '../../proto/errors.ts';
import type { Rpc } from '../../proto/rpc.ts';
import { startTask } from '../../proto/tasks.ts';
import { AccessControl } from '../acl/access-control.ts';
import type { GossipMembership } from '../gossip-runtime/gossip-client.ts';
import { ClusterDirectory } from '../server-client/cluster-directory.ts';
import type { EmbeddedServer } from '../server-client/embedded-server.ts';
import { ObservationReporter } from '../server-client/observation-reporter.ts';
import { SeenLeaves } from '../server-client/seen-leaves.ts';
import type { ServerPool } from '../server-client/server-pool.ts';
import { startPool } from '../server-client/start-pool.ts';
import { AntiEntropy } from '../sync/anti-entropy.ts';
import type { ClusterParts } from './cluster.ts';
import type { AgentContext } from './context.ts';
import type { LocalParts } from './local.ts';

export interface ServerConnection {
  readonly rpc: Rpc;
  /** The connections to the servers. Null on a server, whose agent calls its own server without a socket. */
  readonly pool: ServerPool | null;
  /** Resolves ACL tokens to their rights. Null if ACLs are off. */
  readonly acl: AccessControl | null;
  readonly sync: AntiEntropy;
  /** Tells the leader that this agent is leaving, and saves that fact on disk for the agent's next start. */
  readonly reportLeave: () => void;
}

export function connectToServers(context: AgentContext, parts: LocalParts & ClusterParts): ServerConnection {
  const { config, host, folder, identity, logger, running, onBug } = context;
  const { local, agentTokens, gossip, server, nodeId, savedServers, handlers, keys } = parts;
  const { nodeName, datacenter } = config;
  const { clock, random, network } = host;
  const pool =
    server !== null
      ? null
      : startPool({
          node: nodeName,
          datacenter,
          folder,
          network,
          clock,
          random,
          logger,
          keys,
          onBug,
          savedServers,
          isEnrolled: config.enrollment !== null,
          nodeId: nodeId.check,
          membership: gossip,
          handlers,
          token: () => agentTokens?.current().agent,
        });
  if (pool !== null) running.onStop(() => pool.stop());
  gossip.onMessage(({ kind }) => {
    if (kind === 'no-replies') pool?.connectToAll();
  });
  pool?.onConnected(() => parts.fleet.onConnected());
  const rpc = server?.rpc ?? pool!;
  const clusterSize = followCluster(context, parts, rpc);
  const reporter = reportOtherNodes(context, gossip, rpc, server);
  parts.runHistory.startReports(rpc);
  const reportLeave = () => {
    void parts.runHistory.end('left');
    reporter.reportLeave(gossip.self());
    if (config.enrollment === null) return;
    pool
      ?.call('liveness.confirmLeave', { node: nodeName, nodeId: identity.nodeId })
      .catch((error: unknown) => {
        if (!isExpected(error)) throw error;
      });
  };
  const sync = new AntiEntropy({
    clock,
    random,
    rpc,
    logger,
    identity,
    journal: local.journal,
    state: local.state,
    setAside: (refused) => local.setAside(refused),
    onCatalogStatus: (check) => local.services.takeCatalogStatus(check),
    clusterSize,
    onConnected: (listener) => pool?.onConnected(listener) ?? (() => {}),
  });
  sync.start();
  // If another agent has run with this agent's node id (from a copied data directory), it may have replaced this
  // agent's services and checks in the catalog. Sync with the catalog again in that case.
  nodeId.watch(gossip, pool, () => sync.compareSoon());
  // Trigger the first catalog sync now in two cases. A server never connects to another server, so no connection event
  // would trigger its sync. And a custom `missing_after` must reach the servers even if the agent is shut down soon
  // after its start.
  if (server !== null || identity.settings !== undefined) sync.compareSoon();
  running.onStop(() => sync.stop());
  const acl =
    config.acl === null || agentTokens === null
      ? null
      : new AccessControl({
          clock,
          rpc,
          config: config.acl,
          node: config.nodeName,
          isServer: server !== null,
          tokens: () => agentTokens.current(),
        });
  return { rpc, acl, pool, sync, reportLeave };
}

/** Returns a function that gives the size of the cluster. An enrolled agent starts to ask its server for the size and the servers. */
function followCluster(
  { config: { enrollment, datacenter }, host: { clock }, running }: AgentContext,
  { gossip, savedServers }: ClusterParts,
  rpc: Rpc,
): () => number {
  if (enrollment === null) return () => gossip.members().length;
  const directory = new ClusterDirectory({ clock, rpc, gossip, savedServers, datacenter });
  const stop = startTask((signal) => directory.run(signal));
  running.onStop(() => void stop());
  return () => directory.clusterSize();
}

/**
 * Tells the servers not to expect this node back. If they do not answer, it only logs a warning, so that the agent can
 * still leave.
 */
export async function announceRetirement(
  { identity: { node, nodeId }, logger }: AgentContext,
  rpc: Rpc,
): Promise<void> {
  try {
    await rpc.call('node.leaving', { node, nodeId }, { timeoutMs: 3_000 });
  } catch (error) {
    if (!isExpected(error)) throw error;
    logger.warn(
      `cannot retire this node: ${error.message}; run \`rollcall force-leave ${node}\` on another host, or it will be reported as missing`,
    );
  }
}

/** Reports to the servers the failures of other nodes that this agent learns from gossip. */
function reportOtherNodes(
  { host: { clock, disk }, folder, identity, running }: AgentContext,
  gossip: GossipMembership,
  rpc: Rpc,
  server: EmbeddedServer | null,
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
