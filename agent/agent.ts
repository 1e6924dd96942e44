/**
 * The agent of one host. `startAgent` builds its parts one after the other, each from those before it:
 *
 *     local services and checks → (server port) → node id check → gossip → (Raft) → connection to the servers
 *     → anti-entropy → HTTP API and DNS → first run of the checks → retry_join
 *
 * They stop in reverse order. Errors of this host (a port in use, an unreadable folder, a copied data directory) end the
 * start before gossip announces the agent.
 */

import type { CheckTypes } from '../checks/types/check-type.ts';
import { type CheckHost, checkTypes } from '../checks/types/index.ts';
import { messageOf } from '../proto/errors.ts';
import type { Clock, Disk, Random } from '../proto/host.ts';
import type { StreamNetwork } from '../proto/rpc/client.ts';
import type { Rpc } from '../proto/rpc.ts';
import { sharePending } from '../proto/share-pending.ts';
import type { DataFolder } from '../proto/store/data-dir.ts';
import { formatAddress } from '../proto/text/address.ts';
import { programVersion } from '../proto/version.ts';
import { AccessControl } from './acl/access-control.ts';
import { AgentTokens } from './acl/agent-tokens.ts';
import { readable } from './acl/readable.ts';
import type { AgentConfig } from './config/agent-config.ts';
import { AutoReload } from './config/reload/auto-reload.ts';
import { applyReloadable, type ConfigDifference, compareSettings } from './config/reload/config-diff.ts';
import { Reloader } from './config/reload/reloader.ts';
import type { startDns } from './dns/server.ts';
import { diagnoseAgent } from './doctor/diagnose-agent.ts';
import { GossipEvents } from './gossip-events/gossip-events.ts';
import { GossipThreadMessages } from './gossip-events/gossip-messages.ts';
import { StallReporter } from './gossip-events/stall-reporter.ts';
import type { GossipMembership, startGossip } from './gossip-runtime/gossip-client.ts';
import { KeyRotation, type SavedRotation } from './gossip-runtime/key-rotation.ts';
import { loadKeyring } from './gossip-runtime/keyring-file.ts';
import { localTags } from './gossip-runtime/member-tags.ts';
import { RetryJoin } from './gossip-runtime/retry-join.ts';
import type { GossipKeys } from './gossip-runtime/thread-messages.ts';
import type { HttpContext } from './http/context.ts';
import type { HttpsOptions } from './http/https.ts';
import type { ListenerOptions, startHttp } from './http/server.ts';
import { AgentCheck, configCheck, diskCheck } from './local/agent-checks.ts';
import { aliasChecksFromCatalog } from './local/alias-checks.ts';
import { ClockJumps } from './local/clock-jumps.ts';
import { LocalRuntime } from './local/local-runtime.ts';
import { redactCheckOutput } from './local/redact-output.ts';
import type { AgentLogger } from './logger.ts';
import { AbsenceReporter } from './server-client/absence-reporter.ts';
import { makeAgentRpcHandlers } from './server-client/callbacks.ts';
import { leaderClock } from './server-client/clock-offset.ts';
import type { EmbeddedServer, ListeningServer, StartServer } from './server-client/embedded-server.ts';
import { knownServers, otherDatacenterReason, SavedServers } from './server-client/known-servers.ts';
import { isOutage } from './server-client/outage.ts';
import { OwnNodeId } from './server-client/own-node-id.ts';
import type { KnownServer } from './server-client/server-pool.ts';
import { startPool } from './server-client/start-pool.ts';
import { listenError } from './startup-errors.ts';
import { agentIdentity } from './sync/agent-identity.ts';
import { AntiEntropy } from './sync/anti-entropy.ts';
import { ownApi } from './watches/own-api.ts';
import { Watches } from './watches/watches.ts';

