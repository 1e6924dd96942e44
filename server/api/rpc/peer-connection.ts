/**
 * The connection to one other server. It is reopened for as long as that server's address is known.
 *
 *     idle ──address──▶ dialing ──▶ connected ──lost──▶ waiting ──▶ dialing …
 *
 * Both servers dial each other. If that results in two connections, both sides keep the connection that the
 * server with the lower id dialed, so they need not negotiate. A connection to an earlier process of the peer
 * is always replaced.
 */

import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import { packMessage } from '../../../proto/raft/encoding.ts';
import type { RaftMessage, ServerId } from '../../../proto/raft/raft.ts';
import { connectRpc, type RpcHost } from '../../../proto/rpc/client.ts';
import type { RpcConnection } from '../../../proto/rpc/connection.ts';
import { HandshakeError } from '../../../proto/rpc/handshake/handshake-error.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import type { Endpoint, Timer } from '../../../proto/runtime/host.ts';
import { afterRunning } from '../../../proto/runtime/tasks/running-time.ts';
import { Backoff } from '../../../proto/runtime/tasks/tasks.ts';

/** Shortest and longest wait between two attempts. */
const redialMsMin = 50;
const redialMsMax = 1_000;
/**
 * Maximum number of batches of Raft messages that wait while the connection is being opened. The oldest are
 * dropped, which is safe because Raft resends its messages.
 */
const batchesWaitingMax = 64;
/** Raft messages are dropped when this many bytes are waiting for a slow peer. */
const waitingBytesMax = 16 * 1024 * 1024;

/**
 * When a new process connects with the id of an already connected server, this is how long the old process
 * has to answer before the new process replaces it. A server that is slower than this would also lose an
 * election.
 */
const answerMsMax = 1_000;

/** For how long only the trusted address of a server is dialed, if gossip names another address. */
const trustedAloneMs = 1_000;

/** Time for pending calls on a connection that was replaced. */
const drainMs = 2_000;

export type OnDialed = (connection: RpcConnection) => void;

export class PeerConnection {
  readonly #id: ServerId;
  readonly #host: RpcHost;
  readonly #onDialed: OnDialed;
  #address: Endpoint | undefined;
  #trusted: Endpoint | undefined;
  #connection: RpcConnection | undefined;
  /** The address of each connection that this side has opened. */
  readonly #dialedAt = new WeakMap<RpcConnection, Endpoint>();
  #dialing: Promise<RpcConnection> | undefined;
  #redial: Timer | undefined;
  readonly #backoff = new Backoff({ firstMs: redialMsMin, maxMs: redialMsMax });
  #batches: Array<readonly RaftMessage[]> = [];
  #stopped = false;
  /** Why the last attempt failed, for error messages. */
  #lastError = '';
  readonly #abort = new AbortController();

  /** `onDialed` is called with each connection that this side has opened. */
  constructor(id: ServerId, host: RpcHost, onDialed: OnDialed = () => {}) {
    this.#onDialed = onDialed;
    this.#id = id;
    this.#host = host;
  }

  get connected(): boolean {
    return this.#connection?.usable === true;
  }

