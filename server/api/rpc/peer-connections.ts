/**
 * Connections to the other servers by id. Their addresses come from the Raft configuration and from gossip
 * and can change.
 */
import { ExpectedError } from '../../../proto/errors.ts';
import type { RaftMessage, ServerId } from '../../../proto/raft/raft.ts';
import type { RpcHost } from '../../../proto/rpc/client.ts';
import type { RpcConnection } from '../../../proto/rpc/connection.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import { type OnDialed, PeerConnection, rpcVia } from './peer-connection.ts';

/** Maximum number of peers. It limits the memory that callers with invented server ids can use up. */
const peersMax = 256;

export class PeerConnections {
  readonly #host: RpcHost;
  readonly #onDialed: OnDialed | undefined;
  readonly #peers = new Map<ServerId, PeerConnection>();
  #stopped = false;

  constructor(host: RpcHost, onDialed?: OnDialed) {
    this.#onDialed = onDialed;
    this.#host = host;
  }

  /** Sets the address of a server and connects to it if necessary. Ignores our own id. */
  setAddress(id: ServerId, address: Endpoint, trusted?: Endpoint): void {
    if (id !== this.#host.identity().nodeId) this.#peer(id)?.setAddress(address, trusted);
  }

  /** Closes the connection to a removed server. */
  forget(id: ServerId): void {
    const peer = this.#peers.get(id);
    this.#peers.delete(id);
    void peer?.stop();
  }

  /** Decides whether a new connection with this server id is allowed, see `HandshakeHost.admit`. */
  async admit(id: ServerId, nonce: string): Promise<void> {
    await this.#peers.get(id)?.admit(nonce);
  }

  /** Adopts a connection that another server has opened to this server. */
  use(connection: RpcConnection): void {
    const peer = this.#peer(connection.peer.nodeId);
    if (peer === undefined) void connection.close();
    else peer.use(connection);
  }

  /** Sends Raft messages in order. Messages that cannot be sent soon are dropped. */
  send(to: ServerId, messages: readonly RaftMessage[]): void {
    this.#peers.get(to)?.send(messages);
  }

  /**
   * Returns an `Rpc` for calling another server. Its calls reject with CONNECTION_LOST if there is no
   * connection and none is being opened.
   */
  rpc(to: ServerId): Rpc {
    if (this.#stopped) throw new ExpectedError('STOPPING', 'this server is stopping');
    // The id may come from gossip. An unknown id gets no entry, so that invented ids cannot take the room of
    // real servers.
    return rpcVia({
      connection: () => (this.#peers.get(to) ?? new PeerConnection(to, this.#host)).connection(),
    });
  }

  isConnected(to: ServerId): boolean {
    return this.#peers.get(to)?.connected === true;
  }

  /** Servers with a usable connection. */
  connected(): readonly ServerId[] {
    return [...this.#peers].filter(([, peer]) => peer.connected).map(([id]) => id);
  }

  announceCluster(clusterId: string): void {
    for (const peer of this.#peers.values()) peer.announceCluster(clusterId);
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await Promise.all([...this.#peers.values()].map((peer) => peer.stop()));
  }

  #peer(id: ServerId): PeerConnection | undefined {
    if (this.#stopped) return undefined;
    let peer = this.#peers.get(id);
    if (peer === undefined && this.#peers.size < peersMax) {
      peer = new PeerConnection(id, this.#host, this.#onDialed);
      this.#peers.set(id, peer);
    }
    return peer;
  }
}
