/** Opens TCP, TLS and Unix connections for checks. */

import net from 'node:net';
import tls from 'node:tls';
import { formatAddress } from '../../../proto/parse/address.ts';
import { NetworkError } from '../../../proto/runtime/check-host.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import type { LightAbortSignal } from '../../../proto/runtime/tasks/light-abort.ts';
import type { Lookup } from '../dns/lookup.ts';
import { firstSuccess } from './first-success.ts';

/**
 * Time until the next address is tried in parallel: the "Connection Attempt Delay" of RFC 8305, section 8.
 */
export const nextAddressMs = 250;

/**
 * Connects to the first address of `target` that accepts the connection. Earlier attempts keep running while
 * later attempts start, because the kernel takes a second to resend a lost packet.
 */
export async function connectTcp(
  target: Endpoint,
  lookup: Lookup,
  signal: LightAbortSignal,
  onPhase?: (phase: 'lookup' | 'connect') => void,
): Promise<net.Socket> {
  onPhase?.('lookup');
  const addresses = await lookup(target.host, signal, target.port);
  onPhase?.('connect');
  const attempts = addresses.map(
    ({ address }) =>
      (stop: LightAbortSignal) =>
        ready(net.connect({ host: address, port: target.port }), 'connect', stop),
  );
  const first = formatAddress({ host: addresses[0]!.address, port: target.port });
  return withTimeoutText(
    `dial tcp ${first}: i/o timeout`,
    signal,
    attempts.length === 1 ? attempts[0]!(signal) : firstSuccess(attempts, nextAddressMs, signal),
  );
}

export function connectUnix(path: string, signal: LightAbortSignal): Promise<net.Socket> {
  return ready(net.connect({ path }), 'connect', signal);
}

/** Performs the TLS handshake on a connected socket. Destroys the socket if that fails. */
export async function startTls(
  socket: net.Socket,
  options: tls.ConnectionOptions,
  signal: LightAbortSignal,
): Promise<tls.TLSSocket> {
  try {
    const secured = ready(connectTls({ ...options, socket }), 'secureConnect', signal);
    return await withTimeoutText('TLS handshake timeout', signal, secured);
  } catch (error) {
    socket.destroy();
    throw error;
  }
}

/** The certificates that Node.js has converted to objects in order to verify the name, by open connection. */
const converted = new WeakMap<tls.TLSSocket, tls.PeerCertificate>();

function connectTls(options: tls.ConnectionOptions): tls.TLSSocket {
  const { checkServerIdentity = tls.checkServerIdentity } = options;
  const socket: tls.TLSSocket = tls.connect({
    ...options,
    checkServerIdentity: (name, certificate) => {
      converted.set(socket, certificate);
      return checkServerIdentity(name, certificate);
    },
  });
  return socket.once('close', () => converted.delete(socket));
}

/**
 * Returns the same as `socket.getPeerCertificate(true)`, which takes about a millisecond. Node.js has already
 * made that call, unless the chain is not trusted.
 */
export function peerCertificateOf(socket: tls.TLSSocket): tls.DetailedPeerCertificate | undefined {
  return (
    (converted.get(socket) as tls.DetailedPeerCertificate | undefined) ?? socket.getPeerCertificate(true)
  );
}

/** Longest time to wait for a server to close its side of a connection. */
const closeWaitMs = 500;

/**
 * Sends `lastText`, if any, closes the connection, and waits briefly for the server to close it too.
 * Never rejects. Destroying the socket instead would make the server log an error: in TLS 1.3 the client's
 * last handshake message is not sent yet at `secureConnect`, and data that the server sends afterwards would
 * be answered with a reset.
 */
export function closeCleanly(
  socket: net.Socket,
  lastText: string | undefined,
  signal: LightAbortSignal,
): Promise<void> {
  return new Promise((resolve) => {
    const finish = () => {
      clearTimeout(timer);
      signal.removeEventListener('abort', finish);
      socket.destroy();
      resolve();
    };
    const timer = setTimeout(finish, closeWaitMs);
    if (signal.aborted || socket.destroyed) return finish();
    signal.addEventListener('abort', finish, { once: true });
    socket.once('close', finish).once('error', finish).resume();
    if (lastText !== undefined) socket.write(lastText);
    socket.end();
  });
}

/**
 * Awaits `step`. If the step times out, throws an error with `text`, so that the check's output names the
 * step that hung.
 */
async function withTimeoutText<Result>(
  text: string,
  signal: LightAbortSignal,
  step: Promise<Result>,
): Promise<Result> {
  try {
    return await step;
  } catch (error) {
    if (error !== signal.reason || (error as NetworkError).code !== 'ETIMEDOUT') throw error;
    throw new NetworkError('ETIMEDOUT', text);
  }
}

/**
 * A closed socket stays in the heap until a full garbage collection, and so does everything that its
 * listeners refer to. This function is outside `ready`, so that it refers to nothing.
 */
function ignore(): void {}

/** Resolves with the socket after `event`. An earlier error or abort destroys the socket. */
function ready<SocketType extends net.Socket>(
  socket: SocketType,
  event: 'connect' | 'secureConnect',
  signal: LightAbortSignal,
): Promise<SocketType> {
  return new Promise((resolve, reject) => {
    const settle = (error: unknown) => {
      signal.removeEventListener('abort', onAbort);
      socket.removeListener('error', settle);
      socket.removeListener('close', onClose);
      // Without a listener, a later `error` event would crash the agent.
      socket.on('error', ignore);
      if (error === null) return resolve(socket);
      socket.destroy();
      reject(error);
    };
    const onAbort = () => settle(signal.reason);
    const onClose = () => settle(new NetworkError('EOF', 'EOF'));
    socket.once('error', settle);
    socket.once('close', onClose);
    socket.once(event, () => settle(null));
    signal.addEventListener('abort', onAbort, { once: true });
    if (signal.aborted) onAbort();
  });
}
