/** The RPC listener of a server, and its connections to the other servers. */

import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import { formatAddress } from '../../../proto/parse/address.ts';
import type { RemoteNetwork, ServerStatus } from '../../../proto/remote/network.ts';
import { type Handlers, makeRpcHost, type RpcConnection, type RpcHost } from '../../../proto/rpc/client.ts';
import type { Rpc, RpcPeer } from '../../../proto/rpc/rpc.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import { type OnRefused, sourceOf } from '../../../proto/runtime/listeners/connection-budget.ts';
import { ConnectionLimit } from '../../../proto/runtime/listeners/connection-limit.ts';
import type { ServerUsages } from '../../../proto/schema/rpc/self-monitoring.ts';
import type { AgentConnection, MovableAgent, ServerTransport, TransportHost } from '../../host.ts';
import type { EnrollmentExchanges } from '../enrollment/exchanges.ts';
import { withValidAnswers } from './agent-connection.ts';
import { connectionUsages } from './connection-usage.ts';
import { LastContacts } from './last-contacts.ts';
import { RpcListener } from './listener.ts';
import { PeerConnections } from './peer-connections.ts';

/** Open RPC requests may finish within this time when the server stops. */
const drainMs = 500;
/** How long an agent may take to move before the next agent is asked in its place. */
const moveTimeoutMs = 10_000;

export interface RpcTransportOptions
  extends Pick<RpcHost, 'clock' | 'random' | 'network' | 'keys' | 'onBug' | 'checkCertificate'> {
  readonly onRefused: OnRefused;
  /** Called instead of `onRefused` for the remote port. Default: `onRefused`. */
  readonly onRemoteRefused?: OnRefused | undefined;
  readonly bind: Endpoint;
  readonly advertisedHost: string;
  /** Default: that of a process with any number of open files. */
  readonly connectionLimit?: ConnectionLimit;
  /** Methods of the agent in this process. */
  readonly agentHandlers: Handlers;
  /** Handles hosts that enroll. By default, hosts cannot enroll at this server. */
  readonly enrollment?: EnrollmentExchanges | undefined;
  /** Called when another server rejects this server because its node id is in use, see `RpcHost`. */
  onIdInUse(): void;
}

export class RpcTransport implements ServerTransport {
  readonly peerConnections: PeerConnections;
  readonly lastContacts: LastContacts;
  /** The connections of agents, keyed by the node id that they claim, newest first. */
  readonly #agents = new Map<string, readonly AgentConnection[]>();
  readonly #movable = new Set<MovableAgent>();
  readonly #localAgent: Pick<Rpc, 'call'>;
  readonly #identity: () => RpcPeer;
  readonly #listener: RpcListener;
  readonly #advertised: string;
  readonly #limit: ConnectionLimit;
  readonly #enrollment: EnrollmentExchanges | undefined;
  #listening: Promise<Endpoint> | null = null;

