/**
 * Sends SNMP requests with the `net-snmp` package, over a socket from the dialer. Each run opens a new
 * session, because a long-lived SNMPv3 session would reject a device after it has been replaced.
 */
import { EventEmitter } from 'node:events';
import snmp, { type Session, type Varbind } from 'net-snmp';
import { messageOf } from '../../proto/errors.ts';
import { type DatagramSocket, NetworkError } from '../../proto/runtime/check-host.ts';
import type { SnmpCredentials } from '../../proto/schema/definitions.ts';

/** Maximum number of times that a request is sent within the timeout. */
const tries = 3;

/**
 * Requests to one device. Both methods reject with a NetworkError. A missing value is not an error, see
 * `decodeValue`.
 */
export interface SnmpSession {
  get(oids: readonly string[]): Promise<readonly Varbind[]>;
  /** Calls `visit` for each value below the OID, until it returns true. */
  walk(oid: string, visit: (varbind: Varbind) => boolean): Promise<void>;
}

/** Opens an SNMP session on the socket. The session ends when the socket is closed. */
export function openSession(
  socket: DatagramSocket,
  credentials: SnmpCredentials,
  timeoutMs: number,
): SnmpSession {
  let fail: (error: unknown) => void = () => {};
  const events = asDgramSocket(socket);
  const session = createSession(credentials, {
    dgramModule: { createSocket: () => events },
    timeout: Math.ceil(timeoutMs / tries),
    retries: tries - 1,
    reportOidMismatchErrors: true,
  });
  // `net-snmp` reports a datagram that it cannot parse with an `error` event. Throwing here brings that error
  // to the `catch` below, which knows the sender.
  session.on('error', (error) => {
    throw error;
  });
  socket.onDatagram((datagram, isFromTarget) => {
    try {
      events.emit('message', datagram);
    } catch (error) {
      // Fail only if the invalid datagram came from the device's address. An invalid datagram from any other
      // address may be unrelated, and is ignored.
      if (isFromTarget) fail(new Error(`the response is not valid SNMP: ${messageOf(error)}`));
    }
  });
  const request = <Result>(send: (done: (error: unknown, result: Result) => void) => void) =>
    new Promise<Result>((resolve, reject) => {
      fail = (error) => reject(networkErrorOf(error));
      send((error, result) => (error ? fail(error) : resolve(result)));
    });
  return {
    get: (oids) => request((done) => session.get(oids, done)),
    walk: (oid, visit) => request<void>((done) => session.subtree(oid, (rows) => rows.some(visit), done)),
  };
}

/** Maps rollcall's names of the encryption protocols to the names in `net-snmp`. */
const privProtocols = { aes: 'aes', aes256: 'aes256b', aes256c: 'aes256r' } as const;

/** Creates an SNMP v2c or v3 session. The target address is left empty, because the socket knows it. */
function createSession(credentials: SnmpCredentials, options: object): Session {
  if ('community' in credentials) {
    return snmp.createSession('', credentials.community, { ...options, version: snmp.Version2c });
  }
  const { user: name, authPassword: authKey, privPassword: privKey, context } = credentials;
  const level = authKey === '' ? 'noAuthNoPriv' : privKey === '' ? 'authNoPriv' : 'authPriv';
  const user = {
    name,
    level: snmp.SecurityLevel[level],
    ...(authKey !== '' && { authKey, authProtocol: snmp.AuthProtocols[credentials.authProtocol] }),
    ...(privKey !== '' && {
      privKey,
      privProtocol: snmp.PrivProtocols[privProtocols[credentials.privProtocol]],
    }),
  };
  const session = snmp.createV3Session('', user, { ...options, context });
  if (authKey !== '') requireAuthentication(session);
  return session;
}

/**
 * Makes the session reject unauthenticated responses. By itself, `net-snmp` only verifies a response that
 * claims to be authenticated. This patches an internal method of the package; a test fails if that method is
 * renamed.
 */
function requireAuthentication(session: Session): void {
  type Handler = (
    request: { responseCb(error: Error): void },
    message: { hasAuthentication(): unknown },
  ) => void;
  const internals = session as unknown as { onSimpleGetResponse: Handler };
  const accept = internals.onSimpleGetResponse;
  internals.onSimpleGetResponse = (request, message) =>
    message.hasAuthentication()
      ? accept(request, message)
      : request.responseCb(new Error('the response is not authenticated'));
}

/**
 * Wraps the socket in the part of the `dgram.Socket` interface that `net-snmp` uses. The caller emits
 * `message`.
 */
function asDgramSocket(socket: DatagramSocket): EventEmitter {
  const events = new EventEmitter();
  // The `close` event makes `net-snmp` stop the timers of its pending requests.
  socket.closed.addEventListener('abort', () => events.emit('close'));
  return Object.assign(events, {
    ref() {},
    unref() {},
    send(datagram: Buffer, _start: number, _length: number, _port: number, _host: string, sent: () => void) {
      socket.send(datagram);
      sent();
    },
  });
}

/** Maps the beginnings of `net-snmp`'s error messages to texts that name the setting to fix. */
const advice: ReadonlyArray<readonly [start: string, text: string]> = [
  ['Unknown User Name', 'the device does not know snmp_user'],
  ['Wrong Digest', 'snmp_auth_password or snmp_auth_protocol is wrong'],
  ['Authentication digest', 'the response is not signed with snmp_auth_password'],
  ['Decryption Error', 'snmp_priv_password or snmp_priv_protocol is wrong'],
  ['Unsupported Security Level', 'the device has no authentication or no encryption for this user'],
  ['AuthorizationError', 'access is denied; the device may require snmp_auth_password or snmp_priv_password'],
];

function networkErrorOf(error: unknown): NetworkError {
  const message = messageOf(error);
  if ((error as Error).name === 'RequestTimedOutError') return new NetworkError('ETIMEDOUT', message);
  return new NetworkError('SNMP', advice.find(([start]) => message.startsWith(start))?.[1] ?? message);
}
