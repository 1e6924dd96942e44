/**
 * The RPC server: accepts connections, performs their handshakes and keeps track of them. Rejected
 * connections are reported with their reason. Until its handshake is complete, a connection counts against
 * the port's limits for unauthenticated connections (`proto/rpc/tcp.ts`).
 */

import { ExpectedError } from '../../../proto/errors.ts';
import type { RemoteNetwork, ServerStatus } from '../../../proto/remote/network.ts';
import type { ByteStream, StreamServer } from '../../../proto/rpc/byte-stream.ts';
import type { RpcHost } from '../../../proto/rpc/client.ts';
import { RpcConnection } from '../../../proto/rpc/connection.ts';
import { type HandshakeResult, handshake } from '../../../proto/rpc/handshake/handshake.ts';
import { HandshakeError, type HandshakeErrorReason } from '../../../proto/rpc/handshake/handshake-error.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import type { ConnectionLimit } from '../../../proto/runtime/listeners/connection-limit.ts';
import { HostBudgets } from './host-budgets.ts';

export interface RejectedConnection {
  readonly remote: Endpoint;
  /** Whether the connection came to the remote port. */
  readonly isRemote: boolean;
  readonly reason: HandshakeErrorReason;
  /** The message for the log. */
  readonly detail: string;
  /** Name of the caller if its handshake had succeeded, otherwise null. */
  readonly node: string | null;
}

export interface ListenerOptions {
  readonly at: Endpoint;
  /** Limits the client agents on the RPC port. The remote port counts its own sockets. Default: no limit. */
  readonly limit?: ConnectionLimit;
  readonly onConnection?: (connection: RpcConnection) => void;
  /**
   * Called with each connection of a host that wants to enroll, and responsible for closing it. By default,
   * such connections are refused.
   */
  readonly onEnrollment?: ((stream: ByteStream) => void) | undefined;
  readonly onRejected?: (rejected: RejectedConnection) => void;
}

export class RpcListener {
  readonly #host: RpcHost;
  readonly #options: ListenerOptions;
  readonly #connections = new Set<RpcConnection>();
  readonly #budgets = new HostBudgets();
  readonly #handshakes = new Set<ByteStream>();
  #lastConnectionId = 0;
  #server: StreamServer | undefined;
  readonly #remoteServers: StreamServer[] = [];
  #stopping = false;

  constructor(host: RpcHost, options: ListenerOptions) {
    this.#host = host;
    this.#options = options;
  }

  /** Starts listening and returns the actual address. Rejects with a Node.js error (`EADDRINUSE` …). */
  async start(): Promise<Endpoint> {
    const server = await this.#host.network.listen(
      this.#options.at,
      (stream) => void this.#accept(stream),
      (remote, error) => this.#reportRejected({ remote }, error),
      this.#options.onEnrollment,
    );
    this.#server = server;
    return server.address;
  }

  /** Also accepts the connections of a remote port. Resolves and rejects like `start`. */
  async listenRemote(network: RemoteNetwork, at: Endpoint, status: ServerStatus): Promise<Endpoint> {
    const server = await network.listen(at, {
      onStream: (stream) => void this.#accept(stream),
      onEnrollment: this.#options.onEnrollment ?? ((stream) => stream.destroy()),
      onRejected: (remote, error) => this.#reportRejected({ remote, isRemote: true }, error),
      ...status,
    });
    this.#remoteServers.push(server);
    return server.address;
  }

  get hasRemotePort(): boolean {
    return this.#remoteServers.length > 0;
  }

  /** Stops listening on the remote port at once. The promise may wait for its connections to end. */
  async closeRemotePort(): Promise<void> {
    await Promise.all(this.#remoteServers.splice(0).map((server) => server.close()));
  }

  /** The connections that have completed their handshake. */
  get connections(): ReadonlySet<RpcConnection> {
    return this.#connections;
  }

  /** Tells all connected peers the cluster id, once it has become known. */
  announceCluster(clusterId: string): void {
    for (const connection of this.#connections) connection.announceCluster(clusterId);
  }

  /** Closes all connections; pending calls may finish within `drainMs`. */
  async stop(drainMs = 0): Promise<void> {
    this.#stopping = true;
    const closed = Promise.all([this.#server?.close(), this.closeRemotePort()]);
    for (const stream of this.#handshakes) stream.destroy();
    await Promise.all([...this.#connections].map((connection) => connection.close(drainMs)));
    await closed;
  }

  async #accept(stream: ByteStream): Promise<void> {
    this.#handshakes.add(stream);
    try {
      const result = await handshake(stream, 'listener', {
        ...this.#host,
        hasRoomForAgent: () => stream.isRemote || (this.#options.limit?.hasRoom('rpc') ?? true),
      });
      stream.budgeted?.release();
      this.#add(
        result.peer.kind === 'server'
          ? new RpcConnection(stream, 'listener', result, this.#host)
          : this.#connectClient(stream, result),
        stream,
      );
    } catch (error) {
      // Do not report a connection that was closed for exceeding the limits for unauthenticated connections,
      // because the code that enforces those limits reports it itself.
      if (!(stream.budgeted?.isEvicted && error instanceof HandshakeError))
        this.#reportRejected(stream, error);
    } finally {
      this.#handshakes.delete(stream);
    }
  }

  #connectClient(stream: ByteStream, result: HandshakeResult): RpcConnection {
    // Group connections by host, so that limits apply per host. Only a host enrolled with a join token has a
    // certificate that proves its name. Other agents may share an address and a certificate, so they are told
    // apart by their address plus the name and id that they claim.
    const key =
      stream.certificate?.()?.enrolledAs ?? `${stream.remote.host} ${result.peer.node} ${result.peer.nodeId}`;
    this.#lastConnectionId += 1;
    const numbered = { ...result, peer: { ...result.peer, connectionId: this.#lastConnectionId } };
    const connection = new RpcConnection(stream, 'listener', numbered, {
      ...this.#host,
      client: { hostKey: key, reserve: (...request) => this.#budgets.reserve(key, ...request) },
    });
    this.#budgets.add(key, connection);
    return connection;
  }

  #add(connection: RpcConnection, stream: ByteStream): void {
    this.#connections.add(connection);
    const limit = stream.isRemote ? undefined : this.#options.limit;
    limit?.add('rpc');
    void connection.closed.then((reason) => {
      this.#connections.delete(connection);
      limit?.remove('rpc');
      if (reason instanceof HandshakeError) this.#reportRejected(stream, reason, connection.peer.node);
    });
    if (this.#stopping) void connection.close();
    else this.#options.onConnection?.(connection);
  }

  #reportRejected(
    { remote, isRemote = false }: Pick<ByteStream, 'remote' | 'isRemote'>,
    error: unknown,
    node: string | null = null,
  ): void {
    if (!(error instanceof ExpectedError)) throw error;
    if (this.#stopping) return;
    const reason = error instanceof HandshakeError ? error.reason : 'protocol';
    // On the remote port a connection that just ends is nobody's fault: a proxy reloads, or the agent keeps
    // another one.
    if (isRemote && reason === 'incomplete') return;
    this.#options.onRejected?.({ remote, isRemote, reason, detail: error.message, node });
  }
}