  /**
   * With `trusted`, each attempt dials that address first, and `address` only if `trusted` fails or is slow.
   */
  setAddress(address: Endpoint, trusted?: Endpoint): void {
    this.#trusted = trusted;
    if (isSame(this.#address, address)) return;
    this.#address = address;
    this.#backoff.reset();
    this.#redial?.cancel();
    this.#redial = undefined;
    this.#dial();
  }

  send(messages: readonly RaftMessage[]): void {
    const connection = this.#connection;
    if (connection?.usable && connection.waitingBytes < waitingBytesMax) {
      connection.send('raft.messages', { messages: messages.map(packMessage) });
      // The other server can then write or apply the entries while this one does the same.
      connection.flush();
    } else if (this.#dialing !== undefined) {
      this.#batches.push(messages);
      if (this.#batches.length > batchesWaitingMax) this.#batches.shift();
    }
  }

  /**
   * Returns the current connection, waiting for it if it is being opened. Rejects with CONNECTION_LOST if
   * there is none.
   */
  async connection(): Promise<RpcConnection> {
    if (!this.connected) await this.#dialing?.catch(() => {});
    if (this.#connection?.usable) return this.#connection;
    throw new ExpectedError(
      'CONNECTION_LOST',
      `rpc error: no connection to server ${this.#id}${this.#lastError}`,
    );
  }

  /**
   * Decides during a handshake whether a further connection with this peer's server id is allowed. As long as
   * the already connected process answers, only that process may open more connections, because a copy of the
   * server could vote a second time in a Raft election. Rejects with NODE_ID_IN_USE.
   */
  async admit(nonce: string): Promise<void> {
    const current = this.#connection;
    if (current === undefined || !current.usable) return;
    const abort = new AbortController();
    const timer = afterRunning(this.#host.clock, answerMsMax, () => abort.abort());
    try {
      if (await current.hasSeen(nonce, abort.signal)) return;
    } catch (error) {
      if (!isExpected(error)) throw error;
      // The connected process has ended or hangs, so the new connection may replace it.
      void current.close();
      return;
    } finally {
      timer.cancel();
    }
    const { host } = current.remote;
    const text = `the id of server ${current.peer.node} (${host}) is used by another process: its machine or data directory was copied`;
    throw new HandshakeError('id_in_use', 'NODE_ID_IN_USE', text);
  }

  /** Adopts a new connection, opened by either side, unless the current connection is preferred. */
  use(connection: RpcConnection): void {
    if (this.#stopped || !connection.usable || !this.#isPreferred(connection)) {
      void connection.close(drainMs);
      return;
    }
    const former = this.#connection;
    this.#connection = connection;
    this.#backoff.reset();
    connection.onUnusable(() => this.#onUnusable(connection));
    if (former !== undefined) void former.close(drainMs);
    for (const messages of this.#batches.splice(0)) this.send(messages);
  }

  announceCluster(clusterId: string): void {
    this.#connection?.announceCluster(clusterId);
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#abort.abort();
    this.#redial?.cancel();
    await this.#connection?.close();
  }

  #isPreferred(candidate: RpcConnection): boolean {
    const current = this.#connection;
    if (current === undefined || !current.usable) return true;
    if (current.peerInstance !== candidate.peerInstance) return true;
    return this.#rank(candidate) >= this.#rank(current);
  }

  #rank(connection: RpcConnection): number {
    const dialer = connection.dialed ? this.#host.identity().nodeId : this.#id;
    const other = connection.dialed ? this.#id : this.#host.identity().nodeId;
    return dialer < other ? 1 : 0;
  }

  #onUnusable(connection: RpcConnection): void {
    if (connection !== this.#connection) return;
    this.#connection = undefined;
    this.#dialLater();
  }

  /**
   * A connection through an address from gossip may pass a stolen host, so it lasts only until the trusted
   * address works.
   */
  #needsDial(): boolean {
    if (!this.#connection?.usable) return true;
    const dialedAt = this.#dialedAt.get(this.#connection);
    return dialedAt !== undefined && this.#trusted !== undefined && !isSame(this.#trusted, dialedAt);
  }

  #dial(): void {
    const address = this.#address;
    if (address === undefined || this.#stopped || !this.#needsDial() || this.#dialing !== undefined) return;
    const trusted = this.#trusted ?? address;
    this.#dialing =
      this.connected || isSame(trusted, address)
        ? this.#connectTo(trusted)
        : this.#connectToEither(address, trusted);
    this.#dialing.then(
      (connection) => {
        this.#dialing = undefined;
        this.#onDialed(connection);
        this.use(connection);
        if (this.#needsDial()) this.#dialLater();
      },
      (error: unknown) => {
        this.#dialing = undefined;
        this.#batches = [];
        if (!isExpected(error)) throw error;
        this.#lastError = `: ${error.message}`;
        // Only react if the peer rejected this server's id. A `HandshakeError` means the opposite: this
        // server rejected the peer.
        if (error.code === 'NODE_ID_IN_USE' && !(error instanceof HandshakeError)) this.#host.onIdInUse?.();
        if (this.#needsDial()) this.#dialLater();
      },
    );
  }

  async #connectToEither(address: Endpoint, trusted: Endpoint): Promise<RpcConnection> {
    // A false address can forward to the real server, and would then control the connection or make that
    // server replace it.
    const toTrusted = this.#connectTo(trusted);
    const early = await new Promise<RpcConnection | null>((resolve) => {
      const timer = afterRunning(this.#host.clock, trustedAloneMs, () => resolve(null));
      void toTrusted.then(resolve, () => resolve(null)).finally(() => timer.cancel());
    });
    if (early !== null || this.#stopped) return toTrusted;
    const attempts = [toTrusted, this.#connectTo(address)];
    const first = await Promise.any(attempts).catch(({ errors }: AggregateError) =>
      Promise.reject(errors[0]),
    );
    for (const attempt of attempts)
      attempt.then((other) => (other === first ? undefined : other.close())).catch(() => {});
    return first;
  }

  async #connectTo(address: Endpoint): Promise<RpcConnection> {
    const wrongPeer = (id: string) =>
      new ExpectedError(
        'CONNECTION_LOST',
        `rpc error: ${address.host}:${address.port} is server ${id}, not ${this.#id}`,
      );
    // Gossip can announce any id at the address of a real server. If the handshake were completed, that
    // server would replace its working connection to this server with the new one.
    const admit = async (id: string, nonce: string) => {
      if (id !== this.#id) throw wrongPeer(id);
      await this.#host.admit?.(id, nonce);
    };
    const connection = await connectRpc(address, { ...this.#host, admit }, { signal: this.#abort.signal });
    this.#dialedAt.set(connection, address);
    // `admit` is not called for a peer that says that it is a client agent.
    if (connection.peer.nodeId === this.#id) return connection;
    void connection.close();
    throw wrongPeer(connection.peer.nodeId);
  }

  #dialLater(): void {
    if (this.#stopped) return;
    const waitMs = this.#backoff.nextMs() * (0.5 + this.#host.random.unit());
    this.#redial?.cancel();
    this.#redial = this.#host.clock.after(waitMs, () => this.#dial());
  }
}

function isSame(one: Endpoint | undefined, other: Endpoint): boolean {
  return one?.host === other.host && one.port === other.port;
}

/** RPC over the current connection of a peer. */
export function rpcVia(peer: Pick<PeerConnection, 'connection'>): Rpc {
  return {
    async call(method, params, options) {
      const connection = await peer.connection();
      return connection.call(method, params, options);
    },
    async *stream(method, params, options) {
      const connection = await peer.connection();
      yield* connection.stream(method, params, options);
    },
    send(method, params) {
      peer.connection().then(
        (connection) => connection.send(method, params),
        () => {},
      );
    },
  };
}
