/**
 * SNMP requests with the package `net-snmp`, over a socket of the dialer. Each run has its own session: one of v3 would refuse a
 * device that was replaced.
 */
import { EventEmitter } from 'node:events';
import snmp, { type Session, type Varbind } from 'net-snmp';
import { type DatagramSocket, NetworkError } from '../../proto/check-host.ts';
import { messageOf } from '../../proto/errors.ts';
import type { SnmpCredentials } from '../../proto/schema/definitions.ts';

/** Each request is sent this often within the timeout. */
const tries = 3;

/** Both reject with a NetworkError. A missing value is not an error: see `decodeValue`. */
export interface SnmpSession {
  get(oids: readonly string[]): Promise<readonly Varbind[]>;
  /** Calls `visit` for each value below the OID, until it returns true. */
  walk(oid: string, visit: (varbind: Varbind) => boolean): Promise<void>;
}

/** The session ends when the socket is closed. */
export function openSession(
  socket: DatagramSocket,
  credentials: SnmpCredentials,
  timeoutMs: number,
): SnmpSession {
  let fail: (error: unknown) => void = () => {};
  const session = createSession(credentials, {
    dgramModule: { createSocket: () => asDgramSocket(socket, (error) => fail(error)) },
    timeout: Math.ceil(timeoutMs / tries),
    retries: tries - 1,
    reportOidMismatchErrors: true,
  });
  session.on('error', (error) => fail(new Error(`the response is not valid SNMP: ${error.message}`)));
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

/** The package's names. */
const privProtocols = { aes: 'aes', aes256: 'aes256b', aes256c: 'aes256r' } as const;

/** The address is not used, because the socket is connected. */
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

/** The package verifies a response only if the response says that it is authenticated. A test notices when this method is renamed. */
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

/** What the package uses of `dgram.Socket`. `onError` gets what it throws for a datagram, which would otherwise end the agent. */
function asDgramSocket(socket: DatagramSocket, onError: (error: Error) => void): EventEmitter {
  const events = new EventEmitter();
  socket.onDatagram((datagram) => {
    try {
      events.emit('message', datagram);
    } catch (error) {
      onError(new Error(`the response is not valid SNMP: ${messageOf(error)}`));
    }
  });
  // Stops the timers of open requests.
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

/** Beginnings of the package's messages. */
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