/** The host as the agent uses it. */
export interface AgentHost {
  readonly clock: Clock;
  readonly random: Random;
  readonly disk: Disk;
  /** What check types need of the host. */
  readonly checkHost: Omit<CheckHost, 'aliases' | 'leaderClock'>;
  readonly network: StreamNetwork;
  readonly startGossip: typeof startGossip;
  readonly startHttp: typeof startHttp;
  /** Certificates of the HTTP API; null without an HTTPS listener. */
  readonly httpsCertificates: HttpsOptions['certificates'];
  readonly startDns: typeof startDns;
  /** Runs its argument after this turn of the event loop: `setImmediate`. */
  readonly defer: (run: () => void) => void;
  /** Calls back when the agent can no longer write to its data folder, and with null when it can again. */
  readonly onDiskProblem?: (listener: (problem: string | null) => void) => void;
}

export interface AgentOptions {
  readonly config: AgentConfig;
  readonly host: AgentHost;
  readonly folder: DataFolder;
  readonly logger: AgentLogger;
  /** Null on a client agent. */
  readonly startServer: StartServer | null;
  /** Gossip keys in base64, the primary key first. */
  readonly keys: readonly string[];
  /** Reads the configuration again; rejects with all its errors. */
  readonly readConfig: () => Promise<AgentConfig>;
  /** A text that changes with the files of the configuration. */
  readonly configSignature: () => Promise<string>;
  /** The agent has to stop; `failure` is null after `leave` over the HTTP API. */
  readonly onEnd: (failure: Error | null) => void;
}

export interface Agent {
  /** Leaves the cluster where `leave_on_terminate` is set, then stops everything. */
  stop(): Promise<void>;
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
  const { config, host, configSignature } = options;
  const running = new RunningParts(options);
  const autoReload = new AutoReload({
    clock: host.clock,
    signature: configSignature,
    // A file may change during the start. The reloader logs errors.
    onChange: () => void starting.then((agent) => agent.reload()).catch(() => {}),
  });
  running.onStop(() => autoReload.stop());
  autoReload.set(config.autoReload);
  const starting = startParts(options, running, autoReload);
  try {
    return await starting;
  } catch (error) {
    await running.stop();
    throw error;
  }
}

