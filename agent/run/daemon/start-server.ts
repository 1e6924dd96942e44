/** Starts the server inside an agent: first its RPC port, then, after gossip has started, Raft. */

import { ExpectedError, isExpected, messageOf } from '../../../proto/errors.ts';
import { keyToBase64 } from '../../../proto/gossip/encryption.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import { hostZone } from '../../../proto/runtime/host-zone.ts';
import { connectionLimit } from '../../../proto/runtime/listeners/connection-limit.ts';
import { requireFreeSpace } from '../../../proto/runtime/store/free-space.ts';
import type { PortTester } from '../../../proto/schema/rpc/liveness.ts';
import { EnrollmentExchanges } from '../../../server/api/enrollment/exchanges.ts';
import { RpcTransport } from '../../../server/api/rpc/transport.ts';
import { checkCertificate } from '../../../server/authority.ts';
import { reloadRefusal } from '../../../server/leader/applied/choice-plan.ts';
import type { OutsidePorts } from '../../../server/leader/targets/outside-hosts.ts';
import type { NotifyPorts } from '../../../server/notify/notification.ts';
import { outdatedKey } from '../../../server/raft/consensus/history-rules.ts';
import { Server } from '../../../server/server.ts';
import { outdatedServerAdvice } from '../../link/enrollment/advice.ts';
import type { EmbeddedServer, ListeningServer, ServerContext } from '../../link/servers/embedded-server.ts';
import { rightsFor } from '../../local/applied/address-rules.ts';
import { hostPolicy } from '../../local/applied/host-policy.ts';
import { listenError } from '../../startup-errors.ts';
import { testPorts } from '../doctor/test-ports.ts';
import { KnownSecrets } from '../start/known-secrets.ts';
import { admitDestination, receiverRefusal } from './admit-receiver.ts';
import { loadAuthority } from './authority.ts';
import { DeferredGossipView } from './gossip-adapter.ts';
import { realOutsidePorts } from './outside-ports.ts';
import type { AddressRefusal } from './receiver-host.ts';

const tickMs = 100;
/** Longer than the 1.5 s after which other servers dial again; see `ServerConfig.singleVoterWaitMs`. */
const singleVoterWaitMs = 2_000;

/**
 * Imports the code of the notification receivers, including undici, on demand. A server that sends no
 * notifications then never loads that code.
 */
async function loadHost(context: ServerContext, refusalOf?: AddressRefusal, secrets: readonly string[] = []) {
  const { realReceiverHost } = await import('./receiver-host.ts');
  const known = new KnownSecrets();
  known.add(context.secrets);
  known.add(() => secrets);
  return realReceiverHost(known.current, refusalOf);
}

/** What a server needs from its host besides the disk and the network of `ServerContext`. */
export interface ServerHostPorts extends Pick<NotifyPorts, 'makeReceiver' | 'ping'> {
  readonly loadAuthority: typeof loadAuthority;
  readonly testPorts: PortTester;
  readonly outside: OutsidePorts;
}

function realPorts(context: ServerContext, refusalOf?: AddressRefusal): ServerHostPorts {
  return {
    loadAuthority,
    outside: realOutsidePorts(context),
    testPorts: (target) => testPorts(target, context.config, context.keyring().keys),
    async makeReceiver(config, secrets?: readonly string[]) {
      const { makeReceiver } = await import('../../../server/notify/deliver/receivers/index.ts');
      return makeReceiver(config, await loadHost(context, refusalOf, secrets));
    },
    async ping(url) {
      const { ping } = await import('../../../server/notify/deliver/receivers/ping.ts');
      await ping(url, await loadHost(context, refusalOf));
    },
  };
}

/**
 * Creates the server and opens its RPC port. The simulator passes `replaced`, so that the server uses no real
 * file or socket.
 */
