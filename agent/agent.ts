/**
 * The agent of one host. `startAgent` builds its parts one after the other, each from those before it:
 *
 *     local services and checks → (server port) → node id check → gossip → (Raft) → connection to the servers
 *     → anti-entropy → HTTP API and DNS → first run of the checks → retry_join
 *
 * They stop in reverse order. Errors of this host (a port in use, an unreadable folder, a copied data directory) end the
 * start before gossip announces the agent.
 */

import { AutoReload } from './config/reload/auto-reload.ts';
import type { ConfigDifference } from './config/reload/config-diff.ts';
import { startApi } from './start/api.ts';
import { gossipLeave, startCluster, startRetryJoin } from './start/cluster.ts';
import { type AgentContext, type AgentOptions, agentContext } from './start/context.ts';
import { startEnrolledTasks } from './start/enrolled-host.ts';
import { openLocal, startChecks } from './start/local.ts';
import { makeReloader } from './start/reload.ts';
import { announceRetirement, connectToServers, type ServerConnection } from './start/server-connection.ts';
import { ownApi } from './watches/own-api.ts';
import { Watches } from './watches/watches.ts';

export interface Agent {
  /** Leaves the cluster where `leave_on_terminate` is set, then stops everything. After a `failure` it announces that instead. */
  stop(failure?: Error | null): Promise<void>;
  /**
   * Reads the configuration again. Rejects with its errors, and then nothing changes. Settings that need a restart keep
   * their value and are listed in the result.
   */
  reload(): Promise<ConfigDifference>;
  /** `rollcall leave`: a server gives up its vote first. Rejects with QUORUM. */
  leave(): Promise<void>;
}

/** Rejects with an error of one line when the agent cannot run on this host, after stopping what was started. */
export async function startAgent(options: AgentOptions): Promise<Agent> {
  const context = agentContext(options);
  const { config, host, configSignature, running } = context;
  const autoReload = new AutoReload({
    clock: host.clock,
    signature: configSignature,
    // A file may change during the start. The reloader logs errors.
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
  // Servers ask this agent for the outputs of its checks, and some checks ask the servers when they run.
  const local = await openLocal(context, () => connection);
  const cluster = await startCluster(context, local);
  const connection: ServerConnection = connectToServers(context, { ...local, ...cluster });
  const parts = { ...local, ...cluster, ...connection };

  const watches = new Watches({
    secrets: context.secrets.current,
    sandbox: host.checkHost.sandbox,
    logger,
    api: ownApi(config, host.httpsCertificates),
  });
  const reloader = makeReloader(context, parts, watches, autoReload);
  const leaveGossip = gossipLeave(cluster, connection.reportLeave);
  const agent: Agent = {
    stop: async (failure = null) => {
      try {
        if (failure === null && current.config.leaveOnTerminate) await leaveGossip(false);
      } finally {
        await running.stop(failure);
      }
    },
    reload: () => reloader.reload(),
    leave: async () => {
      // First, because a server that has left Raft knows no leader.
      if (!cluster.nodeId.check.isInUse) await announceRetirement(context, connection.rpc);
      await cluster.server?.leave();
      await leaveGossip(true);
    },
  };

  await startApi(context, parts, agent);
  running.onStop(() => watches.stop());
  watches.configure(current.config.watches);
  startChecks(context, local);
  startRetryJoin(context, cluster);
  startEnrolledTasks(context, parts);
  return agent;
}