  constructor(options: RpcTransportOptions, host: TransportHost) {
    const { clock, random, onRefused, onRemoteRefused = onRefused, network, enrollment } = options;
    this.#enrollment = enrollment;
    this.#advertised = options.advertisedHost;
    this.#limit = options.connectionLimit ?? new ConnectionLimit(Number.MAX_SAFE_INTEGER);
    const rpcHost = makeRpcHost({
      clock,
      random,
      network,
      identity: () => host.identity(),
      summary: () => host.summary?.(),
      onServerHello: (hello) => host.onServerHello?.(hello),
      keys: () => options.keys(),
      handlers: host.handlers,
      defer: process.nextTick,
      onBug: (error, method) => options.onBug(error, method),
      admit: (serverId, nonce) => this.peerConnections.admit(serverId, nonce),
      checkCertificate: options.checkCertificate,
      onIdInUse: () => options.onIdInUse(),
    });
    this.#identity = () => host.identity();
    this.#localAgent = localAgentRpc(options.agentHandlers, host);
    this.lastContacts = new LastContacts(clock);
    const track = (connection: RpcConnection) => {
      this.lastContacts.add(connection);
      void connection.closed.then(() => host.onClosed(connection.peer));
    };
    this.peerConnections = new PeerConnections(rpcHost, track);
    this.#listener = new RpcListener(rpcHost, {
      at: options.bind,
      limit: this.#limit,
      onEnrollment: enrollment && ((stream) => void enrollment.accept(stream)),
      onConnection: (connection) => {
        track(connection);
        if (connection.peer.kind === 'server') this.peerConnections.use(connection);
        else this.#addAgent(connection);
      },
      onRejected: ({ remote, isRemote, reason, detail, node }) =>
        (isRemote ? onRemoteRefused : onRefused)(
          `${node ?? sourceOf(remote.host)} ${reason}`,
          node === null
            ? `refused ${formatAddress(remote)} on the ${isRemote ? 'remote' : 'RPC'} port: ${detail}`
            : `closed the RPC connection of ${node} (${formatAddress(remote)}): ${detail}`,
        ),
    });
  }

  /**
   * Starts listening and returns the advertised address. Further calls return the same address. Rejects with
   * a Node.js error (`EADDRINUSE` …).
   */
  async start(): Promise<Endpoint> {
    this.#listening ??= this.#listener.start();
    return { host: this.#advertised, port: (await this.#listening).port };
  }

  /** Opens a remote port. Rejects like `start`. */
  listenRemote(network: RemoteNetwork, at: Endpoint, status: ServerStatus): Promise<Endpoint> {
    return this.#listener.listenRemote(network, at, status);
  }

  agents(nodeId: string): readonly AgentConnection[] {
    const connected = this.#agents.get(nodeId) ?? [];
    const own = this.#identity();
    return nodeId === own.nodeId ? [withValidAnswers(own.node, this.#localAgent), ...connected] : connected;
  }

  movableAgents(): MovableAgent[] {
    return [...this.#movable];
  }

  get hasRemotePort(): boolean {
    return this.#listener.hasRemotePort;
  }

  closeRemotePort(): void {
    void this.#listener.closeRemotePort();
  }

  usages(): ServerUsages {
    return connectionUsages(this.#listener.connections, this.#limit);
  }

  announceCluster(clusterId: string): void {
    this.#listener.announceCluster(clusterId);
  }

  #addAgent(connection: RpcConnection): void {
    const { node, nodeId, connectionId } = connection.peer;
    const agent = withValidAnswers(node, connection, connectionId);
    this.#agents.set(nodeId, [agent, ...(this.#agents.get(nodeId) ?? [])]);
    const movable: MovableAgent = {
      isRemote: connection.peer.isRemote === true,
      receivedMs: () => connection.receivedMs,
      move: async (to) => {
        if (this.#movable.delete(movable)) this.#movable.add(movable);
        try {
          await agent.call('agent.move', to === undefined ? {} : { to: [to] }, { timeoutMs: moveTimeoutMs });
        } catch (error) {
          if (!isExpected(error)) throw error;
        }
        return !connection.usable;
      },
    };
    if (connection.usable) this.#movable.add(movable);
    connection.onUnusable(() => {
      this.#movable.delete(movable);
      const left = (this.#agents.get(nodeId) ?? []).filter((each) => each !== agent);
      if (left.length > 0) this.#agents.set(nodeId, left);
      else this.#agents.delete(nodeId);
    });
  }

  async stop(): Promise<void> {
    this.#enrollment?.stop();
    await this.peerConnections.stop();
    await this.#listener.stop(drainMs);
  }
}

/** Calls the agent of this process directly. */
function localAgentRpc(handlers: Handlers, host: TransportHost): Pick<Rpc, 'call'> {
  return {
    call: async (method, params) => {
      const handler = handlers.calls?.[method];
      if (handler === undefined) throw new ExpectedError('PROTOCOL', `an agent has no method ${method}`);
      return handler(params as never, host.identity()) as never;
    },
  };
}
