/** Starts the server inside an agent: first its RPC port, then, after gossip has started, Raft. */

import { ExpectedError, isExpected, messageOf } from '../../../proto/errors.ts';
import type { Endpoint } from '../../../proto/host.ts';
import { makeRpcHost, type RpcConnection } from '../../../proto/rpc/client.ts';
import type { Rpc, RpcPeer } from '../../../proto/rpc.ts';
import { formatAddress } from '../../../proto/text/address.ts';
import type { NotifyPorts } from '../../../server/notify/notify-task.ts';
import { RpcListener } from '../../../server/rpc/listener.ts';
import { PeerConnections } from '../../../server/rpc/peer-connections.ts';
import { Server, type ServerTransport, type TransportHost } from '../../../server/server.ts';
import type { EmbeddedServer, ListeningServer, ServerContext } from '../../server-client/embedded-server.ts';
import { listenError } from '../../startup-errors.ts';
import { DeferredGossipView } from './gossip-adapter.ts';

/** Open RPC requests may finish within this time when the server stops. */
const drainMs = 500;
const tickMs = 100;

/** The code of the receivers is only loaded by servers that have some. */
const makeHostReceiver: NotifyPorts['makeReceiver'] = async (config) => {
  const { makeReceiver } = await import('../../../server/notify/receivers/index.ts');
  const { realReceiverHost } = await import('./receiver-host.ts');
  return makeReceiver(config, realReceiverHost());
};

const pingTimeoutMs = 10_000;

async function ping(url: string): Promise<void> {
  const { realReceiverHost } = await import('./receiver-host.ts');
  const request = { method: 'GET', url, headers: [], body: '', timeoutMs: pingTimeoutMs };
  const { status } = await realReceiverHost().http.request({ ...request, bodyBytesMax: 0, redirectsMax: 3 });
  if (status < 200 || status > 299) throw new Error(`HTTP ${status}`);
}

