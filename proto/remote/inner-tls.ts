/**
 * The mutual TLS inside the WebSocket. Both ends verify the other's certificate here and not in OpenSSL,
 * because they accept some wrong dates: OpenSSL reports only the last of several errors, so "expired" can
 * hide a wrong signature. OpenSSL still verifies that the other side has the private key of its certificate.
 */
import { constants, type KeyObject, X509Certificate } from 'node:crypto';
import tls from 'node:tls';
import type { ByteStream, PeerCertificate } from '../rpc/byte-stream.ts';
import { SocketStream } from '../rpc/tcp.ts';
import { certificateOf, type Verification } from '../rpc/tls.ts';
import type { Endpoint } from '../runtime/host.ts';
import type { BudgetedConnection } from '../runtime/listeners/connection-budget.ts';
import { listenerTlsOptions } from '../runtime/listeners/tls-options.ts';
import type { WebSocketStream } from './websocket-stream.ts';

/**
 * The only name in the certificate of a remote port. TLS shows the certificate before the caller has
 * authenticated, so it names neither the server nor the datacenter. No certificate of a host has this name.
 */
export const remotePortName = 'remote-port.invalid';

export const innerTlsVersion = 'TLSv1.3';

class RemoteStream extends SocketStream {
  readonly isRemote = true;
  override readonly remote: Endpoint;
  readonly #lower: WebSocketStream;

  constructor(remote: Endpoint, lower: WebSocketStream, ...rest: ConstructorParameters<typeof SocketStream>) {
    super(...rest);
    this.remote = remote;
    this.#lower = lower;
  }

  get waitedMs(): number {
    return this.#lower.waitedMs;
  }
}

/**
 * Whether the other side has shown the certificate of a remote port that this CA has signed, whatever its
 * dates.
 */
function isPortOf(socket: tls.TLSSocket, ca: string): boolean {
  const raw = socket.getPeerCertificate()?.raw;
  const certificate = raw === undefined ? undefined : new X509Certificate(raw);
  if (!certificate?.verify(new X509Certificate(ca).publicKey)) return false;
  return certificate.checkHost(remotePortName, { subject: 'never', wildcards: false }) !== undefined;
}

export interface Credentials {
  /** The CA in PEM format. Without it, the server is not verified. */
  readonly ca?: string | undefined;
  /** The caller's certificate and private key, in PEM format. Default: none. */
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

/**
 * Performs the caller's handshake. Resolves with null if the other side is no remote port of the CA. The
 * dates of its certificate do not count, because a host may boot with a wrong clock, and every server has the
 * key of the CA anyway.
 */
export async function connectTls(
  socket: WebSocketStream,
  remote: Endpoint,
  { ca, cert, key }: Credentials,
): Promise<ByteStream | null> {
  const secured = tls.connect({
    socket,
    // With the CA here, OpenSSL would send it along, and the server would parse and keep a copy for each
    // connection.
    ca: [],
    cert,
    key,
    minVersion: innerTlsVersion,
    rejectUnauthorized: false,
  });
  await handshakeOf(secured, 'secureConnect');
  if (ca === undefined || isPortOf(secured, ca)) return new RemoteStream(remote, socket, secured);
  secured.destroy();
  return null;
}

export interface Acceptor {
  /**
   * The port's certificate. The context has no CA, so that TLS does not tell the caller which CA it expects.
   */
  readonly secureContext: tls.SecureContext;
  readonly caKey: KeyObject;
}

/**
 * Performs the port's handshake, and accepts any certificate or none. `PeerCertificate` says what the caller
 * has shown.
 */
export async function acceptTls(
  socket: WebSocketStream,
  remote: Endpoint,
  budgeted: BudgetedConnection,
  { secureContext, caKey }: Acceptor,
): Promise<ByteStream> {
  const options = { isServer: true, secureContext, requestCert: true, rejectUnauthorized: false };
  const secured = new tls.TLSSocket(socket, options);
  await handshakeOf(secured, 'secure');
  const certificate = certificateOf(secured, false, (shown) => verify(shown, caKey))();
  return streamWith(certificate, socket, secured, remote, budgeted);
}

function streamWith(
  certificate: PeerCertificate | null,
  lower: WebSocketStream,
  socket: tls.TLSSocket,
  remote: Endpoint,
  budgeted: BudgetedConnection,
) {
  return new RemoteStream(
    remote,
    lower,
    socket,
    budgeted,
    () => false,
    () => certificate,
  );
}

function verify(certificate: X509Certificate, caKey: KeyObject): Verification {
  if (!certificate.verify(caKey)) return { isVerified: false };
  const validUntilWallMs = Date.parse(certificate.validTo);
  const isVerified = Date.parse(certificate.validFrom) <= Date.now() && Date.now() < validUntilWallMs;
  return { isVerified, validUntilWallMs };
}

/** Waits for the event that ends a handshake. Rejects after an error, and also if the socket just closes. */
export function handshakeOf(socket: tls.TLSSocket, event: 'secure' | 'secureConnect'): Promise<void> {
  // A server's socket that no `tls.Server` has made reports an invalid record only with `_tlsError`.
  socket.on('error', destroyThis).on('_tlsError', destroyThis);
  return new Promise((resolve, reject) => {
    const onClose = () =>
      reject(Object.assign(new Error('the connection was closed'), { code: 'ECONNRESET' }));
    const onSecure = () => {
      socket.off(event, onSecure).off('error', reject).off('close', onClose);
      resolve();
    };
    socket.on(event, onSecure).on('error', reject).on('close', onClose);
  });
}

function destroyThis(this: tls.TLSSocket, error: Error): void {
  this.destroy(error);
}

/**
 * Creates the context for one of the port's two layers of TLS. No agent resumes a session, and a session
 * ticket would make OpenSSL encode and parse the agent's certificate again.
 */
export function portContext(options: tls.SecureContextOptions): tls.SecureContext {
  const secureOptions = listenerTlsOptions.secureOptions | constants.SSL_OP_NO_TICKET;
  return tls.createSecureContext({ ...options, ...listenerTlsOptions, secureOptions });
}
