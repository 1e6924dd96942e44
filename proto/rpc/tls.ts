/**
 * RPC over mutual TLS. It is just another `StreamNetwork`, so the rest of the RPC code does not depend on it.
 * The first byte of a connection distinguishes TLS, plain RPC and enrollment. While `verifyIncoming` is off,
 * both TLS and plain RPC are accepted, so that a cluster can move to TLS one agent at a time. Certificates
 * are read for each new connection. A reload leaves existing connections open, except those to servers that
 * the new settings would not accept as servers.
 */

import { X509Certificate } from 'node:crypto';
import type net from 'node:net';
import tls from 'node:tls';
import { backdateMs, enrollmentByte } from '../enrollment/exchange.ts';
import { type BudgetedConnection, connectionKey } from '../runtime/listeners/connection-budget.ts';
import { listenerTlsOptions } from '../runtime/listeners/tls-options.ts';
import { peerOf } from '../runtime/network/sockets.ts';
import type { ByteStream, OnRejected, PeerCertificate, StreamNetwork } from './byte-stream.ts';
import { HandshakeError } from './handshake/handshake-error.ts';
import { dialTcp, listenTcp, type OnSocket, SocketStream, whenConnected } from './tcp.ts';

/** First byte of a TLS handshake; plain RPC starts with `R`. */
export const tlsHandshakeByte = 0x16;
/** Timeout for the first byte and for the TLS handshake. */
const handshakeTimeoutMs = 5_000;

/** The certificates (in PEM format) and TLS settings of this agent. Each reload creates a new object. */
export interface TlsMaterial {
  readonly ca: string;
  /** This agent's certificate. It may be '' on an agent whose servers do not verify client certificates. */
  readonly cert: string;
  readonly key: string;
  /** Require a certificate of our CA from callers, and reject plain RPC. */
  readonly verifyIncoming: boolean;
  /** Connect with TLS and verify the server's certificate. */
  readonly verifyOutgoing: boolean;
  /**
   * Require one of `serverNames` in a server's certificate, so that a client agent cannot pose as a server.
   * With `verifyIncoming`, this also applies to incoming connections that claim to come from a server.
   */
  readonly verifyServerHostname: boolean;
  /** The names that mark a certificate as a server's (see `serverNameOf`). There is at least one. */
  readonly serverNames: readonly string[];
  readonly minVersion: tls.SecureVersion;
  /** The allowed cipher suites, or '' for the default of Node.js. */
  readonly ciphers: string;
}

/**
 * Returns the name that a server's certificate must contain. For certificates that were made for Consul, pass
 * Consul's domain.
 */
export function serverNameOf(datacenter: string, domain = 'rollcall'): string {
  return `server.${datacenter}.${domain}`;
}

/** The organizational unit in certificates from enrollment, whose common name is the node name. */
export const enrolledUnit = 'enrolled node';
/**
 * A certificate from enrollment has one URI with this prefix for each pattern of the services that its host
 * may register.
 */
export const serviceUriPrefix = 'rollcall:service/';

/**
 * The certificate of a remote agent has one URI with this prefix, followed by the name of its site if it has
 * one.
 */
export const remoteUriPrefix = 'rollcall:remote/';

/**
 * Reads `PeerCertificate.services` from the subject alternative names, in the form in which Node.js lists
 * them.
 */
export function servicesIn(altNames = ''): Pick<PeerCertificate, 'services'> {
  const services = urisIn(altNames, serviceUriPrefix);
  return services.length === 0 ? {} : { services };
}

/** Reads `PeerCertificate.remote`. */
export function remoteIn({
  subjectAltName = '',
  validFrom,
}: X509Certificate): Pick<PeerCertificate, 'remote'> {
  const [site] = urisIn(subjectAltName, remoteUriPrefix);
  if (site === undefined) return {};
  return { remote: { site, issuedWallMs: Date.parse(validFrom) + backdateMs } };
}

/** Returns the URIs that begin with `prefix`, without it. */
function urisIn(altNames: string, prefix: string): string[] {
  const start = `URI:${prefix}`;
  return altNames.split(', ').flatMap((name) => (name.startsWith(start) ? name.slice(start.length) : []));
}

export type Verification = Pick<PeerCertificate, 'isVerified' | 'validUntilWallMs'>;

/**
 * Returns a function that returns the other side's certificate. The certificate is parsed only on the first
 * call. `verify` decides whether the certificate is trusted. Default: OpenSSL's verification in the handshake
 * decides.
 */