/** The simulator has its own receivers. */
export async function startServer(
  context: ServerContext,
  makeReceiver: NotifyPorts['makeReceiver'] = makeHostReceiver,
): Promise<ListeningServer> {
  const { config, folder, disk, clock, random, logger, identity } = context;
  const gossip = new DeferredGossipView(random);
  let transport: RpcTransport | null = null;
  let started: Promise<void> = Promise.resolve();
  let onWait = () => {};
  const server = new Server({
    config: {
      name: identity.node,
      datacenter: config.datacenter,
      expect: config.bootstrapExpect,
      consensus: { tickMs: tickMs * config.raftMultiplier },
      reconcile: { reconnectTimeoutMs: config.reconnectTimeoutMs },
      retention: { eventsMax: config.eventsKeptMax, ageMs: config.eventsKeptMs },
      acl: config.acl && {
        defaultPolicy: config.acl.defaultPolicy,
        initialManagement: config.aclTokens.initialManagement || null,
      },
    },
    disk,
    folder,
    clock,
    random,
    gossip,
    hasTriedToJoin: () => context.hasTriedToJoin(),
    confirmId: (others) => context.confirmId(others, () => onWait()),
    logger,
    transport: (host) => {
      transport = new RpcTransport(context, host);
      return transport;
    },
    notify: { config: () => context.currentConfig().notify, makeReceiver, ping },
    defer: (run) => context.defer(run),
    onHalt: (error) => context.onHalt(error),
  });
  const address = { host: config.advertise.host, port: (await transport!.listen()).port };
  return {
    address,
    join: async (membership) => {
      gossip.attach(membership);
      // Finds corrupt segments now, so that they are fetched from another server before a subscriber reads them.
      server.onCluster(({ events }) => {
        events
          .verify()
          .catch((error: unknown) => logger.warn(`the event log was not verified: ${messageOf(error)}`));
      });
      // The agent continues to start meanwhile, since gossip may have to find the other servers first.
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

/** The RPC listener and the connections to the other servers. */
class RpcTransport implements ServerTransport {
  readonly peerConnections: PeerConnections;
  /** Connections of agents by node id, newest first. More than one means that a data directory was copied. */
  readonly #agents = new Map<string, readonly RpcConnection[]>();
  readonly #localAgent: Pick<Rpc, 'call'>;
  readonly #identity: () => RpcPeer;
  readonly #listener: RpcListener;
  readonly #bind: Endpoint;
  readonly #advertised: string;
  #listening: Promise<Endpoint> | null = null;

  constructor(context: ServerContext, host: TransportHost) {
    const { config, clock, random, logger, network } = context;
    this.#bind = { host: config.bind.host, port: config.ports.server };
    this.#advertised = config.advertise.host;
    const rpcHost = makeRpcHost({
      clock,
      random,
      network,
      identity: () => host.identity(),
      keys: () => context.keys(),
      handlers: host.handlers,
      defer: process.nextTick,
      onBug: (error, method) => context.onBug(error, method),
      admit: (serverId, nonce) => this.peerConnections.admit(serverId, nonce),
      onIdInUse: () => context.onIdInUse(),
    });
    this.#identity = () => host.identity();
    this.#localAgent = localAgentRpc(context, host);
    this.peerConnections = new PeerConnections(rpcHost);
    this.#listener = new RpcListener(rpcHost, {
      at: this.#bind,
      onConnection: (connection) => {
        if (connection.peer.kind === 'server') this.peerConnections.use(connection);
        else this.#addAgent(connection);
      },
      onRejected: ({ remote, detail }) =>
        logger.warn(`refused ${formatAddress(remote)} on the RPC port: ${detail}`),
    });
  }

  /** Rejects with one line that names the port and its key. */
  listen(): Promise<Endpoint> {
    this.#listening ??= this.#listener.start().catch((error: unknown) => {
      throw listenError('server RPC', 'ports.server', this.#bind, error);
    });
    return this.#listening;
  }

  async start(): Promise<Endpoint> {
    return { host: this.#advertised, port: (await this.listen()).port };
  }

  agents(nodeId: string): readonly Pick<Rpc, 'call'>[] {
    const connected = this.#agents.get(nodeId) ?? [];
    return nodeId === this.#identity().nodeId ? [this.#localAgent, ...connected] : connected;
  }

  announceCluster(clusterId: string): void {
    this.#listener.announceCluster(clusterId);
  }

  #addAgent(connection: RpcConnection): void {
    const { nodeId } = connection.peer;
    this.#agents.set(nodeId, [connection, ...(this.#agents.get(nodeId) ?? [])]);
    connection.onUnusable(() => {
      const left = (this.#agents.get(nodeId) ?? []).filter((each) => each !== connection);
      if (left.length > 0) this.#agents.set(nodeId, left);
      else this.#agents.delete(nodeId);
    });
  }

  async stop(): Promise<void> {
    await this.peerConnections.stop();
    await this.#listener.stop(drainMs);
  }
}

/** Calls the agent of this process directly. */
function localAgentRpc({ handlers }: ServerContext, host: TransportHost): Pick<Rpc, 'call'> {
  return {
    call: async (method, params) => {
      const handler = handlers.calls?.[method];
      if (handler === undefined) throw new ExpectedError('PROTOCOL', `an agent has no method ${method}`);
      return handler(params as never, host.identity()) as never;
    },
  };
}

function embeddedServer(server: Server, address: Endpoint): EmbeddedServer {
  return {
    rpc: server.localRpc(),
    address,
    hasLeader: () => (server.consensus?.raftNode.softState.leader ?? null) !== null,
    raftStatus: () => raftStatus(server),
    leave: () => server.leave(),
    reload: () => void server.reload(),
  };
}

/** Also part of `/v1/agent/self`, so the keys have Consul's names where Consul has the value. */
function raftStatus(server: Server): Readonly<Record<string, unknown>> {
  const { consensus } = server;
  if (consensus === null) return { state: 'None' };
  const { raftNode, events, fsm, identity } = consensus;
  const { role, term, leader, commit, applied, lastIndex, membership } = raftNode.status();
  const nameOf = (id: string) => fsm.state.catalog.nodes().find((node) => node.id === id)?.name ?? id;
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