async function startParts(
  options: AgentOptions,
  running: RunningParts,
  autoReload: AutoReload,
): Promise<Agent> {
  const { config, host, folder, logger, readConfig, onEnd } = options;
  const { nodeName, datacenter } = config;
  const { clock, random, disk, network, defer } = host;
  const identity = agentIdentity(config, folder.meta.nodeId);
  const onBug = (error: unknown, where: string) => {
    const stack = error instanceof Error ? error.stack : undefined;
    logger.error(`internal error in ${where}: ${messageOf(error)}`, { stack });
  };
  /** `config` after the last reload. */
  let current = config;

  const { sandbox } = host.checkHost;
  running.onStop(() => sandbox.stop());
  // Kills processes of scripts that an earlier run of the agent left behind.
  await sandbox.killOrphans();
  let setRpc: (rpc: Rpc) => void = () => {};
  // Servers ask this agent for the outputs of its checks, and some checks ask the servers: the checks are built first.
  const rpcToServers = new Promise<Rpc>((resolve) => {
    setRpc = resolve;
  });
  const local = await LocalRuntime.open({
    config,
    disk,
    clock,
    random,
    folder,
    logger,
    checkTypes: redactCheckOutput(makeCheckTypes(host, rpcToServers), () => current.secrets),
    isOutage: async () => isOutage(await rpcToServers),
  });
  running.onStop(() => local.stop());
  const record = local.record.bind(local);

  const clockJumps = new ClockJumps({ clock, logger, record });
  running.onStop(() => clockJumps.stop());
  const messages = new GossipThreadMessages({
    clock,
    logger,
    record,
    state: local.state,
    onNameTaken: (text) => onEnd(new Error(text)),
  });
  running.onStop(() => messages.stop());
  const keyringPath = keyringPathOf(options);
  const savedKeys = (await loadKeyring(disk, keyringPath, options.keys)).keys;
  /** Gossip keys also authenticate RPC connections. Before gossip runs, these are the keys on disk. */
  let gossipKeys = (): GossipKeys => savedKeys;
  const keys = () => gossipKeys();
  const savedServers = new SavedServers(local.store.value<readonly KnownServer[]>('servers'), datacenter);
  const nodeId = new OwnNodeId({
    config,
    folder,
    clock,
    random,
    network,
    logger,
    keys,
    servers: savedServers,
    onInUse: (error) => {
      local.dropResults();
      onEnd(error);
    },
    onNameConflict: (node) => messages.receive({ kind: 'name-conflict', other: node }),
  });
  const handlers = makeAgentRpcHandlers(nodeName, local.services, nodeId.check);
  const retryJoin = new RetryJoin({ clock, logger, config });

  const listening = await options.startServer?.({
    config,
    identity,
    folder,
    logger,
    disk,
    network,
    clock,
    random,
    defer,
    keys,
    onBug,
    handlers,
    currentConfig: () => current,
    confirmId: (others, onWait) => nodeId.confirm(others, onWait),
    onIdInUse: () => nodeId.check.askSoon(),
    hasTriedToJoin: () => retryJoin.hasTried,
    onHalt: onEnd,
  });
  if (listening !== undefined) running.onStop(() => listening.stop());
  running.onStop(() => nodeId.check.stop());
  await nodeId.checkAtStart();

  const gossip = await host.startGossip(gossipOptions(options, keyringPath, listening));
  running.onStop(() => gossip.stop());
  gossipKeys = () => gossip.ring();
  gossip.onMessage((message) => messages.receive(message));
  gossip.onChange(({ kind, member }) => logger.info(`member ${member.name} ${kind}`));
  savedServers.follow(gossip);
  const server = (await listening?.join(gossip)) ?? null;
  const gossipEvents = new GossipEvents({ clock, node: nodeName, membership: gossip, state: local.state });
  running.onStop(() => gossipEvents.stop());

  const agentTokens =
    config.acl === null
      ? null
      : new AgentTokens(
          () => current.aclTokens,
          config.acl.keepsTokens ? local.store.value('acl-tokens', { mode: 0o600 }) : null,
        );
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
          savedServers: savedServers.found,
          nodeId: nodeId.check,
          membership: gossip,
          handlers,
          token: () => agentTokens?.current().agent,
        });
  if (pool !== null) running.onStop(() => pool.stop());
  const rpc = server?.rpc ?? pool!;
  setRpc(rpc);
  reportOtherNodes(options, running, gossip, rpc, server);
  const sync = new AntiEntropy({
    clock,
    random,
    rpc,
    logger,
    identity,
    journal: local.journal,
    state: local.state,
    clusterSize: () => gossip.members().length,
    onConnected: (listener) => pool?.onConnected(listener) ?? (() => {}),
  });
  sync.start();
  // A copy of this agent may have replaced its services and checks in the catalog.
  nodeId.watch(gossip, pool, () => sync.compareSoon());
  // On a server no connection triggers the first comparison.
  if (server !== null) sync.compareSoon();
  running.onStop(() => sync.stop());
  const keyRotation = new KeyRotation({
    clock,
    random,
    saved: local.store.value<SavedRotation | null>('key-rotation', { mode: 0o600 }),
    keys: (operation, key) => gossip.keys(operation, key),
    failedMembers: () => gossip.members().flatMap(({ state, name }) => (state === 'failed' ? [name] : [])),
  });
  running.onStop(() => keyRotation.halt());

  const watches = new Watches({
    sandbox,
    logger,
    api: ownApi(config, host.httpsCertificates),
  });
  const configProblem = new AgentCheck(local.state, local.services.runner, configCheck);
  const reloader = new Reloader({
    logger,
    read: readConfig,
    apply: (next) => {
      const difference = compareSettings(current, next);
      current = applyReloadable(current, next);
      const items = local.apply(current);
      retryJoin.configure(current);
      watches.configure(current.watches);
      logger.setLevel(current.logLevel);
      autoReload.set(current.autoReload);
      if (difference.live.includes('notify')) server?.reload();
      return { items, ...difference };
    },
    report: (problem) => configProblem.report(problem),
  });
  let hasLeft = false;
  const leaveGossip = async (forGood: boolean) => {
    // If another agent has the same node id, members would apply the leave message of this agent to the other one.
    if (hasLeft || nodeId.check.isInUse) return;
    hasLeft = true;
    retryJoin.stop();
    await gossip.leave({ forGood });
  };
  const agent: Agent = {
    stop: async () => {
      try {
        if (current.leaveOnTerminate) await leaveGossip(false);
      } finally {
        await running.stop();
      }
    },
    reload: () => reloader.reload(),
    leave: async () => {
      await server?.leave();
      await leaveGossip(true);
    },
  };
  const acl =
    config.acl === null || agentTokens === null
      ? null
      : new AccessControl({
          clock,
          rpc,
          config: config.acl,
          node: nodeName,
          isServer: server !== null,
          tokens: () => agentTokens.current(),
        });
  const diagnose = sharePending(() => {
    const errors = {
      connectionError: pool?.status().lastFailure ?? '',
      syncError: sync.status().lastFailure,
    };
    return diagnoseAgent(current, { clock, rpc, gossip, ...errors });
  });
  await startHttpServers(options, running, {
    acl,
    agentTokens,
    clock,
    random,
    membership: gossip,
    rpc,
    local: local.services,
    keyRotation,
    onBug,
    facts: {
      node: nodeName,
      nodeId: folder.meta.nodeId,
      datacenter,
      version: programVersion,
      server: server !== null,
      nodeMeta: config.nodeMeta,
      startedAtMs: clock.wallMs(),
    },
    config: () => current,
    userEvents: gossipEvents.userEvents,
    localEvents: gossipEvents.localEvents,
    checkEventCounts: () => gossipEvents.checkEvents.counts(),
    keys: (operation, key) => gossip.keys(operation, key),
    poolStatus: () => pool?.status() ?? null,
    syncStatus: () => sync.status(),
    saved: async () => {
      await Promise.all([local.services.saved(), local.journal.settled()]);
    },
    journalLength: () => local.journal.length,
    raftStatus: () => server?.raftStatus() ?? null,
    orphansKilled: () => sandbox.orphansKilled,
    observedAddresses: () => messages.observedAddresses(),
    diagnose: () => diagnose(nodeName),
    reload: agent.reload,
    leave: agent.leave,
    stop: () => onEnd(null),
    followLog: logger.follow,
  });
  await startDnsServers(options, running, {
    clock,
    random,
    onBug,
    ...(acl === null
      ? { rpc, membership: gossip }
      : readable({ rpc, membership: gossip }, acl, () => agentTokens?.current().dns ?? '')),
    config: () => current,
  });
  running.onStop(() => watches.stop());
  watches.configure(current.watches);
  local.start(current);
  const diskProblem = new AgentCheck(local.state, local.services.runner, diskCheck);
  host.onDiskProblem?.((problem) => diskProblem.report(problem));
  running.onStop(() => retryJoin.stop());
  retryJoin.start({
    join: (addresses) => gossip.join(addresses),
    hasServer: () =>
      server?.hasLeader() === true || knownServers(gossip, datacenter).some(({ name }) => name !== nodeName),
    noServerReason: () => otherDatacenterReason(gossip, datacenter),
  });
  return agent;
}