export async function startServer(
  context: ServerContext,
  replaced: Partial<ServerHostPorts> = {},
): Promise<ListeningServer> {
  const { makeReceiver, ping, loadAuthority, testPorts, outside } = { ...realPorts(context), ...replaced };
  const { config, folder, disk, clock, random, logger, identity } = context;
  const addressRefusal: AddressRefusal = (address, port) =>
    receiverRefusal(config.appliedChecks, rightsFor(address, port, context.apiPorts));
  const outdated = (reason: string) =>
    new ExpectedError('DISK_OUTDATED', `${reason}. ${outdatedServerAdvice(config)}`);
  const savedReason = folder.meta[outdatedKey];
  if (typeof savedReason === 'string') throw outdated(savedReason);
  // Check the disk space before gossip starts. Otherwise a server in a restart loop would cause a recovery
  // notification on every start.
  await requireFreeSpace(disk, folder.path);
  const gossip = new DeferredGossipView(random);
  const bind = { host: config.bind.host, port: config.ports.server };
  let transport: RpcTransport | null = null;
  let started: Promise<void> = Promise.resolve();
  let onWait = () => {};
  const authority = config.enrollment === null ? undefined : await loadAuthority(config);
  const state = () => server.consensus?.fsm.state ?? null;
  const isBehind = () => {
    const { leader = null, term } = server.consensus?.raftNode.softState ?? {};
    return leader === null || state()?.electedTerm !== term;
  };
  const keysText = () => context.keyring().keys.map(keyToBase64).join();
  /** The gossip keys that this server used when it last knew a Raft leader. */
  let keysUnderLeader = '';
  const enrollment =
    authority &&
    new EnrollmentExchanges({
      authority,
      clock,
      logger,
      gossip,
      state,
      name: identity.node,
      cluster: () => server.clusterIdentity(),
      hasLeader: () => hasLeader(server),
      hadLeaderWithKeys: () => keysUnderLeader === keysText(),
      onServerAsked: (address) => context.onServerAsked(address),
      rpc: () => server.localRpc(),
      keyring: () => context.keyring(),
      onBug: (error, where) => context.onBug(error, where),
    });
  const server: Server = new Server({
    config: {
      name: identity.node,
      datacenter: config.datacenter,
      timezone: hostZone().name,
      expect: config.bootstrapExpect,
      singleVoterWaitMs,
      consensus: { tickMs: tickMs * config.raftMultiplier },
      liveness: { reconnectTimeoutMs: config.reconnectTimeoutMs },
      retention: { eventsMax: config.eventsKeptMax, ageMs: config.eventsKeptMs },
      storeBytesMax: config.storeBytesMax,
      nodeLimits: {
        rowsMax: config.nodeRowsMax,
        servicesMax: config.nodeServicesMax,
        bytesMax: config.nodeBytesMax,
        eventsPerSecond: config.nodeEventsPerSecond,
        bytesPerSecond: config.nodeBytesPerSecond,
      },
      enrollment: config.enrollment,
      remoteUrl: config.ports.remote === -1 ? null : config.remoteAdvertiseUrl,
      allowedRemoteLabels: { tags: config.remoteAllowedTags, meta: config.remoteAllowedMeta },
      acl: config.acl && {
        defaultPolicy: config.acl.defaultPolicy,
        initialManagement: config.aclTokens.initialManagement || null,
      },
    },
    disk,
    folder,
    clock,
    bootId: context.bootId,
    runtimeFolder: context.runtimeFolder,
    random,
    gossip,
    authority,
    hasTriedToJoin: () => context.hasTriedToJoin(),
    confirmId: (others) => context.confirmId(others, () => onWait()),
    logger,
    transport: (host) => {
      transport = new RpcTransport(
        {
          clock,
          random,
          onRefused: context.onRefused,
          onRemoteRefused: context.onRemoteRefused,
          network: context.network,
          bind,
          advertisedHost: config.advertise.host,
          connectionLimit,
          enrollment,
          checkCertificate: (node, certificate, isRemote) =>
            checkCertificate(
              state(),
              node,
              certificate,
              isRemote ? { nowWallMs: clock.wallMs(), isBehind: isBehind() } : undefined,
            ),
          agentHandlers: context.handlers,
          keys: () => context.keyring().keys,
          onBug: (error, method) => context.onBug(error, method),
          onIdInUse: () => context.onIdInUse(),
        },
        host,
      );
      return transport;
    },
    notify: { config: () => context.currentConfig().notify, makeReceiver, ping },
    appliedNotify: {
      ...realPorts(context, addressRefusal),
      ...replaced,
      files: () => context.currentConfig().notifyFiles,
      admit: (given) =>
        admitDestination(
          given,
          hostPolicy(() => context.currentConfig()),
          context.apiPorts,
        ),
    },
    request: async (request) => (await loadHost(context)).request(request),
    testPorts,
    outside,
    defer: (run) => context.defer(run),
    // A server that was restored may have an old gossip key, and may know no server that it could ask for the
    // new key.
    onServerSeen: (address) => context.onServerAsked(address),
    onHalt: (error) => context.onHalt(isExpected(error, 'DISK_OUTDATED') ? outdated(error.message) : error),
  });
  server.onCluster(({ raftNode }) => {
    let hadLeader = hasLeader(server);
    if (hadLeader) keysUnderLeader = keysText();
    raftNode.onSoftState(({ leader }) => {
      if (hadLeader || leader !== null) keysUnderLeader = keysText();
      hadLeader = leader !== null;
    });
  });
  const address = await transport!.start().catch((error: unknown) => {
    throw listenError('server RPC', 'ports.server', bind, error);
  });
  for (const host of config.ports.remote === -1 ? [] : config.remoteHosts) {
    const at = { host, port: config.ports.remote };
    await transport!
      .listenRemote(context.remoteNetwork!, at, {
        hasLeader: () => server.isServing,
        isLoading: () => server.isLoading,
      })
      .catch(async (error: unknown) => {
        await transport!.stop();
        throw listenError('remote agents', 'ports.remote', at, error);
      });
  }
  return {
    address,
    join: async (membership) => {
      gossip.attach(membership);
      // Verify the event log's segment files now, so that a corrupt one is fetched from another server before
      // a subscriber needs it.
      server.onCluster(({ events }) => {
        events
          .verify()
          .catch((error: unknown) =>
            logger.warn(`cannot check the event log for corruption: ${messageOf(error)}`),
          );
      });
      // While the server waits for the other servers to confirm its node id, let the agent continue to start,
      // because gossip may first have to find those servers.
      const waiting = new Promise<'waiting'>((resolve) => {
        onWait = () => resolve('waiting');
      });
      started = server.start();
      if ((await Promise.race([started, waiting])) === 'waiting') {
        logger.info('waiting until the other servers have confirmed the node id of this server');
        started.catch((error: unknown) => {
          const isReported = isExpected(error, 'STOPPING') || isExpected(error, 'NODE_ID_IN_USE');
          if (!isReported) context.onHalt(error instanceof Error ? error : new Error(messageOf(error)));
        });
      }
      return embeddedServer(server, address);
    },
    stop: async () => {
      await started.catch(() => {});
      await server.stop();
    },
  };
}

