/**
 * RPC over TLS with certificates on both sides. It is another `StreamNetwork`, so the RPC code above does not change. The first
 * byte distinguishes TLS from plain RPC. While `verifyIncoming` is off both are accepted, so that a cluster can be moved to TLS
 * one agent at a time. Certificates are read for each connection: a reload affects new connections. It closes only
 * those of servers that the new settings would not accept as servers. A third first byte is that of hosts that enroll.
 */
import { X509Certificate } from 'node:crypto';
import type net from 'node:net';
import tls from 'node:tls';
import { enrollmentByte } from '../enrollment/exchange.ts';
import { ExpectedError } from '../errors.ts';
import type { Endpoint } from '../host.ts';
import type { ByteStream, OnRejected, PeerCertificate, StreamNetwork } from './byte-stream.ts';
import { HandshakeError } from './handshake/handshake-error.ts';
import { dialTcp, listenTcp, SocketStream } from './tcp.ts';

/** First byte of a TLS handshake; plain RPC starts with `R`. */
const tlsHandshakeByte = 0x16;
/** Timeout for the first byte and for the TLS handshake. */
const handshakeTimeoutMs = 5_000;

/** Certificates as PEM and the rules for them; a new object after each reload. */
export interface TlsMaterial {
  readonly ca: string;
  /** Our certificate; '' when an agent has none because the servers do not verify it. */
  readonly cert: string;
  readonly key: string;
  /** Require a certificate of our CA from callers, and reject plain RPC. */
  readonly verifyIncoming: boolean;
  /** Connect with TLS and verify the server's certificate. */
  readonly verifyOutgoing: boolean;
  /**
   * Require one of `serverNames` in a server's certificate, so that a client agent cannot pose as a server. With `verifyIncoming`,
   * also of callers that say that they are servers.
   */
  readonly verifyServerHostname: boolean;
  /** See `serverNameOf`; at least one. */
  readonly serverNames: readonly string[];
  readonly minVersion: tls.SecureVersion;
  /** '' for the default of Node.js. */
  readonly ciphers: string;
}

/** The name in a server's certificate. Certificates made for Consul end with its domain. */
export function serverNameOf(datacenter: string, domain = 'rollcall'): string {
  return `server.${datacenter}.${domain}`;
}

/** The organizational unit in certificates from enrollment, whose common name is the node name. */
export const enrolledUnit = 'enrolled node';

/** Parses the certificate at the first call. */
function certificateOf(socket: net.Socket, isServer: boolean): () => PeerCertificate | null {
  const { raw, subject } = (socket instanceof tls.TLSSocket && socket.getPeerCertificate()) || {};
  const isVerified = socket instanceof tls.TLSSocket && socket.authorized;
  let parsed: PeerCertificate | undefined;
  return () => {
    if (raw === undefined) return null;
    try {
      const enrolledAs = subject?.OU === enrolledUnit ? String(subject.CN) : null;
      parsed ??= { ...describeKey(raw), isVerified, isServer, enrolledAs };
    } catch {
      // Node.js cannot export every kind of key. No enrolled host has such a key.
      return null;
    }
    return parsed;
  };
}

function describeKey(raw: Buffer): Pick<PeerCertificate, 'publicKey' | 'isP256'> {
  const { publicKey } = new X509Certificate(raw);
  return {
    publicKey: publicKey.export({ type: 'spki', format: 'der' }).toString('base64'),
    isP256: publicKey.asymmetricKeyDetails?.namedCurve === 'prime256v1',
  };
}

/** As `tls.checkServerIdentity`, but for several names of which one must match. */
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

/** `material` returns null for plain TCP in both directions. */
export function tlsNetwork(material: () => TlsMaterial | null): StreamNetwork {
  const streamOf = (socket: net.Socket, direction: 'incoming' | 'outgoing'): ByteStream => {
    const isVerified = hasServerCertificate(socket, material());
    const mayBeServer = () => {
      const rules = material();
      if (isVerified || rules === null || !rules.verifyServerHostname) return true;
      // While a cluster moves to TLS, other servers still call without a certificate.
      return !(direction === 'incoming' ? rules.verifyIncoming : rules.verifyOutgoing);
    };
    return new SocketStream(socket, mayBeServer, certificateOf(socket, isVerified));
  };
  return {
    async dial(to, signal) {
      const rules = material();
      const socket = await dialTcp(to, signal);
      if (rules === null || !rules.verifyOutgoing) return streamOf(socket, 'outgoing');
      return streamOf(await secure(socket, to, rules, signal), 'outgoing');
    },
    listen(at, onStream, onRejected = () => {}, onEnrollment) {
      const onSocket = (socket: net.Socket) => onStream(streamOf(socket, 'incoming'));
      const onEnrollmentSocket = (socket: net.Socket) => {
        const certificate = certificateOf(socket, hasServerCertificate(socket, material()));
        onEnrollment?.(new SocketStream(socket, () => false, certificate));
      };
      const listener = new TlsListener(onSocket, onRejected, onEnrollment && onEnrollmentSocket);
      return listenTcp(at, (socket) => {
        const rules = material();
        if (rules === null) onSocket(socket);
        else listener.accept(socket, rules);
      });
    },
  };
}