/** Check types that ask the servers wait until the agent is connected. */
function makeCheckTypes({ checkHost, clock }: AgentHost, rpc: Promise<Rpc>): CheckTypes {
  return checkTypes({
    ...checkHost,
    aliases: {
      checksOf: async (node, service) => aliasChecksFromCatalog(await rpc).checksOf(node, service),
    },
    leaderClock: { offsetMs: async (timeoutMs) => leaderClock(await rpc, clock).offsetMs(timeoutMs) },
  });
}

/** Reports failures and blocked agents, which this agent learns from gossip, to the servers. */
function reportOtherNodes(
  { host: { clock }, logger }: AgentOptions,
  running: RunningParts,
  gossip: GossipMembership,
  rpc: Rpc,
  server: EmbeddedServer | null,
): void {
  const absences = new AbsenceReporter({ clock, rpc, isServer: server !== null });
  gossip.onChange((change) => absences.receive(change));
  running.onStop(() => absences.stop());
  const stalls = new StallReporter({ rpc, logger, isLeader: () => server?.isLeader() === true });
  gossip.onUserEvent((event) => stalls.receive(event));
}

/** Parts that were started. */
class RunningParts {
  readonly #logger: AgentLogger;
  readonly #stops: Array<() => Promise<void> | void> = [];
  #stopping: Promise<void> | null = null;

