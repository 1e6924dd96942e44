/**
 * HTTP and HTTPS on the remote port, up to the request for a WebSocket. No answer names the program or the
 * server.
 */

import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import tls from 'node:tls';
import { HandshakeError } from '../rpc/handshake/handshake-error.ts';
import type { OnSocket } from '../rpc/tcp.ts';
import { tlsHandshakeByte } from '../rpc/tls.ts';
import { type BudgetedConnection, waitForTurn } from '../runtime/listeners/connection-budget.ts';
import { PortQueue } from '../runtime/listeners/time-budget.ts';
import { asksForWebSocket, nodeHttp } from '../runtime/network/node-http.ts';
import { peerOf } from '../runtime/network/sockets.ts';
import { type Deadline, startDeadline } from './deadline.ts';
import { handshakeOf, portContext } from './inner-tls.ts';
import type { RemotePortEvents } from './network.ts';
import { healthPath, type Refusal, refusalHeader } from './upgrade.ts';

export type OnUpgrade = (request: IncomingMessage, head: Buffer, budgeted: BudgetedConnection) => void;

/** Health checks have their own queue, so that a proxy does not give up a server because of other requests. */
const queues = { health: new PortQueue(), refusals: new PortQueue() };

const refusals: Readonly<Record<Refusal, readonly [status: number, text: string]>> = {
  'missing-upgrade': [426, 'The header "Upgrade: websocket" is missing. A proxy may have dropped it.'],
  'missing-connection': [426, 'The header "Connection: Upgrade" is missing. A proxy may have dropped it.'],
  'missing-subprotocol': [403, 'The header "Sec-WebSocket-Protocol" is missing.'],
  'unknown-subprotocol': [403, 'The subprotocol is unknown.'],
};

/**
 * Returns the function that takes each accepted socket. A connection serves one request. Port scans and the
 * health checks of proxies are normal here, so a connection that ends without asking for a WebSocket is not
 * reported.
 */
export function acceptHttp(
  certificate: tls.SecureContextOptions,
  { hasLeader, onRejected }: Pick<RemotePortEvents, 'hasLeader' | 'onRejected'>,
  onUpgrade: OnUpgrade,
): OnSocket {
  const secureContext = portContext(certificate);
  /** The connections whose request has not arrived yet. */
  const waiting = new WeakMap<Socket, { budgeted: BudgetedConnection; deadline: Deadline }>();
  const take = ({ socket }: IncomingMessage) => {
    const found = waiting.get(socket);
    if (!waiting.delete(socket)) socket.destroy();
    return found;
  };
  const options = { requireHostHeader: false, shouldUpgradeCallback: asksForWebSocket };
  const server = nodeHttp.createServer(options, (request) => {
    if (take(request) === undefined) return;
    const { socket, headers, url = '' } = request;
    if (headers['sec-websocket-key'] !== undefined) {
      const refusal = asksForWebSocket(request) ? 'missing-connection' : 'missing-upgrade';
      const remote = peerOf(socket);
      onRejected(remote, new HandshakeError('invalid', 'PROTOCOL', refusals[refusal][1]));
      refuseUpgrade(socket, refusal);
    } else if (url.split('?')[0]!.endsWith(healthPath))
      void respond(queues.health, socket, hasLeader() ? 200 : 503);
    else void respond(queues.refusals, socket, 404);
  });
  server.on('upgrade', (request: IncomingMessage, socket: Socket, head: Buffer) => {
    const found = take(request);
    if (found === undefined || socket.destroyed) return;
    found.deadline.cancel();
    onUpgrade(request, head, found.budgeted);
  });
  return (socket, budgeted) => {
    const deadline = startDeadline(socket);
    const serve = (connection: Socket) => {
      waiting.set(connection, { budgeted, deadline });
      server.emit('connection', connection);
      connection.resume();
    };
    socket.on('error', ignore);
    socket.once('data', (chunk: Buffer) => {
      socket.pause();
      if (chunk[0] !== tlsHandshakeByte) {
        socket.unshift(chunk);
        return serve(socket);
      }
      budgeted.queueForTls(chunk, () => {
        const secured = new tls.TLSSocket(socket, { isServer: true, secureContext });
        handshakeOf(secured, 'secure').then(
          () => serve(secured),
          () => socket.destroy(),
        );
      });
    });
  };
}

function ignore(): void {}

export function refuseUpgrade(socket: Socket, refusal: Refusal): void {
  const [status, text] = refusals[refusal];
  void respond(queues.refusals, socket, status, `${text}\n`, [
    `${refusalHeader}: ${refusal}`,
    'Content-Type: text/plain',
  ]);
}

/** Writes to the socket itself, because Node.js has no response object for a request with `Upgrade`. */
async function respond(
  queue: PortQueue,
  socket: Socket,
  status: number,
  body = '',
  headers: readonly string[] = [],
): Promise<void> {
  // No budget would count the data that a caller sends while it waits.
  socket.on('data', () => socket.destroy());
  if (!(await waitForTurn(queue, socket))) return;
  const statusLine = `HTTP/1.1 ${status} ${nodeHttp.STATUS_CODES[status]}`;
  const lines = [statusLine, ...headers, `Content-Length: ${body.length}`, 'Connection: close'];
  socket.end(`${lines.join('\r\n')}\r\n\r\n${body}`, () => socket.destroy());
}
