/** The `Cluster` of a remote agent, which has only its connection to the servers. */

import { assert } from '../../../proto/assert.ts';
import { isExpected } from '../../../proto/errors.ts';
import { makeRpcHost } from '../../../proto/rpc/client.ts';
import type { NodeIdClaim } from '../../../proto/rpc/rpc.ts';
import { remoteCompareIntervalMs } from '../../../proto/rpc/sync-interval.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { makeAgentRpcHandlers } from '../../api/calls-from-servers.ts';
import { nameConflictAdvice } from '../../link/enrollment/advice.ts';
import { connectRemote, isRefusal } from '../../link/remote/connect.ts';
import { LinkHistory } from '../../link/remote/link-history.ts';
import { monitorPauses } from '../../link/remote/pauses.ts';
import { RemoteServers } from '../../link/remote/remote-servers.ts';
import { inUse, NodeIdCheck } from '../../link/servers/node-id-check.ts';
import type { ServerConnection } from '../../link/servers/server-source.ts';
import { reportSecondAgent } from '../../local/name-conflict.ts';
import { diagnoseAgent } from '../doctor/diagnose-agent.ts';
import { adoptCluster, beginRun, type Cluster, readLastRun } from './cluster.ts';
import type { AgentContext } from './context.ts';
import type { LocalParts } from './local.ts';
import { readmission } from './readmission.ts';

/** How long a stopping agent waits for a server to take its leave. The process is ended after 5 s. */
const leaveMsMax = 4_000;
/** If the leave is not confirmed by then, the agent also tries a new connection. */
const leaveDoubtMs = 1_500;
/**
 * How long a later connection waits for the check of the node id. A running copy answers sooner. The servers
 * also ask this agent's own lost connection, and wait for that much longer.
 */
const claimWaitMs = 1_500;