export function certificateOf(
  socket: net.Socket,
  isServer: boolean,
  verify?: (certificate: X509Certificate) => Verification,
): () => PeerCertificate | null {
  const { raw, subject, subjectaltname } =
    (socket instanceof tls.TLSSocket && socket.getPeerCertificate()) || {};
  const isVerified = socket instanceof tls.TLSSocket && socket.authorized;
  let parsed: PeerCertificate | undefined;
  return () => {
    if (raw === undefined) return null;
    if (parsed !== undefined) return parsed;
    try {
      const certificate = new X509Certificate(raw);
      parsed = {
        ...describe(certificate),
        ...(verify?.(certificate) ?? { isVerified }),
        isServer,
        enrolledAs: subject?.OU === enrolledUnit ? String(subject.CN) : null,
        ...servicesIn(subjectaltname),
      };
    } catch {
      // Node.js throws for public keys of a type that it cannot export. Enrolled hosts never use such keys,
      // so treat the certificate as missing.
      return null;
    }
    return parsed;
  };
}

function describe(certificate: X509Certificate): Pick<PeerCertificate, 'publicKey' | 'isP256' | 'remote'> {
  const { publicKey } = certificate;
  return {
    ...remoteIn(certificate),
    publicKey: publicKey.export({ type: 'spki', format: 'der' }).toString('base64'),
    isP256: publicKey.asymmetricKeyDetails?.namedCurve === 'prime256v1',
  };
}

/**
 * Verifies like `tls.checkServerIdentity` that the certificate is valid for at least one of the names.
 * Returns an error if it is not.
 */
function checkServerNames(names: readonly string[], certificate: tls.PeerCertificate): Error | undefined {
  const wrong = names.map((name) => tls.checkServerIdentity(name, certificate));
  return wrong.includes(undefined) ? undefined : wrong[0];
}

function hasServerCertificate(socket: net.Socket, rules: TlsMaterial | null): boolean {
  if (rules === null || !(socket instanceof tls.TLSSocket) || !socket.authorized) return false;
  return checkServerNames(rules.serverNames, socket.getPeerCertificate()) === undefined;
}

function versionsOf({ minVersion, ciphers }: TlsMaterial): tls.SecureContextOptions {
  return { minVersion, ...(ciphers === '' ? {} : { ciphers }) };
}

/**
 * Creates the network for RPC. `material` returns the current TLS settings, or null to use plain TCP in both
 * directions.
 */
export function tlsNetwork(material: () => TlsMaterial | null): StreamNetwork {
  const streamOf = (
    socket: net.Socket,
    direction: 'incoming' | 'outgoing',
    budgeted?: BudgetedConnection,
  ): ByteStream => {
    const isVerified = hasServerCertificate(socket, material());
    const mayBeServer = () => {
      const rules = material();
      if (isVerified || rules === null || !rules.verifyServerHostname) return true;
      // Require a server certificate only if TLS is enforced in this direction. While a cluster moves to TLS,
      // other servers still connect without a certificate.
      return !(direction === 'incoming' ? rules.verifyIncoming : rules.verifyOutgoing);
    };
    return new SocketStream(socket, budgeted, mayBeServer, certificateOf(socket, isVerified));
  };
  return {
    async dial(to, signal) {
      const rules = material();
      const socket = await dialTcp(to, signal);
      if (rules === null || !rules.verifyOutgoing) return streamOf(socket, 'outgoing');
      const secured = connectTls(socket, rules);
      await whenConnected(secured, 'secureConnect', `TLS with ${to.host}:${to.port}`, signal);
      return streamOf(secured, 'outgoing');
    },
    listen(at, onStream, onRejected = () => {}, onEnrollment) {
      const onSocket: OnSocket = (socket, budgeted) => onStream(streamOf(socket, 'incoming', budgeted));
      const onEnrollmentSocket: OnSocket = (socket, budgeted) => {
        const certificate = certificateOf(socket, hasServerCertificate(socket, material()));
        onEnrollment?.(new SocketStream(socket, budgeted, () => false, certificate));
      };
      const listener = new TlsListener(onSocket, onRejected, onEnrollment && onEnrollmentSocket);
      const accept: OnSocket = (socket, budgeted) => {
        const rules = material();
        if (rules === null) onSocket(socket, budgeted);
        else listener.accept(socket, budgeted, rules);
      };
      return listenTcp(at, accept, onRejected);
    },
  };
}

function connectTls(socket: net.Socket, rules: TlsMaterial): tls.TLSSocket {
  return tls.connect({
    socket,
    ca: rules.ca,
    ...(rules.cert === '' ? {} : { cert: rules.cert, key: rules.key }),
    servername: rules.serverNames[0],
    ...versionsOf(rules),
    // Without `verifyServerHostname` any certificate of our CA is accepted, because addresses change often.
    checkServerIdentity: (_, certificate) =>
      rules.verifyServerHostname ? checkServerNames(rules.serverNames, certificate) : undefined,
  });
}

