/**
 * The remote port of a server. It is meant to be open to the internet, so it tells a stranger nothing
 * (`upgrade.ts`).
 *
 *     TCP ─▶ TLS, if the first byte says so ─▶ HTTP request ─▶ WebSocket ─▶ mutual TLS ─▶ RPC or enrollment
 *     └───────────── budget of the port ─────────────────┘    └─── budget for callers that know the CA ───┘
 *
 * A budget tells callers apart by their address, and behind a reverse proxy all have the same. With a budget
 * of their own, the agents do not compete with a flood that comes through the same proxy.
 */

import { X509Certificate } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { type WebSocket, WebSocketServer } from 'ws';
import { fingerprintOf } from '../enrollment/join-token.ts';
import { messageOf } from '../errors.ts';
import type { StreamServer } from '../rpc/byte-stream.ts';
import { HandshakeError } from '../rpc/handshake/handshake-error.ts';
import { listenTcp, type OnSocket } from '../rpc/tcp.ts';
import type { Endpoint } from '../runtime/host.ts';
import { type BudgetedConnection, ConnectionBudget } from '../runtime/listeners/connection-budget.ts';
import { connectionLimit } from '../runtime/listeners/connection-limit.ts';
import { peerOf } from '../runtime/network/sockets.ts';
import { startDeadline } from './deadline.ts';
import { acceptHttp, refuseUpgrade } from './http-listener.ts';
import { type Acceptor, acceptTls, innerTlsVersion, portContext } from './inner-tls.ts';
import { InputPacer } from './input-pacer.ts';
import type { RemotePortEvents } from './network.ts';
import { type Purpose, subprotocolOf } from './upgrade.ts';
import { streamOf, webSocketOptions } from './websocket-stream.ts';

/** Certificates and keys in PEM format. */
export interface PortCertificates {
  readonly ca: string;
  /** For HTTPS. Agents do not verify it. */
  readonly outer: { readonly cert: string; readonly key: string };
  /** Signed by the CA, for `remotePortName`. */
  readonly inner: { readonly cert: string; readonly key: string };
}

/**
 * Limits for callers that know the CA but have not authenticated yet. After a reload of a reverse proxy, all
 * its agents come at once from one address, and wait here for their turn. A turn may take many seconds on a
 * slow link or a busy server, and closing it then would only waste the work that was done.
 */
const limits = {
  connectionsMax: Math.min(4_096, connectionLimit.max('remote') / 3),
  bytesMax: 16 * 1024 * 1024,
  tlsGraceMs: 15_000,
};

/**
 * How many WebSocket messages and pings a caller may send without a certificate of the CA, because the time
 * budget does not count their parsing. TLS and an enrollment need only a few.
 */
const unverifiedMessagesMax = 64;

/** Opens the port, or rejects with a Node.js error (`EADDRINUSE` …). */
export async function listenRemote(
  at: Endpoint,
  certificates: PortCertificates,
  events: RemotePortEvents,
  limit = connectionLimit,
): Promise<StreamServer> {
  const port = new RemotePort(certificates, events);
  const accept = acceptHttp(certificates.outer, events, (request, head, budgeted) =>
    port.upgrade(request, head, budgeted),
  );
  // A full port closes a connection before any handshake, so that the agent or its reverse proxy tries
  // another server.
  const admit: OnSocket = (socket, budgeted) => {
    // A server that is still loading can answer no agent, and their handshakes would take the time that it
    // needs to load.
    if (events.isLoading()) socket.destroy();
    else if (limit.admit('remote', socket)) accept(socket, budgeted);
    else budgeted.evict(`the port has reached its limit of ${limit.max('remote')} connections`);
  };
  const server = await listenTcp(at, admit, events.onRejected);
  return {
    address: server.address,
    close() {
      port.budget.closeAll();
      return server.close();
    },
  };
}

class RemotePort {
  readonly budget: ConnectionBudget;
  readonly #events: RemotePortEvents;
  readonly #acceptor: Acceptor;
  readonly #purposes: ReadonlyMap<string, Purpose>;
  readonly #pacer = new InputPacer();
  readonly #webSockets = new WebSocketServer({ ...webSocketOptions, noServer: true, clientTracking: false });

  constructor({ ca, inner }: PortCertificates, events: RemotePortEvents) {
    this.#events = events;
    this.#acceptor = {
      secureContext: portContext({ ...inner, ca: [], minVersion: innerTlsVersion }),
      caKey: new X509Certificate(ca).publicKey,
    };
    const purposes = ['rpc', 'enroll'] as const;
    this.#purposes = new Map(purposes.map((each) => [subprotocolOf(each, fingerprintOf(ca)), each]));
    this.budget = new ConnectionBudget(
      () => limits,
      (remote, reason) =>
        events.onRejected(remote, new HandshakeError('too_many_connections', 'BUSY', reason)),
    );
  }

  upgrade(request: IncomingMessage, head: Buffer, asStranger: BudgetedConnection): void {
    const { socket } = request;
    const remote = peerOf(socket);
    const subprotocol = request.headers['sec-websocket-protocol'];
    const purpose = this.#purposes.get(subprotocol ?? '');
    if (purpose === undefined) {
      refuseUpgrade(socket, subprotocol === undefined ? 'missing-subprotocol' : 'unknown-subprotocol');
      const text = 'it asked for a WebSocket, but is no agent of this cluster';
      this.#events.onRejected(remote, new HandshakeError('foreign_cluster', 'FOREIGN_CLUSTER', text));
      return;
    }
    const budgeted = asStranger.moveTo(this.budget, socket);
    const deadline = startDeadline(socket);
    // A caller waits before the upgrade, because then it holds the least memory.
    budgeted.queueForTls(head, () => {
      deadline.restart();
      this.#webSockets.handleUpgrade(request, socket, Buffer.alloc(0), (webSocket) => {
        void this.#secure(webSocket, socket, remote, budgeted, purpose).finally(deadline.cancel);
      });
    });
  }

  async #secure(
    webSocket: WebSocket,
    socket: Socket,
    remote: Endpoint,
    budgeted: BudgetedConnection,
    purpose: Purpose,
  ): Promise<void> {
    const { onStream, onEnrollment, onRejected } = this.#events;
    const reject = (text: string) => onRejected(remote, new HandshakeError('tls', 'PROTOCOL', text));
    let messages = 0;
    const count = () => {
      if (++messages > unverifiedMessagesMax) budgeted.evict('it sent too much before it authenticated');
    };
    webSocket.on('message', count).on('ping', count).on('pong', count);
    // Whatever arrives may stay in a buffer of the WebSocket, of TLS or of the RPC handshake.
    socket.on('data', (chunk: Buffer) => budgeted.hold(chunk.length)).resume();
    const stream = await acceptTls(streamOf(webSocket, this.#pacer), remote, budgeted, this.#acceptor).catch(
      (error) => {
        socket.destroy();
        // A connection that just ends is nobody's fault: a proxy has reloaded, or the agent has kept another
        // connection.
        if (error?.code !== 'ECONNRESET') reject(`TLS: ${messageOf(error).trim()}`);
      },
    );
    if (stream === undefined) return;
    if (purpose === 'enroll') onEnrollment(stream);
    else if (stream.certificate?.()?.validUntilWallMs !== undefined) {
      webSocket.off('message', count).off('ping', count).off('pong', count);
      onStream(stream);
    } else {
      stream.destroy();
      reject('it showed no certificate that the CA of this cluster has signed');
    }
  }
}
