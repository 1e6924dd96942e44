/**
 * Starts what an agent does over its connection to the servers: anti-entropy, and the lookup of ACL tokens.
 */

import { isExpected } from '../../../proto/errors.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import { AccessControl } from '../../api/acl/access-control.ts';
import { AntiEntropy } from '../../link/journal/anti-entropy.ts';
import type { Cluster } from './cluster.ts';
import type { AgentContext } from './context.ts';
import type { LocalParts } from './local.ts';

export interface ServerConnection {
  readonly rpc: Rpc;
  /** Resolves ACL tokens to their rights. Null if ACLs are off. */
  readonly acl: AccessControl | null;
  readonly sync: AntiEntropy;
}

export function useServers(
  { config, host: { clock, random }, identity, logger, running }: AgentContext,
  { local, agentTokens, savedRights, fleet }: LocalParts,
  { rpc, link, server, compareIntervalMs, monitorNodeId, monitorAbsence, monitorSync }: Cluster,
): ServerConnection {
  link?.onConnected((isMove) => fleet.onConnected(isMove));
  const sync = new AntiEntropy({
    clock,
    random,
    rpc,
    logger,
    identity,
    journal: local.journal,
    state: local.state,
    setAside: (refused) => local.setAside(refused),
    onLateFailure: (ageMs) => {
      // The status has changed a moment before its record was written.
      if (config.remote !== null) local.services.runner.afterOutage(clock.nowMs() - ageMs - 1_000);
    },
    onCatalogStatus: (check) => local.services.running.takeCatalogStatus(check),
    compareIntervalMs,
    onConnected: (listener) => link?.onConnected(listener) ?? (() => {}),
  });
  sync.start();
  monitorSync?.(() => sync.isDelayed);
  // A host that was logged as left has lost its checks in the catalog. That can happen while it is connected,
  // if a proxy or the network delivers the leave of an earlier run late.
  monitorAbsence?.(() => sync.compareAfterAbsence());
  // If another agent has run with this agent's node id (from a copied data directory), it may have replaced
  // this agent's services and checks in the catalog. Sync with the catalog again in that case.
  monitorNodeId(() => sync.compareSoon());
  // Trigger the first catalog sync now in two cases. A server never connects to another server, so no
  // connection event would trigger its sync. And a custom `missing_after` must reach the servers even if the
  // agent is shut down soon after its start.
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
          savedRights,
        });
  return { rpc, acl, sync };
}

/**
 * Tells the servers that this agent may start again at once, unless the host shuts down. Without an answer, the
 * instances of this host leave DNS with the stop.
 */
export async function announceRestart(
  { identity: { node, nodeId }, host }: AgentContext,
  rpc: Rpc,
): Promise<void> {
  if (host.isShuttingDown !== undefined && (await host.isShuttingDown()) !== false) return;
  await rpc.call('liveness.restart', { node, nodeId }, { timeoutMs: 1_000 }).catch((error: unknown) => {
    if (!isExpected(error)) throw error;
  });
}

/**
 * Tells the servers not to expect this node back. If they do not answer, it only logs a warning, so that the
 * agent can still leave.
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
