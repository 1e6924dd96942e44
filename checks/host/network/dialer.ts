/** Connections of checks that speak no protocol of their own: TCP, TLS, UDP. */

import dgram from 'node:dgram';
import type net from 'node:net';
import type tls from 'node:tls';
import {
  type CertificateFacts,
  type Dialer,
  type DialRequest,
  NetworkError,
  type NextPiece,
} from '../../../proto/runtime/check-host.ts';
import type { LightAbortSignal } from '../../../proto/runtime/tasks/light-abort.ts';
import type { TlsSettings } from '../../../proto/schema/definitions.ts';
import { type Address, type Lookup, pinned } from '../dns/lookup.ts';
import { certificateOf, earlierOf } from './certificates.ts';
import { closeCleanly, connectTcp, nextAddressMs, startTls } from './connect.ts';
import { exchangeWith } from './datagrams.ts';
import { withinDeadline } from './deadline.ts';
import { firstSuccess } from './first-success.ts';
import { answerMysql } from './mysql-greeting.ts';
import { isCertificateError, networkError, timeoutError } from './network-error.ts';
import { chunksOf } from './socket-chunks.ts';
import { quitCommands, requestTls } from './starttls.ts';
import type { KeyKind } from './tls-context.ts';
import { tlsOptions } from './tls-options.ts';

export function hostDialer(lookup: Lookup): Dialer {
  return {
    tcp: (request) =>
      dial(request, 'tcp', async (signal) => {
        const { tls } = request;
        if (tls !== null) return { certificate: await testTls({ ...request, tls }, lookup, signal) };
        const socket = await connect(request, lookup, signal);
        try {
          const waitMs = request.onConnect?.() ?? 0;
          const isMysql = waitMs > 0 && (await answerMysql(socket, waitMs, signal));
          return { certificate: null, ...(isMysql && { isMysql }) };
        } finally {
          socket.destroy();
        }
      }),
    talk: (request, read) =>
      dial(request, 'tcp', async (signal) => {
        const socket = await connect(request, lookup, signal);
        let lastText: string | undefined;
        try {
          const next = chunksOf(socket, signal);
          if (request.send !== undefined) socket.write(request.send);
          lastText = await read(
            request.send === undefined && request.tls === null ? answeringMysql(socket, next, signal) : next,
          );
        } finally {
          await closeCleanly(socket, lastText, signal);
        }
      }),
    udp: (request) => dial(request, 'udp', (signal) => sendDatagram(request, lookup, signal)),
    exchangeDatagrams: (request, exchange) =>
      dial(request, 'udp', async (signal) => {
        const { host, port } = request.target;
        const attempts = (await lookup(host, signal, port, request.ipVersion)).map(
          (address) => (stop: LightAbortSignal) => exchangeWith(address, port, exchange, stop),
        );
        return firstSuccess(attempts, nextAddressMs, signal);
      }),
  };
}

const mysqlLoginMs = 2_000;

/** If the first piece is the greeting of MySQL, answers it so that MySQL does not block this host, and ends there. */
function answeringMysql(
  socket: net.Socket,
  next: () => Promise<Buffer | null>,
  signal: LightAbortSignal,
): NextPiece {
  let isMysql: boolean | undefined;
  return async () => {
    const piece = isMysql ? null : await next();
    // `answerMysql` rejects if the greeting is an error, which the caller reads in the piece itself.
    if (piece !== null) isMysql ??= await answerMysql(socket, mysqlLoginMs, signal, piece).catch(() => true);
    return piece;
  };
}

type UdpRequest = Omit<DialRequest, 'tls'>;

async function dial<Result>(
  request: UdpRequest,
  network: 'tcp' | 'udp',
  work: (signal: LightAbortSignal) => Promise<Result>,
): Promise<Result> {
  try {
    return await withinDeadline(request, () => timeoutError(network, request.target), work);
  } catch (error) {
    throw networkError(error, network, request.target);
  }
}

/**
 * Completes a TLS handshake and closes the connection. With `needsCertificate`, it returns the certificate
 * that expires first. A server can have both an RSA and an ECDSA certificate, and shows only one in each
 * handshake. So this function then connects a second time, and asks for the other kind.
 */
