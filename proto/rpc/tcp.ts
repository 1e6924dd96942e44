/** Byte streams over TCP. No other RPC file opens sockets. */
import net from 'node:net';
import { ExpectedError } from '../errors.ts';
import type { Endpoint } from '../runtime/host.ts';
import { type BudgetedConnection, ConnectionBudget } from '../runtime/listeners/connection-budget.ts';
import { connectionLimit } from '../runtime/listeners/connection-limit.ts';
import { connectTo, listenOptions, peerOf } from '../runtime/network/sockets.ts';
import type {
  ByteStream,
  ByteStreamEvents,
  OnRejected,
  PeerCertificate,
  StreamNetwork,
  StreamServer,
} from './byte-stream.ts';
import { HandshakeError } from './handshake/handshake-error.ts';

/** How long to wait for the other side to close after this side has closed, before destroying the socket. */
const lingerMs = 1_000;

export const tcp: StreamNetwork = {
  async dial(to, signal) {
    return new SocketStream(await dialTcp(to, signal));
  },
  listen(at, onStream, onRejected = () => {}) {
    return listenTcp(at, (socket, budgeted) => onStream(new SocketStream(socket, budgeted)), onRejected);
  },
};

/** Opens a TCP connection. On failure, rejects with CONNECTION_LOST and the system's error message. */
export function dialTcp(to: Endpoint, signal?: AbortSignal): Promise<net.Socket> {
  return whenConnected(connectTo(to).setNoDelay(), 'connect', `dial tcp ${to.host}:${to.port}`, signal);
}

/** Resolves with the socket after `event`. Rejects with CONNECTION_LOST and a message that names `step`. */
export function whenConnected(
  socket: net.Socket,
  event: 'connect' | 'secureConnect',
  step: string,
  signal?: AbortSignal,
): Promise<net.Socket> {
  return new Promise((resolve, reject) => {
    const giveUp = () => socket.destroy(new Error('cancelled'));
    const onFailure = (error: Error) => {
      signal?.removeEventListener('abort', giveUp);
      reject(new ExpectedError('CONNECTION_LOST', `rpc error: ${step}: ${error.message}`, { cause: error }));
    };
    socket.once('error', onFailure);
    socket.once(event, () => {
      socket.off('error', onFailure);
      signal?.removeEventListener('abort', giveUp);
      resolve(socket);
    });
    if (signal?.aborted) giveUp();
    else signal?.addEventListener('abort', giveUp, { once: true });
  });
}

/**
 * Limits for connections that have not finished the handshake. They must allow for a restart of the server,
 * after which all its agents reconnect at once.
 */
const limits = { connectionsMax: connectionLimit.reserved(1_024), bytesMax: 16 * 1024 * 1024 };

export type OnSocket = (socket: net.Socket, budgeted: BudgetedConnection) => void;

export function listenTcp(at: Endpoint, onSocket: OnSocket, onRejected: OnRejected): Promise<StreamServer> {
  const budget = new ConnectionBudget(
    () => limits,
    (remote, reason) => onRejected(remote, new HandshakeError('too_many_connections', 'BUSY', reason)),
  );
  return new Promise((resolve, reject) => {
    const server = net.createServer({ noDelay: true }, (socket) => onSocket(socket, budget.add(socket)));
    server.once('error', reject);
    server.listen(listenOptions(at), () => {
      server.off('error', reject);
      // A failed accept needs no action: the caller retries.
      server.on('error', () => {});
      const { address, port } = server.address() as net.AddressInfo;
      resolve({
        address: { host: address, port },
        // Resolves once all accepted sockets are closed. The owners of authenticated sockets must close those
        // themselves.
        close: () =>
          new Promise((closed) => {
            server.close(() => closed());
            budget.closeAll();
          }),
      });
    });
  });
}

/**
 * Adapts a connected socket to `ByteStream`. If the socket closes before `receive` is called, `onClose` is
 * still called afterwards.
 */
export class SocketStream implements ByteStream {
  readonly hasOwnChunks = true;
  readonly remote: Endpoint;
  readonly budgeted: BudgetedConnection | undefined;
  readonly mayBeServer: () => boolean;
  readonly certificate: () => PeerCertificate | null;
  readonly #socket: net.Socket;
  #events: ByteStreamEvents | undefined;
  #closed: { readonly error: Error | undefined } | undefined;
  #error: Error | undefined;

  constructor(
    socket: net.Socket,
    budgeted?: BudgetedConnection,
    mayBeServer = () => true,
    certificate = (): PeerCertificate | null => null,
  ) {
    this.budgeted = budgeted;
    this.certificate = certificate;
    this.mayBeServer = mayBeServer;
    this.#socket = socket;
    this.remote = peerOf(socket);
    socket.pause();
    socket.on('data', (chunk: Buffer) => this.#events?.onData(chunk));
    socket.on('drain', () => this.#events?.onDrain());
    socket.on('error', (error) => {
      this.#error = error;
    });
    socket.on('close', () => {
      this.#closed = { error: this.#error };
      this.#events?.onClose(this.#error);
    });
  }

  get bufferedBytes(): number {
    return this.#socket.writableLength;
  }

  receive(events: ByteStreamEvents): void {
    this.#events = events;
    this.#socket.resume();
    const closed = this.#closed;
    if (closed !== undefined) queueMicrotask(() => events.onClose(closed.error));
  }

  write(bytes: Uint8Array): void {
    if (this.#socket.writable) this.#socket.write(bytes);
  }

  end(): void {
    this.#socket.end();
    const timer = setTimeout(() => this.#socket.destroy(), lingerMs);
    this.#socket.once('close', () => clearTimeout(timer));
  }

  destroy(): void {
    this.#socket.destroy();
  }
}
