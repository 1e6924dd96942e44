/** Makes this agent a member of the gossip pool: its node id, gossip and, on a server, Raft. */

import { keyToBase64 } from '../../../proto/gossip/encryption.ts';
import type { Handlers } from '../../../proto/rpc/client.ts';
import { unverifiedServers } from '../../api/acl/unverified-servers.ts';
import { makeAgentRpcHandlers } from '../../api/calls-from-servers.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import { logMemberChanges } from '../../gossip/events/member-log.ts';
import type { GossipMembership } from '../../gossip/runtime/gossip-client.ts';
import { keyringPathIn, loadKeyring } from '../../gossip/runtime/keyring-file.ts';
import { localTags } from '../../gossip/runtime/member-tags.ts';
import { RetryJoin } from '../../gossip/runtime/retry-join.ts';
import type { GossipKeys, KeyringCopy } from '../../gossip/runtime/thread-messages.ts';
import { nameConflictAdvice } from '../../link/enrollment/advice.ts';
import { serversAtEnrollment } from '../../link/enrollment/server-list.ts';
import type { EmbeddedServer, ListeningServer } from '../../link/servers/embedded-server.ts';
import type { KnownServer } from '../../link/servers/known-servers.ts';
import { otherDatacenterReason, SavedServers } from '../../link/servers/known-servers.ts';
import { OwnNodeId } from '../../link/servers/own-node-id.ts';
import type { RunHistory } from '../../link/servers/run-history.ts';
import { GossipThreadMessages } from '../../local/gossip-messages.ts';
import { NameTakenError } from '../../startup-errors.ts';
import { announceFailure } from './announce-failure.ts';
import { beginRun, readLastRun } from './cluster.ts';
import type { AgentContext, AgentHost, AgentOptions } from './context.ts';
import { GossipEvents } from './gossip-events.ts';
import { knowsServer } from './knows-server.ts';
import type { LocalParts } from './local.ts';

export interface GossipParts {
  readonly gossip: GossipMembership;
  readonly gossipEvents: GossipEvents;
  readonly messages: GossipThreadMessages;
  /** The server that runs inside this agent. Null on a client agent. */
  readonly server: EmbeddedServer | null;
  readonly nodeId: OwnNodeId;
  readonly savedServers: SavedServers;
  /**
   * Returns the RPC addresses of the servers that most recently connected to this server or asked it for the
   * gossip keys.
   */
  readonly askingServers: () => readonly string[];
  readonly retryJoin: RetryJoin;
  readonly runHistory: RunHistory;
  /** RPC methods that servers call on this agent. */
  readonly handlers: Handlers;
  readonly keys: () => GossipKeys;
}

const askingServersMax = 8;

/**
 * Starts gossip and, on a server, Raft. If a port or the node id is in use, it rejects before gossip has
 * announced the agent.
 */
