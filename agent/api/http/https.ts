/**
 * The HTTP API over TLS. A renewed certificate is used from the next connection on; open connections
 * continue.
 */
import type { Server, ServerOptions } from 'node:http';
import { createServer } from 'node:https';
import type { Socket } from 'node:net';
import type { ConnectionBudget } from '../../../proto/runtime/listeners/connection-budget.ts';
import { freeBuffer } from '../../../proto/runtime/listeners/free-buffer.ts';
import { listenerTlsOptions } from '../../../proto/runtime/listeners/tls-options.ts';
import type { HttpsCertificates } from '../../config/https-certificates.ts';

export interface HttpsOptions {
  /**
   * Returns the current certificates. The result is a new object each time the files have been read again.
   */
  readonly certificates: () => HttpsCertificates | null;
  /** If true, only clients with a certificate signed by the CA are accepted. */
  readonly verifyIncoming: boolean;
}

/** TLS 1.2 accepts a client's certificate only if its curve is in this list, and P-384 is common there. */
const tlsOptions = { ...listenerTlsOptions, ecdhCurve: `${listenerTlsOptions.ecdhCurve}:P-384` };
const handshakeTimeoutMs = 10_000;
const tlsHandshakeByte = 0x16;
const httpRequest =
  'HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\nthis port needs HTTPS: use https:// in the address\n';

export function createHttpsServer(
  options: ServerOptions,
  { certificates, verifyIncoming }: HttpsOptions,
  budget: ConnectionBudget,
): Server {
  let used = certificates();
  const server = createServer({
    ...options,
    ...used,
    ...tlsOptions,
    requestCert: verifyIncoming,
    rejectUnauthorized: verifyIncoming,
    handshakeTimeout: handshakeTimeoutMs,
  });
  // Node.js starts the TLS handshake in its own `connection` listeners. Remove them and call them later, so
  // that a handshake can wait until the memory budget for unauthenticated connections has room.
  const startHandshake = server.listeners('connection');
  server.removeAllListeners('connection');
  server.on('connection', (socket: Socket) => {
    const timer = setTimeout(() => socket.destroy(), handshakeTimeoutMs);
    socket.on('error', () => {}).once('close', () => clearTimeout(timer));
    socket.once('data', (chunk: Buffer) => {
      if (chunk[0] !== tlsHandshakeByte) return void socket.on('data', freeBuffer).end(httpRequest);
      budget.find(socket)?.queueForTls(chunk, () => {
        clearTimeout(timer);
        const current = certificates();
        if (current !== null && current !== used) {
          used = current;
          server.setSecureContext({ ...current, ...tlsOptions });
        }
        for (const listener of startHandshake) listener.call(server, socket);
      });
    });
  });
  // A verified client certificate counts as authentication, so the connection leaves the budget for
  // unauthenticated connections.
  if (verifyIncoming) server.on('secureConnection', (secured) => budget.find(secured)?.release());
  return server;
}
