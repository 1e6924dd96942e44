/**
 * The agent of one host. `startAgent` builds its parts one after the other, each from those before it:
 *
 *     local services and checks → (server port) → node id check → gossip → (Raft) → connection to the servers
 *     → anti-entropy → HTTP API and DNS → first run of the checks → retry_join
 *
 * A remote agent has no gossip, server port or DNS, and checks its node id on its first connection.
 *
 * The parts stop in reverse order. Errors of this host (a port in use, an unreadable folder, a copied data
 * directory) end the start before gossip announces the agent.
 */

import { lazyImport } from '../../proto/runtime/lazy-import.ts';
import { startTask } from '../../proto/runtime/tasks/tasks.ts';
import { AutoReload } from '../config/reload/auto-reload.ts';
import type { ConfigDifference } from '../config/reload/config-diff.ts';
import { filesNamedIn, watchSecretFiles } from '../config/reload/secret-files.ts';
import { ownApi } from '../local/watches/own-api.ts';
import { Watches } from '../local/watches/watches.ts';
import { startApi } from './start/api.ts';
import { type AgentContext, type AgentOptions, agentContext } from './start/context.ts';
import { startRenewal } from './start/enrolled-host.ts';
import { openLocal, startChecks, stopChecks } from './start/local.ts';
import { makeReloader } from './start/reload.ts';
import {
  announceRestart,
  announceRetirement,
  type ServerConnection,
  useServers,
} from './start/server-connection.ts';
import { findUnknownNames, startNameSearch } from './start/unknown-names.ts';

/** An agent needs only one of these two, and saves the memory of the other. */
export const loadGossipCluster = lazyImport(() => import('./start/gossip-cluster.ts'));
export const loadRemoteCluster = lazyImport(() => import('./start/remote-cluster.ts'));
export const loadKubernetesNode = lazyImport(() => import('./start/kubernetes-node.ts'));

export interface Agent {
  /**
   * On a server, waits until it has caught up and counts for the quorum, so that another server may stop.
   * Gives up with a warning if that takes too long.
   */
  ready(): Promise<void>;
  /**
   * Prepares for a planned `stop`: ends the checks, and on a server moves the connected agents to the other
   * servers. Takes at most about eight minutes, and ends early when `cutShort` aborts.
   */
  drain(cutShort: AbortSignal): Promise<void>;
  /**
   * Stops the agent, after leaving the cluster if `leave_on_terminate` is set. If `failure` is given, the
   * agent announces that failure instead of leaving. With `mayRestart`, its instances stay in DNS for a while.
   */
  stop(failure?: Error | null, mayRestart?: boolean): Promise<void>;
  /**
   * Reads the configuration again. Rejects with its errors, and then nothing changes. Settings that need a
   * restart keep their value and are listed in the result.
   */
  reload(): Promise<ConfigDifference>;
  /**
   * Leaves the cluster for good (`rollcall leave`). A server first leaves Raft, and rejects with QUORUM if
   * that would lose the quorum.
   */
  leave(): Promise<void>;
}

/**
 * Starts an agent. If it cannot run on this host, stops the parts that were already started and rejects with
 * a one-line error.
 */
export async function startAgent(options: AgentOptions): Promise<Agent> {
  // A small Buffer keeps its whole pool in memory, and each closed TLS socket or zlib stream keeps a small
  // Buffer until a full garbage collection. Node.js has pools of 64 KiB.
  Buffer.poolSize = 8_192;
  const context = agentContext(options);
  const { config, host, configSignature, running } = context;
  const autoReload = new AutoReload({
    clock: host.clock,
    signature: configSignature,
    // Wait for the start to finish, because a file may change during it. Errors are ignored here because the
    // reloader logs them.
    onChange: () => void starting.then((agent) => agent.reload()).catch(() => {}),
  });
  running.onStop(() => autoReload.stop());
  autoReload.set(config.autoReload);
  const starting = startParts(context, autoReload);
  try {
    return await starting;
  } catch (error) {
    await running.stop(error);
    throw error;
  }
}

async function startParts(context: AgentContext, autoReload: AutoReload): Promise<Agent> {
  const { config, current, host, logger, running } = context;
  const startCluster =
    config.remote === null
      ? (await loadGossipCluster()).startGossipCluster
      : (await loadRemoteCluster()).startRemoteCluster;
  // The local checks and the server connection depend on each other: servers ask this agent for check
  // outputs, and some checks query the servers. `connection` does not exist yet, so it is passed as a
  // function.
  const local = await openLocal(context, () => connection);
  const cluster = await startCluster(context, local);
  const connection: ServerConnection = useServers(context, local, cluster);
  const parts = { ...local, ...connection };
  if (config.kubernetesNode !== null)
    (await loadKubernetesNode()).followKubernetesNode(context, local, connection, config.kubernetesNode);

  const watches = new Watches({
    secrets: context.secrets.current,
    acl: connection.acl,
    sandbox: host.checkHost.sandbox,
    logger,
    api: ownApi(config, host.httpsCertificates),
    report: (problem) => local.local.services.agentChecks.reportConfig('watches', problem),
  });
  const reloader = makeReloader(context, local, cluster, watches, autoReload);
  let hasLeft = false;
  const leave = async (forGood: boolean) => {
    // Do not leave if another agent has the same node id, because the cluster would take this leave for that
    // of the other agent.
    if (hasLeft || cluster.nodeId.isInUse) return;
    hasLeft = true;
    await cluster.leave(forGood);
  };
  const agent: Agent = {
    ready: async () => cluster.server?.ready(),
    drain: async (cutShort) => {
      // The host may be shutting down, so the checks would see its services stop.
      stopChecks(local);
      if (!hasLeft) await cluster.server?.drain(cutShort);
    },
    stop: async (failure = null, mayRestart = false) => {
      stopChecks(local);
      try {
        if (mayRestart && !hasLeft && !cluster.nodeId.isInUse && local.local.state.ownServices().length > 0)
          await announceRestart(context, connection.rpc);
        if (failure === null && current.config.leaveOnTerminate) await leave(false);
      } finally {
        await running.stop(failure);
      }
    },
    reload: async () => {
      const difference = await reloader.reload();
      const unknown = (await findUnknownNames(current.config, parts)) ?? [];
      for (const warning of unknown) logger.warn(warning);
      if (unknown.length === 0) return difference;
      return {
        ...difference,
        warnings: [...(difference.warnings ?? []), ...unknown.map((text) => `warning: ${text}`)],
      };
    },
    leave: async () => {
      // First tell the leader to stop expecting this node back. That must come first, because a server that
      // has left Raft no longer knows the leader.
      if (!cluster.nodeId.isInUse) await announceRetirement(context, connection.rpc);
      await cluster.server?.leave();
      await leave(true);
    },
  };

  await startApi(context, parts, cluster, agent);
  running.onStop(() => watches.stop());
  startChecks(context, local, cluster.slowLink);
  watches.configure(current.config.watches);
  cluster.startJoining();
  startRenewal(context, local, cluster);
  startNameSearch(context, parts);
  const secretFiles = () => [
    ...(current.config.secretFiles?.paths ?? []),
    ...local.fleet.secretFiles,
    ...filesNamedIn(cluster.server?.appliedNotifySource() ?? ''),
  ];
  const stopWaiting = startTask((signal) =>
    watchSecretFiles(secretFiles, () => reloader.refreshSecrets(), host.clock, signal),
  );
  // Do not wait for a file system that hangs.
  running.onStop(() => void stopWaiting());
  return agent;
}