/** An accepted connection that is still waiting for its first byte or for its TLS handshake. */
interface Pending {
  readonly budgeted: BudgetedConnection;
  /** Closes the connection and reports the failure. Later calls have no effect. */
  reject(failure: Failure): void;
}

type Failure = ConstructorParameters<typeof HandshakeError>;

const closedWithoutData: Failure = [
  'incomplete',
  'CONNECTION_LOST',
  'the connection was closed before any data arrived',
];
const closedDuringTls: Failure = [
  'tls',
  'PROTOCOL',
  'TLS: the connection was closed during the handshake; the caller may have timed out, or have the certificates of another cluster',
];
const timedOut: Failure = ['timeout', 'TIMEOUT', `no handshake within ${handshakeTimeoutMs / 1000} s`];

/** Distinguishes TLS from plain RPC by the first byte of each connection. */
class TlsListener {
  readonly #onSocket: OnSocket;
  readonly #onRejected: OnRejected;
  readonly #onEnrollment: OnSocket | undefined;
  /**
   * The TLS servers for the current settings. They do not listen on a port: `accept` hands them sockets that
   * are already accepted.
   */
  #tls: { readonly rules: TlsMaterial; rpc?: tls.Server; enrollment?: tls.Server } | undefined;
  /**
   * The pending connections, keyed by `connectionKey`, because the events of a TLS server do not provide the
   * original TCP socket.
   */
  readonly #pending = new Map<string, Pending>();

  constructor(onSocket: OnSocket, onRejected: OnRejected, onEnrollment: OnSocket | undefined) {
    this.#onEnrollment = onEnrollment;
    this.#onSocket = onSocket;
    this.#onRejected = onRejected;
  }

  accept(socket: net.Socket, budgeted: BudgetedConnection, rules: TlsMaterial): void {
    // Read the addresses now, because they are unavailable once the socket is closed.
    const remote = peerOf(socket);
    const key = connectionKey(socket);
    let whenClosed = closedWithoutData;
    const reject = (failure: Failure) => {
      if (this.#pending.get(key)?.budgeted !== budgeted) return;
      this.#pending.delete(key);
      socket.destroy();
      if (!budgeted.isEvicted) this.#onRejected(remote, new HandshakeError(...failure));
    };
    this.#pending.set(key, { budgeted, reject });
    const timer = setTimeout(reject, handshakeTimeoutMs, timedOut);
    const startTls = (received: Buffer, server: tls.Server) => {
      whenClosed = closedDuringTls;
      budgeted.queueForTls(received, () => {
        clearTimeout(timer);
        server.emit('connection', socket);
      });
    };
    socket.on('error', () => {});
    socket.once('close', () => {
      clearTimeout(timer);
      reject(whenClosed);
    });
    socket.once('data', (chunk: Buffer) => {
      const isEnrollment = chunk[0] === enrollmentByte;
      if (this.#tls?.rules !== rules) this.#tls = { rules };
      if (chunk[0] === tlsHandshakeByte) {
        this.#tls.rpc ??= this.#createServer(rules, rules.verifyIncoming, this.#onSocket);
        startTls(chunk, this.#tls.rpc);
      } else if (isEnrollment && this.#onEnrollment !== undefined) {
        this.#tls.enrollment ??= this.#createServer(rules, false, this.#onEnrollment);
        startTls(chunk.subarray(1), this.#tls.enrollment);
      } else if (isEnrollment) reject(['tls', 'PROTOCOL', 'this server enrolls no hosts']);
      else if (rules.verifyIncoming) reject(['tls', 'PROTOCOL', 'received plain RPC, but TLS is required']);
      else {
        clearTimeout(timer);
        this.#pending.delete(key);
        socket.pause().unshift(chunk);
        this.#onSocket(socket, budgeted);
      }
    });
  }

  #createServer(rules: TlsMaterial, rejectUnauthorized: boolean, onSocket: OnSocket): tls.Server {
    const server = tls.createServer({
      ca: rules.ca,
      cert: rules.cert,
      key: rules.key,
      ...listenerTlsOptions,
      ...versionsOf(rules),
      requestCert: true,
      rejectUnauthorized,
      handshakeTimeout: handshakeTimeoutMs,
    });
    server.on('secureConnection', (secured) => {
      const key = connectionKey(secured);
      const pending = this.#pending.get(key);
      this.#pending.delete(key);
      if (pending === undefined) secured.destroy();
      else onSocket(secured, pending.budgeted);
    });
    server.on('tlsClientError', (error, secured) => {
      this.#pending.get(connectionKey(secured))?.reject(['tls', 'PROTOCOL', `TLS: ${error.message.trim()}`]);
      // Node.js leaves the socket open after a handshake timeout.
      secured.destroy();
    });
    return server;
  }
}
