/** What a server needs from the network and the data directory. */
import type { Endpoint } from '../proto/host.ts';
import type { RaftMessage, ServerId } from '../proto/raft.ts';
import type { Rpc, RpcHandlers, RpcPeer } from '../proto/rpc.ts';
import type { ServerUsages } from '../proto/schema/rpc/self-monitoring.ts';

/** Connections to the other servers (`rpc/peer-connections.ts`). */
export interface ServerLinks {
  setAddress(id: ServerId, address: Endpoint): void;
  forget(id: ServerId): void;
  send(to: ServerId, messages: readonly RaftMessage[]): void;
  isConnected(to: ServerId): boolean;
  rpc(to: ServerId): Rpc;
}

/** A connection of an agent. Use it only after `verifyAgent`: a caller can state any node id. */
export interface AgentConnection extends Pick<Rpc, 'call'> {
  /** The agent in this process. */
  readonly isLocal?: true;
}

/** RPC in both directions: the listener, and connections to the other servers. */
export interface ServerTransport {
  readonly peerConnections: ServerLinks;
  /** Starts to listen. Resolves with the address. */
  start(): Promise<Endpoint>;
  /** Connections that state this node id, the newest first. Includes the agent in this process. */
  agents(nodeId: string): readonly AgentConnection[];
  /** How much of the limits of the listener is used. A transport without a listener has none. */
  usages?(): ServerUsages;
  /** Called when this server has joined a cluster. */
  announceCluster(clusterId: string): void;
  stop(): Promise<void>;
}

/** What the transport needs from the server. */
export interface TransportHost {
  readonly handlers: RpcHandlers;
  /** Called for each connection, because the cluster id can change. */
  identity(): RpcPeer;
  /** A connection of an agent or a server has closed. */
  onClosed(peer: RpcPeer): void;
}

/** The part of the data directory (`proto/store/data-dir.ts`) that a server uses. */
export interface ServerFolder {
  readonly meta: { readonly nodeId: string; readonly [key: string]: unknown };
  part(name: 'raft' | 'events' | 'snapshots'): string;
  /** Durable when it resolves. */
  update(change: Record<string, unknown>): Promise<void>;
}