/** Resolves without waiting for the network. */
export async function startRemoteCluster(context: AgentContext, parts: LocalParts): Promise<Cluster> {
  const { config, current, host, folder, identity, logger, running, onBug, onEnd } = context;
  const { local, agentTokens } = parts;
  const { clock, random, remoteNetwork } = host;
  const { node, nodeId } = identity;
  assert(config.remote !== null && remoteNetwork !== undefined, 'a remote agent has URLs and a network');
  const runFile = await readLastRun(context);
  const token = () => agentTokens?.current().agent;
  let absenceListener = () => {};
  const { calls } = makeAgentRpcHandlers(
    node,
    local.services,
    { answer: (claim, isVerified) => idCheck.answer(claim, isVerified) },
    {
      token,
      testChecks: (checks) => parts.fleet.test(checks),
      targetCheck: (id) => parts.fleet.targetCheck(id),
      recheckForOthers: (id, request) =>
        parts.fleet.recheck(id, request) ?? parts.siteChecks.recheck(id, request),
      runHistory: () => {
        // The leader asks for the history only when it logs this host's return.
        absenceListener();
        return runHistory;
      },
      gossip: () => null,
      notePauses: async () => lookForPause(),
    },
  );
  const rpcHost = makeRpcHost({
    clock,
    random,
    network: host.network,
    identity: () => ({ kind: 'agent', nodeId, node, clusterId: folder.meta.clusterId ?? '' }),
    ownToken: token,
    handlers: {
      calls: {
        ...calls,
        'agent.move': async ({ to }, peer) => {
          await link.move(peer, to);
          return {};
        },
      },
    },
    defer: process.nextTick,
    onBug,
  });
  let copyListener = () => {};
  const idCheck: NodeIdCheck = new NodeIdCheck({
    clock,
    random,
    rpcHost,
    nodeId,
    node,
    isRemote: true,
    // Only the other agent shows this text. A host behind NAT does not know an address that would tell the
    // two apart.
    address: 'another remote host',
    onInUse: (holder) => {
      local.dropResults();
      onEnd(inUse(holder));
    },
    onCopy: (copy) => {
      copyListener();
      reportCopy(context, parts, copy);
    },
  });
  running.onStop(() => idCheck.stop());
  // With `node_id`, a copy keeps the id of its original, so its connection would count as a sign of life.
  if (folder.meta.isRefusedCopy && config.nodeId !== null) idCheck.refuseCopy();

  let hasConnected = false;
  let isLeaving = false;
  const prepare = async (connection: ServerConnection) => {
    // An agent with a copied data directory would overwrite the checks of the original, so the node id is
    // checked first.
    const asked = idCheck.ask(connection).then((hasAnswer) => hasAnswer || idCheck.askSoon());
    await (hasConnected ? Promise.race([asked, sleep(clock, isLeaving ? 0 : claimWaitMs)]) : asked);
    if (folder.meta.isRefusedCopy) idCheck.refuseCopy();
    await adoptCluster(folder, connection.peer.clusterId);
    hasConnected = true;
  };
  const history = new LinkHistory(clock, logger);
  const askToReadmit = readmission(context);
  let isSyncDelayed = () => false;
  const servers: RemoteServers = new RemoteServers({
    clock,
    random,
    history,
    prepare,
    isSyncDelayed: () => isSyncDelayed(),
    onReturn: (sinceMs) => local.services.runner.afterOutage(sinceMs),
    failedAfterMs: config.remote.failedAfterMs,
    urls: config.remote.urls,
    sentUrls: local.store.value('remote-urls'),
    connect: (url, signal) =>
      connectRemote(remoteNetwork, url, rpcHost, signal).catch(async (error: unknown) => {
        if (!isExpected(error) || !isRefusal(error)) throw error;
        await askToReadmit(url, error, signal);
        return connectRemote(remoteNetwork, url, rpcHost, signal);
      }),
  });
  const { link } = servers;
  running.onStop(() => link.stop());

  const runHistory = beginRun(context, runFile, local.journal.foundWallMs);
  const stopping = new AbortController();
  running.onStop(() => stopping.abort());
  const onPause = (pauseMs: number, suspendedMs: number) => {
    runHistory.notePause(pauseMs, suspendedMs);
    if (pauseMs < 2 * servers.pingMs) return;
    logger.info(`this agent has not run for ${Math.round(pauseMs / 1_000)} s`);
    // The network and the services of a host that wakes up need time, as after a boot.
    local.services.runner.afterPause(suspendedMs);
    local.repairs.afterPause();
    servers.doubt();
  };
  const lookForPause = monitorPauses(
    { clock, suspendedMs: host.suspendedMs ?? (() => 0), onPause },
    stopping.signal,
  );
  link.connectNow();
  runHistory.startReports(link, () => link.hasLeader);

  return {
    rpc: link,
    link,
    server: null,
    gossip: null,
    nodeId: idCheck,
    slowLink: { reportMs: servers.pingMs, lastOutageMs: () => servers.lastOutageMs() },
    serversWallMs: () => runHistory.serversWallMs() ?? clock.wallMs(),
    compareIntervalMs: () => remoteCompareIntervalMs,
    monitorNodeId: (onCopy) => {
      copyListener = onCopy;
      idCheck.repeat(
        () => idCheck.ask(link),
        () => remoteCompareIntervalMs * (1 + random.unit()),
      );
    },
    monitorAbsence: (onReturn) => {
      absenceListener = onReturn;
    },
    monitorSync: (isDelayed) => {
      isSyncDelayed = isDelayed;
    },
    startJoining: () => {},
    configure: () => {},
    leave: async () => {
      isLeaving = true;
      void runHistory.end('left');
      await confirmLeave(context, servers);
      // Later data would show the servers that the agent is back.
      await link.stop();
    },
    diagnose: (agent) => diagnoseAgent(current.config, { ...agent, link, history }),
  };
}

async function confirmLeave(
  { host: { clock }, identity: { node, nodeId }, logger }: AgentContext,
  servers: RemoteServers,
): Promise<void> {
  const { link } = servers;
  const confirmed = new AbortController();
  const send = () =>
    link.call('liveness.confirmLeave', { node, nodeId }).then(
      () => confirmed.abort(),
      (error: unknown) => {
        if (!isExpected(error)) throw error;
      },
    );
  const unsubscribe = link.onConnected(() => void send());
  const timer = clock.after(leaveDoubtMs, () => link.status().used !== null && servers.doubt());
  link.connectNow();
  void send();
  await sleep(clock, leaveMsMax, confirmed.signal);
  timer.cancel();
  unsubscribe();
  if (!confirmed.signal.aborted)
    logger.warn(
      'no server has confirmed that this agent stops on purpose, so the host may be reported as failed',
    );
}

function reportCopy(
  { config, host: { clock }, logger }: AgentContext,
  { local }: LocalParts,
  copy: NodeIdClaim,
): void {
  reportSecondAgent(
    {
      clock,
      logger,
      checks: local.services.agentChecks,
      record: local.record.bind(local),
      hasAccessControl: config.acl !== null,
      nameAdvice: nameConflictAdvice(config),
    },
    { name: copy.node, address: copy.address, id: copy.nodeId },
  );
}