function hasLeader({ consensus }: Server): boolean {
  return (consensus?.raftNode.softState.leader ?? null) !== null;
}

function embeddedServer(server: Server, address: Endpoint): EmbeddedServer {
  return {
    rpc: server.localRpc(),
    address,
    leadsAlone: () => server.consensus?.raftNode.leadsAlone ?? false,
    hasLeader: () => hasLeader(server),
    raftStatus: () => raftStatus(server),
    ready: () => server.ready(),
    drain: (cutShort) => server.drain(cutShort),
    leave: () => server.leave(),
    reportExit: () => server.reportExit(),
    appliedNotify: () => (server.notifyRules.isApplied ? server.notifyRules.config() : null),
    notifyRefusal: (next) => {
      const state = server.consensus?.fsm.state;
      return state && next ? reloadRefusal(state, server.notifyRules.config(), next) : null;
    },
    appliedNotifySource: () => server.notifyRules.source,
    secrets: () => server.notifyRules.destinations.secrets,
    reload: () => void server.reload(),
  };
}

/**
 * Returns the state of Raft. It also appears in `/v1/agent/self`, so values that exist in Consul use Consul's
 * key names.
 */
function raftStatus(server: Server): Readonly<Record<string, unknown>> {
  const { consensus } = server;
  if (consensus === null) return { state: 'None' };
  const { raftNode, events, fsm, identity } = consensus;
  const { role, term, leader, commit, applied, lastIndex, membership } = raftNode.status();
  const nameOf = (id: string) => fsm.state.catalog.nodeById(id)?.name ?? id;
  return {
    state: role.replace(/^./, (letter) => letter.toUpperCase()),
    term,
    leader: leader === null ? '' : nameOf(leader),
    last_contact: raftNode.isLeader ? '0' : `${Math.round(raftNode.lastContactMs)}ms`,
    last_log_index: lastIndex,
    commit_index: commit,
    applied_index: applied,
    num_peers: membership.voters.filter((id) => id !== server.id).length,
    voters: membership.voters.map(nameOf),
    learners: membership.learners.map(nameOf),
    first_offset: events.first,
    last_offset: events.last,
    cluster_id: identity.clusterId,
    log_id: identity.logId,
  };
}
