/**
 * Answers the greeting of MySQL and MariaDB. They block a host after 100 connections that ended before the
 * login (`max_connect_errors`), also for its applications. A login that is denied does not count.
 */
import type { Socket } from 'node:net';
import { NetworkError } from '../../../proto/runtime/check-host.ts';
import type { LightAbortSignal } from '../../../proto/runtime/tasks/light-abort.ts';
import { withinDeadline } from './deadline.ts';
import { chunksOf } from './socket-chunks.ts';

/** A packet begins with its length in three bytes, and its sequence number. */
const headerBytes = 4;
const [ok, protocolVersion, switchPlugin, error] = [0, 10, 0xfe, 0xff];
const roundsMax = 4;

/** A HandshakeResponse41 without a password, with the flags PROTOCOL_41, SECURE_CONNECTION and PLUGIN_AUTH. */
const login = Buffer.concat([
  Buffer.from('008208000000000121', 'hex'),
  Buffer.alloc(23),
  Buffer.from('rollcall-tcp-check\0\0mysql_native_password\0'),
]);

/** A working server greets with this error every host for which it has no account, as a monitoring host may be. */
const hostWithoutAccount = 1130;

/**
 * Waits up to `waitMs` for a greeting, and returns whether it is that of MySQL. Rejects if it is an error, such
 * as "Too many connections". Sends nothing to other servers. `received` is the first chunk, if the caller
 * has read it.
 */
export async function answerMysql(
  socket: Socket,
  waitMs: number,
  signal: LightAbortSignal,
  received?: Buffer,
): Promise<boolean> {
  let greeting: Buffer | undefined;
  const exchange = async (stop: LightAbortSignal) => {
    const next = chunksOf(socket, stop);
    const send = (after: Buffer, payload: Buffer) =>
      socket.write(Buffer.concat([Buffer.of(payload.length, 0, 0, after[3]! + 1), payload]));
    // The servers write each packet at once.
    const first = received ?? (await next());
    if (first === null || first.length < 8 || first.readUInt32LE() !== first.length - headerBytes) return;
    if (first[headerBytes] !== protocolVersion && first[headerBytes] !== error) return;
    greeting = first;
    if (first[headerBytes] === error) return;
    send(first, login);
    for (let round = 0; round < roundsMax; round++) {
      const reply = await next();
      if (reply === null || reply[headerBytes] === error) return;
      // An anonymous account has accepted the login, so send COM_QUIT.
      if (reply[headerBytes] === ok) return void socket.end(Buffer.of(1, 0, 0, 0, 1));
      // For an unknown user, the server imitates one of its accounts, and so may ask for another plugin.
      const plugin = reply[headerBytes] === switchPlugin ? reply.toString('latin1', headerBytes + 1) : '';
      send(reply, Buffer.alloc(plugin.startsWith('client_ed25519') ? 64 : 0));
    }
  };
  // The port has accepted the connection, so neither silence nor a reset is a failure.
  const timedOut = () => new NetworkError('ETIMEDOUT', 'no greeting');
  await withinDeadline({ timeoutMs: waitMs, signal }, timedOut, exchange).catch(() => {});
  if (greeting?.[headerBytes] !== error) return greeting !== undefined;
  const code = greeting.readUInt16LE(headerBytes + 1);
  if (code === hostWithoutAccount) return true;
  const text = greeting.toString('utf8', headerBytes + 3, 300).replace(/^#\w{5}/, '');
  throw new NetworkError('GREETING', `the database refuses connections with error ${code}: ${text}`);
}
