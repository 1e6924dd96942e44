/** What a server needs from the network and the data directory. */

import { ExpectedError } from '../proto/errors.ts';
import type { RaftMessage, ServerId } from '../proto/raft/raft.ts';
import type { HandshakeHost } from '../proto/rpc/handshake/handshake.ts';
import type { CallOptions, Rpc, RpcCalls, RpcHandlers, RpcPeer } from '../proto/rpc/rpc.ts';
import type { Endpoint } from '../proto/runtime/host.ts';
import type { Meta } from '../proto/runtime/store/data-dir.ts';
import type { AgentCall } from '../proto/schema/rpc/agent-answers.ts';
import type { ServerUsages } from '../proto/schema/rpc/self-monitoring.ts';

/** Connections to the other servers (`rpc/peer-connections.ts`). */
export interface ServerLinks {
  /** With `trusted`, that address is dialed first. */
  setAddress(id: ServerId, address: Endpoint, trusted?: Endpoint): void;
  forget(id: ServerId): void;
  send(to: ServerId, messages: readonly RaftMessage[]): void;
  isConnected(to: ServerId): boolean;
  rpc(to: ServerId): Rpc;
}

/** A connection from an agent. Use it only after `verifyAgent`, because a caller can claim any node ID. */
export interface AgentConnection {
  /** The name that the agent has stated. In an enrolled cluster, its certificate has that name. */
  readonly node: string;
  /** True if this is the agent in the server's own process. */
  readonly isLocal: boolean;
  /** See `RpcPeer.connectionId`. Undefined for the agent in the server's own process. */
  readonly connectionId: number | undefined;
  /** Calls the agent, and validates its answer. `rpc/agent-connection.ts` lists the errors. */
  call<M extends AgentCall>(
    method: M,
    params: RpcCalls[M]['params'],
    options?: Pick<CallOptions, 'timeoutMs'>,
  ): Promise<RpcCalls[M]['answer']>;
}

/** The connection of a client agent or a remote agent, which the agent could replace. */
export interface MovableAgent {
  readonly isRemote: boolean;
  /** When data last arrived, on the monotonic clock. */
  receivedMs(): number;
  /** Advises the agent to move, if possible to the name or URL `to`. Resolves with whether it has left. */
  move(to?: string): Promise<boolean>;
}

/** RPC in both directions: the listener, and connections to the other servers. */
export interface ServerTransport {
  readonly peerConnections: ServerLinks;
  /** See `rpc/last-contacts.ts`. A transport without connections does not have this field. */
  readonly lastContacts?: { agoMs(node: string, nodeId: string): number | undefined };
  /** Starts to listen. Resolves with the address. */
  start(): Promise<Endpoint>;
  /**
   * Returns the connections of agents that claim this node ID, newest first. This includes the agent in this
   * process.
   */
  agents(nodeId: string): readonly AgentConnection[];
  /**
   * Returns how many connections and streams are in use on the RPC port, with their limits. A transport that
   * does not listen on a port does not have this method.
   */
  usages?(): ServerUsages;
  /** Returns the connected agents. Those that were last asked to move are at the end. */
  movableAgents?(): MovableAgent[];
  /** Whether a remote port accepts connections. Default: false. */
  readonly hasRemotePort?: boolean;
  /** Stops listening for remote agents, so that proxies choose another server. Open connections stay. */
  closeRemotePort?(): void;
  /** Called when this server has joined a cluster. */
  announceCluster(clusterId: string): void;
  stop(): Promise<void>;
}

/** What the transport needs from the server. */
export interface TransportHost extends Pick<HandshakeHost, 'summary' | 'onServerHello'> {
  readonly handlers: RpcHandlers;
  /**
   * Returns this server's identity for the handshake. It is called for each connection, because the cluster
   * ID can change.
   */
  identity(): RpcPeer;
  /** Called when the connection of an agent or a server has closed. */
  onClosed(peer: RpcPeer): void;
}

/** The part of the data directory (`proto/runtime/store/data-dir.ts`) that a server uses. */
export interface ServerFolder {
  readonly meta: Pick<Meta, 'nodeId' | 'finalized'> & Readonly<Record<string, unknown>>;
  part(name: 'raft' | 'events' | 'snapshots'): string;
  /** Changes fields of `meta.json`. The change is durable when the promise resolves. */
  update(change: Record<string, unknown>): Promise<void>;
}

/**
 * Returns a part of the server that exists only once the server is in a cluster. Throws NO_LEADER while the
 * part is null.
 */
export function requireCluster<Part>(part: Part | null): Part {
  if (part !== null) return part;
  throw new ExpectedError('NO_LEADER', 'this server is still waiting for the other servers');
}
