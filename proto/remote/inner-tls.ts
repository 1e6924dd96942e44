/**
 * The mutual TLS inside the WebSocket. Both ends verify the other's certificate here and not in OpenSSL, because they
 * accept some wrong dates: OpenSSL reports only the last of several errors, so "expired" can hide a wrong signature.
 * OpenSSL still verifies that the other side has the private key of its certificate.
 */
import { type KeyObject, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import type { Duplex } from 'node:stream';
import tls from 'node:tls';
import type { Endpoint } from '../host.ts';
import type { BudgetedConnection } from '../listeners/connection-budget.ts';
import type { ByteStream, PeerCertificate } from '../rpc/byte-stream.ts';
import { SocketStream } from '../rpc/tcp.ts';
import { certificateOf } from '../rpc/tls.ts';

/**
 * The only name in the certificate of a remote port. TLS shows the certificate before the caller has authenticated, so
 * it names neither the server nor the datacenter. No certificate of a host has this name.
 */
export const remotePortName = 'remote-port.invalid';

export const innerTlsVersion = 'TLSv1.3';

class RemoteStream extends SocketStream {
  readonly isRemote = true;
  override readonly remote: Endpoint;

  constructor(remote: Endpoint, ...rest: ConstructorParameters<typeof SocketStream>) {
    super(...rest);
    this.remote = remote;
  }
}

/** Returns the certificate of the other side if the CA with this public key has signed it, whatever its dates. */
function signedCertificate(socket: tls.TLSSocket, caKey: KeyObject): X509Certificate | null {
  const raw = socket.getPeerCertificate()?.raw;
  const certificate = raw === undefined ? null : new X509Certificate(raw);
  return certificate?.verify(caKey) ? certificate : null;
}

export interface Credentials {
  /** The CA in PEM format. Without it, the server is not verified. */
  readonly ca?: string | undefined;
  /** The caller's certificate and private key, in PEM format. Default: none. */
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

/**
 * Performs the caller's handshake. Resolves with null if the other side is no remote port of the CA. The dates of its
 * certificate do not count, because a host may boot with a wrong clock, and every server has the key of the CA anyway.
 */
export async function connectTls(
  socket: Duplex,
  remote: Endpoint,
  { ca, cert, key }: Credentials,
): Promise<ByteStream | null> {
  const secured = tls.connect({
    socket,
    ca,
    cert,
    key,
    minVersion: innerTlsVersion,
    rejectUnauthorized: false,
  });
  await handshakeOf(secured, 'secureConnect');
  const certificate =
    ca === undefined ? undefined : signedCertificate(secured, new X509Certificate(ca).publicKey);
  if (ca === undefined || certificate?.checkHost(remotePortName, { subject: 'never', wildcards: false }))
    return new RemoteStream(remote, secured);
  secured.destroy();
  return null;
}

export interface Acceptor {
  /** The port's certificate. The context has no CA, so that TLS does not tell the caller which CA it expects. */
  readonly secureContext: tls.SecureContext;
  readonly caKey: KeyObject;
}

/** Performs the port's handshake, and accepts any certificate or none. `PeerCertificate` says what the caller has shown. */
export async function acceptTls(
  socket: Duplex,
  remote: Endpoint,
  budgeted: BudgetedConnection,
  { secureContext, caKey }: Acceptor,
): Promise<ByteStream> {
  const options = { isServer: true, secureContext, requestCert: true, rejectUnauthorized: false };
  const secured = new tls.TLSSocket(socket, options);
  await handshakeOf(secured, 'secure');
  const shown = certificateOf(secured, false)();
  const signed = shown && signedCertificate(secured, caKey);
  const certificate = signed ? withDates(shown, signed) : shown && { ...shown, isVerified: false };
  return new RemoteStream(
    remote,
    secured,
    budgeted,
    () => false,
    () => certificate,
  );
}

function withDates(shown: PeerCertificate, { validFrom, validTo }: X509Certificate): PeerCertificate {
  const validUntilWallMs = Date.parse(validTo);
  const isVerified = Date.parse(validFrom) <= Date.now() && Date.now() < validUntilWallMs;
  return { ...shown, isVerified, validUntilWallMs };
}

/** Waits for the event that ends a handshake. Rejects after an error, and also if the socket just closes. */
export function handshakeOf(socket: tls.TLSSocket, event: 'secure' | 'secureConnect'): Promise<unknown> {
  // A server's socket that no `tls.Server` has made reports an invalid record only with `_tlsError`.
  for (const failure of ['error', '_tlsError']) socket.on(failure, (error: Error) => socket.destroy(error));
  const closed = once(socket, 'close').then(() => {
    throw Object.assign(new Error('the connection was closed'), { code: 'ECONNRESET' });
  });
  return Promise.race([once(socket, event), closed]);
}
