/** The HTTP API over TLS. A renewed certificate is used from the next connection on; open connections continue. */
import type { Server, ServerOptions } from 'node:http';
import { createServer } from 'node:https';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import type { HttpsCertificates } from '../config/https-certificates.ts';

export interface HttpsOptions {
  /** Another object when the files were read again. */
  readonly certificates: () => HttpsCertificates | null;
  /** Only accept clients with a certificate of the CA. */
  readonly verifyIncoming: boolean;
}

const handshakeTimeoutMs = 10_000;
const httpRequest =
  'HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\nthis port needs HTTPS: use https:// in the address\n';

export function createHttpsServer(
  options: ServerOptions,
  { certificates, verifyIncoming }: HttpsOptions,
): Server {
  let used = certificates();
  const server = createServer({
    ...options,
    ...used,
    requestCert: verifyIncoming,
    rejectUnauthorized: verifyIncoming,
    handshakeTimeout: handshakeTimeoutMs,
  });
  /** By address. The handshake hides the socket on which a client without TLS can be answered. */
  const handshakes = new Map<string, Socket>();
  const end = (socket: Socket) => handshakes.delete(addressOf(socket));
  // Before the listener of Node.js, which starts the handshake.
  server.prependListener('connection', (socket: Socket) => {
    const current = certificates();
    if (current !== null && current !== used) {
      used = current;
      server.setSecureContext(current);
    }
    const address = addressOf(socket);
    handshakes.set(address, socket);
    socket.once('close', () => handshakes.delete(address));
  });
  server.on('secureConnection', end);
  server.on('tlsClientError', (error: NodeJS.ErrnoException, secured: TLSSocket) => {
    if (error.code === 'ERR_SSL_HTTP_REQUEST') handshakes.get(addressOf(secured))?.end(httpRequest);
    end(secured);
  });
  return server;
}

function addressOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`;
}