function secure(
  socket: net.Socket,
  to: Endpoint,
  rules: TlsMaterial,
  signal: AbortSignal | undefined,
): Promise<tls.TLSSocket> {
  return new Promise((resolve, reject) => {
    const secured = tls.connect({
      socket,
      ca: rules.ca,
      ...(rules.cert === '' ? {} : { cert: rules.cert, key: rules.key }),
      servername: rules.serverNames[0],
      ...versionsOf(rules),
      // Without `verifyServerHostname` any certificate of our CA is accepted, because addresses change often.
      checkServerIdentity: (_, certificate) =>
        rules.verifyServerHostname ? checkServerNames(rules.serverNames, certificate) : undefined,
    });
    const cancel = () => secured.destroy(new Error('cancelled'));
    signal?.addEventListener('abort', cancel, { once: true });
    const onFailure = (error: Error) => {
      signal?.removeEventListener('abort', cancel);
      const message = `rpc error: TLS with ${to.host}:${to.port}: ${error.message}`;
      reject(new ExpectedError('CONNECTION_LOST', message, { cause: error }));
    };
    secured.once('error', onFailure);
    secured.once('secureConnect', () => {
      secured.off('error', onFailure);
      signal?.removeEventListener('abort', cancel);
      resolve(secured);
    });
  });
}

type OnSocket = (socket: net.Socket) => void;

/** Distinguishes TLS from plain RPC by the first byte of each connection. */
class TlsListener {
  readonly #onSocket: OnSocket;
  readonly #onRejected: OnRejected;
  readonly #onEnrollment: OnSocket | undefined;
  /** The TLS servers for the current rules. They do not listen themselves; they get the accepted sockets. */
  #tls: { readonly rules: TlsMaterial; rpc?: tls.Server; enrollment?: tls.Server } | undefined;

  constructor(onSocket: OnSocket, onRejected: OnRejected, onEnrollment: OnSocket | undefined) {
    this.#onEnrollment = onEnrollment;
    this.#onSocket = onSocket;
    this.#onRejected = onRejected;
  }

  accept(socket: net.Socket, rules: TlsMaterial): void {
    const remote = remoteOf(socket);
    const reject = (error: HandshakeError) => {
      socket.removeAllListeners();
      socket.on('error', () => {});
      socket.destroy();
      this.#onRejected(remote, error);
    };
    socket.setTimeout(handshakeTimeoutMs, () => {
      reject(
        new HandshakeError('timeout', 'TIMEOUT', `received no data within ${handshakeTimeoutMs / 1000} s`),
      );
    });
    socket.on('error', () => {});
    socket.once('close', () =>
      reject(
        new HandshakeError(
          'incomplete',
          'CONNECTION_LOST',
          'the connection was closed before any data arrived',
        ),
      ),
    );
    socket.once('data', (chunk) => {
      socket.setTimeout(0);
      socket.removeAllListeners();
      socket.pause();
      const isEnrollment = chunk[0] === enrollmentByte;
      socket.unshift(isEnrollment ? chunk.subarray(1) : chunk);
      if (this.#tls?.rules !== rules) this.#tls = { rules };
      if (chunk[0] === tlsHandshakeByte) {
        this.#tls.rpc ??= this.#createServer(rules, rules.verifyIncoming, this.#onSocket);
        this.#tls.rpc.emit('connection', socket);
      } else if (isEnrollment && this.#onEnrollment !== undefined) {
        this.#tls.enrollment ??= this.#createServer(rules, false, this.#onEnrollment);
        this.#tls.enrollment.emit('connection', socket);
      } else if (isEnrollment) reject(new HandshakeError('tls', 'PROTOCOL', 'this server enrolls no hosts'));
      else if (!rules.verifyIncoming) this.#onSocket(socket);
      else reject(new HandshakeError('tls', 'PROTOCOL', 'received plain RPC, but TLS is required'));
    });
  }

  #createServer(rules: TlsMaterial, rejectUnauthorized: boolean, onSocket: OnSocket): tls.Server {
    const server = tls.createServer({
      ca: rules.ca,
      cert: rules.cert,
      key: rules.key,
      ...versionsOf(rules),
      requestCert: true,
      rejectUnauthorized,
      handshakeTimeout: handshakeTimeoutMs,
    });
    server.on('secureConnection', onSocket);
    server.on('tlsClientError', (error, secured) => {
      this.#onRejected(remoteOf(secured), new HandshakeError('tls', 'PROTOCOL', `TLS: ${error.message}`));
      // Node.js leaves the socket open after a handshake timeout.
      secured.destroy();
    });
    return server;
  }
}

function remoteOf(socket: net.Socket): Endpoint {
  return { host: socket.remoteAddress ?? '', port: socket.remotePort ?? 0 };
}