async function testTls(
  request: DialRequest & { readonly tls: TlsSettings; readonly needsCertificate?: boolean },
  lookup: Lookup,
  signal: LightAbortSignal,
): Promise<CertificateFacts | null> {
  const handshake = async (preferred?: KeyKind) => {
    const socket = (await connect(request, lookup, signal, [], preferred)) as tls.TLSSocket;
    try {
      if (!request.needsCertificate) return { certificate: null, isRsa: false };
      const isRsa = socket.getPeerCertificate()?.modulus !== undefined;
      return { certificate: await certificateOf(socket, request.tls, signal), isRsa };
    } finally {
      await closeCleanly(socket, request.starttls && quitCommands[request.starttls], signal);
    }
  };
  const { certificate, isRsa } = await handshake();
  if (certificate === null) return null;
  const otherKind = isRsa ? 'ECDSA' : 'RSA';
  try {
    return earlierOf(certificate, (await handshake(otherKind)).certificate);
  } catch (error) {
    const { code, message } = networkError(error, 'tcp', request.target);
    // Ignore a failure of the second handshake unless the certificate is at fault. The first handshake has
    // shown that the server works, and a rate limit may refuse a second connection.
    if (!isCertificateError(code)) return certificate;
    throw new NetworkError(code, `for clients that prefer ${otherKind} keys: ${message}`);
  }
}

/**
 * Opens a TCP connection, with TLS if the request has TLS settings. `alpn` lists the protocols to offer in
 * the handshake, and `preferred` is the kind of key to ask for first.
 */
export async function connect(
  { target, tls, starttls, ipVersion }: Pick<DialRequest, 'target' | 'tls' | 'starttls' | 'ipVersion'>,
  lookup: Lookup,
  signal: LightAbortSignal,
  alpn: readonly string[] = [],
  preferred?: KeyKind,
): Promise<net.Socket> {
  const options = tls === null ? null : await tlsOptions(tls, target.host, signal, preferred);
  const socket = await connectTcp(target, pinned(lookup, ipVersion), signal);
  if (starttls !== undefined) await requestTls(socket, starttls, signal);
  return options === null ? socket : startTls(socket, { ...options, ALPNProtocols: [...alpn] }, signal);
}

/**
 * Sends a UDP datagram to the target. Returns true if the target responds, and false if neither a
 * response nor an error arrives before the timeout.
 */
async function sendDatagram(
  { target, ipVersion, send = new Uint8Array() }: UdpRequest & { readonly send?: Uint8Array | undefined },
  lookup: Lookup,
  signal: LightAbortSignal,
): Promise<boolean> {
  const addresses = await lookup(target.host, signal, target.port, ipVersion);
  const attempts = addresses.map(
    (address) => (stop: LightAbortSignal) => sendTo(address, target.port, send, stop),
  );
  try {
    return await firstSuccess(attempts, nextAddressMs, signal);
  } catch (error) {
    if (error === signal.reason && (error as NetworkError).code === 'ETIMEDOUT') return false;
    throw error;
  }
}

/**
 * Resolves when a response has arrived. ICMP "port unreachable" is reported as ECONNREFUSED on a connected
 * socket.
 */
function sendTo(
  { address, family }: Address,
  port: number,
  datagram: Uint8Array,
  signal: LightAbortSignal,
): Promise<true> {
  return new Promise((resolve, reject) => {
    const socket = dgram.createSocket(family === 6 ? 'udp6' : 'udp4');
    const finish = (settle: () => void) => {
      signal.removeEventListener('abort', onAbort);
      socket.removeAllListeners();
      socket.on('error', () => {});
      socket.close();
      settle();
    };
    const onAbort = () => finish(() => reject(signal.reason));
    socket.once('error', (error) => finish(() => reject(error)));
    socket.once('message', () => finish(() => resolve(true)));
    socket.once('connect', () => socket.send(datagram, (error) => error && socket.emit('error', error)));
    signal.addEventListener('abort', onAbort, { once: true });
    socket.connect(port, address);
  });
}