  constructor({ logger }: { readonly logger: AgentLogger }) {
    this.#logger = logger;
  }

  onStop(stop: () => Promise<void> | void): void {
    this.#stops.push(stop);
  }

  /** Stops the newest part first. */
  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #stop(): Promise<void> {
    for (const stop of this.#stops.reverse()) {
      try {
        await stop();
      } catch (error) {
        this.#logger.error(`error while stopping the agent: ${messageOf(error)}`);
      }
    }
  }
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
    label: config.gossipLabel,
    keys,
    snapshotPath: config.dataDir === null ? null : `${folder.part('local')}/gossip.snapshot`,
    keyringPath,
  };
}

/** Undefined while API clients on other hosts cannot connect, which is the default (`client_addr: 127.0.0.1`). */
function publicHttpPort({ ports, clientHosts, bind, advertise }: AgentConfig): number | undefined {
  const hosts = ['0.0.0.0', '::', bind.host, advertise?.host];
  return ports.http !== -1 && clientHosts.some((host) => hosts.includes(host)) ? ports.http : undefined;
}

/** Null when the keyring is not kept on disk, or gossip is not encrypted. */
function keyringPathOf({ config, folder, keys }: AgentOptions): string | null {
  const isKept = config.dataDir !== null && config.keepsKeyring && keys.length > 0;
  return isKept ? `${folder.part('local')}/gossip.keyring` : null;
}

async function startHttpServers(
  { config, host, logger }: AgentOptions,
  running: RunningParts,
  context: HttpContext,
): Promise<void> {
  const { ports, clientHosts, httpsHosts, readOnlyHosts, httpsVerifyIncoming } = config;
  const start = async (
    what: string,
    key: string,
    hosts: readonly string[],
    port: number,
    how: ListenerOptions,
  ) => {
    if (port === -1) return;
    for (const listenHost of hosts) {
      const at = { host: listenHost, port };
      const http = await host.startHttp(context, at, how).catch((error: unknown) => {
        throw listenError(what, key, at, error);
      });
      running.onStop(() => http.stop());
      logger.info(
        `${how.readOnly ? 'read-only web page' : 'web page'}: ${pageUrl(config, http.address, how)}`,
      );
    }
  };
  const https = { certificates: host.httpsCertificates, verifyIncoming: httpsVerifyIncoming };
  await start('HTTP', 'ports.http', clientHosts, ports.http, {});
  await start('HTTPS', 'ports.https', httpsHosts, ports.https, { https });
  await start('read-only HTTP', 'ports.read_only', readOnlyHosts, ports.readOnly, { readOnly: true });
  await start('the status page', 'ports.status_page', config.statusPageHosts, ports.statusPage, {
    readOnly: true,
    statusPage: true,
  });
}

/** A browser cannot open an address such as 0.0.0.0. */
function pageUrl(
  { advertise }: AgentConfig,
  { host, port }: AgentConfig['bind'],
  { https }: ListenerOptions,
): string {
  const address = formatAddress({ host: ['0.0.0.0', '::'].includes(host) ? advertise.host : host, port });
  return `${https === undefined ? 'http' : 'https'}://${address}/ui`;
}

async function startDnsServers(
  { config, host }: AgentOptions,
  running: RunningParts,
  context: Parameters<AgentHost['startDns']>[0],
): Promise<void> {
  if (config.ports.dns === -1) return;
  for (const dnsHost of config.dnsHosts) {
    const at = { host: dnsHost, port: config.ports.dns };
    const dns = await host.startDns(context, at).catch((error: unknown) => {
      throw listenError('DNS', 'ports.dns', at, error);
    });
    running.onStop(() => dns.stop());
  }
}