export async function startGossipParts(
  context: AgentContext,
  { local, fleet, agentTokens, apiPorts }: LocalParts,
): Promise<GossipParts> {
  const { config, current, host, folder, identity, logger, running, onBug, onEnd } = context;
  const { nodeName, datacenter } = config;
  const { clock, random, disk, network, defer } = host;
  const hasAccessControl = config.acl !== null;
  const isEnrolled = config.enrollment !== null;
  const unverified = unverifiedServers(config);
  if (unverified !== null) logger.warn(`${unverified.message} ${unverified.advice}`);
  const messages = new GossipThreadMessages({
    clock,
    logger,
    record: local.record.bind(local),
    checks: local.services.agentChecks,
    hasAccessControl,
    isEnrolled,
    nameAdvice: nameConflictAdvice(config),
    onNameTaken: (text) => onEnd(new NameTakenError(text)),
  });
  const keyringPath = keyringPathOf(context);
  const savedKeyring = await loadKeyring(disk, keyringPath, context.keys);
  let runningGossip: GossipMembership | null = null;
  // The gossip keys also authenticate RPC connections. Until gossip is running, the saved keys are used.
  const keyring = (): KeyringCopy => runningGossip?.ring() ?? savedKeyring;
  const keys = () => keyring().keys;
  context.secrets.add(() => keys().map(keyToBase64));
  const savedServers = new SavedServers(local.store.value<readonly KnownServer[]>('servers'), datacenter);
  if (isEnrolled && savedServers.found.length === 0)
    savedServers.replace(await serversAtEnrollment(disk, config));
  const token = () => agentTokens?.current().agent;
  const nodeId = new OwnNodeId({
    config,
    folder,
    clock,
    random,
    network,
    logger,
    keys,
    token,
    servers: savedServers,
    onInUse: (error) => {
      local.dropResults();
      onEnd(error);
    },
    onNameConflict: (node) => messages.reportSecondAgent(node),
  });
  const runFile = await readLastRun(context);
  let runHistory: RunHistory | null = null;
  const handlers = makeAgentRpcHandlers(nodeName, local.services, nodeId.check, {
    token,
    testChecks: (checks) => fleet.test(checks),
    targetCheck: (id) => fleet.targetCheck(id),
    recheckForOthers: (id, request) => fleet.recheck(id, request),
    runHistory: () => runHistory,
    gossip: () => runningGossip,
    // The gossip thread answers this call after its earlier messages, which include its pauses.
    notePauses: async () => runningGossip?.stats(),
  });
  const retryJoin = new RetryJoin({ clock, logger, config });
  let askingServers: readonly string[] = [];

  const listening = await context.startServer?.({
    config,
    identity,
    folder,
    logger,
    disk,
    network,
    clock,
    random,
    defer,
    keyring,
    onBug,
    checkHost: host.checkHost,
    bootId: host.bootId,
    runtimeFolder: host.runtimeFolder,
    handlers,
    apiPorts,
    currentConfig: () => current.config,
    secrets: context.secrets.current,
    confirmId: (others, onWait) => nodeId.confirm(others, onWait),
    onIdInUse: () => nodeId.check.askSoon(),
    hasTriedToJoin: () => retryJoin.hasTried,
    onServerAsked: (address) => {
      askingServers = [...new Set([address, ...askingServers])].slice(0, askingServersMax);
    },
    onRefused: context.refusals.onPort('server'),
    onRemoteRefused: config.ports.remote === -1 ? undefined : context.refusals.onPort('remote'),
    remoteNetwork: host.remoteNetwork,
    onHalt: onEnd,
  });
  if (listening !== undefined) running.onStop(() => listening.stop());
  running.onStop(() => nodeId.check.stop());
  await nodeId.checkAtStart();

  const gossip = await host.startGossip(gossipOptions(context, keyringPath, listening));
  running.onStop(() => gossip.stop());
  runHistory = beginRun(context, runFile, local.journal.foundWallMs);
  gossip.onMessage((message) => {
    if (message.kind === 'stall') runHistory?.notePause(message.stallMs);
  });
  running.onFailure((failure) => announceFailure(context, gossip, failure));
  runningGossip = gossip;
  gossip.onMessage((message) => messages.receive(message));
  running.onStop(logMemberChanges(gossip, clock, logger));
  // An enrolled agent learns from the servers who the servers are (`cluster-directory.ts`), and who owns its
  // name.
  if (isEnrolled) gossip.onMessage(({ kind }) => kind === 'name-conflict' && nodeId.check.askSoon());
  else savedServers.follow(gossip);
  const server = (await listening?.join(gossip)) ?? null;
  if (server !== null) context.secrets.add(() => server.secrets());
  if (server !== null) running.onFailure(() => server.reportExit());
  const gossipEvents = new GossipEvents({
    clock,
    node: nodeName,
    membership: gossip,
    state: local.state,
    hasAccessControl,
  });
  running.onStop(() => gossipEvents.stop());

  return {
    gossip,
    gossipEvents,
    messages,
    server,
    nodeId,
    savedServers,
    askingServers: () => askingServers,
    retryJoin,
    runHistory,
    handlers,
    keys,
  };
}

export function startRetryJoin(
  { config, running }: AgentContext,
  { retryJoin, gossip, server }: GossipParts,
): void {
  const { datacenter } = config;
  running.onStop(() => retryJoin.stop());
  retryJoin.start({
    join: (addresses) => gossip.join(addresses),
    hasServer: () => knowsServer(config, { gossip, server }),
    noServerReason: () => otherDatacenterReason(gossip, datacenter),
  });
}

function gossipOptions(
  { config, folder, keys }: AgentOptions,
  keyringPath: string | null,
  server: ListeningServer | undefined,
): Parameters<AgentHost['startGossip']>[0] {
  const { nodeId, copyOf } = folder.meta;
  return {
    name: config.nodeName,
    bind: config.bind,
    advertise: config.advertise,
    tags: localTags({
      accessControl: config.acl !== null,
      nodeId,
      datacenter: config.datacenter,
      copyOf,
      server: server === undefined ? null : { port: server.address.port, expect: config.bootstrapExpect },
      httpPort: publicHttpPort(config),
    }),
    profile: config.gossipProfile,
    config: {
      ...config.gossipTiming,
      reconnectTimeoutMs: config.reconnectTimeoutMs,
      ...(config.gossipCrashDetection ? {} : { tcpPingDelayMs: 0 }),
    },
    isEnrolled: config.enrollment !== null,
    label: config.gossipLabel,
    keys,
    snapshotPath: config.dataDir === null ? null : `${folder.part('local')}/gossip.snapshot`,
    keyringPath,
  };
}

/**
 * Returns the HTTP port if API clients on other hosts can connect to it. With the default
 * `client_addr: 127.0.0.1` they cannot, and the result is undefined.
 */
function publicHttpPort({ ports, clientHosts, bind, advertise }: AgentConfig): number | undefined {
  const hosts = ['0.0.0.0', '::', bind.host, advertise?.host];
  return ports.http !== -1 && clientHosts.some((host) => hosts.includes(host)) ? ports.http : undefined;
}

/**
 * Returns the path of the keyring file, or null if the keyring is not kept on disk or gossip is not
 * encrypted.
 */
function keyringPathOf({ config, folder, keys }: AgentOptions): string | null {
  const isKept = config.dataDir !== null && config.keepsKeyring && keys.length > 0;
  return isKept ? keyringPathIn(folder.path) : null;
}
