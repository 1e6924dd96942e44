/** Asks a server to switch a connection to TLS, for protocols that begin without it. */

import type { Socket } from 'node:net';
import { NetworkError } from '../../../proto/runtime/check-host.ts';
import type { LightAbortSignal } from '../../../proto/runtime/tasks/light-abort.ts';
import type { StarttlsProtocol } from '../../../proto/schema/definitions.ts';
import { chunksOf } from './socket-chunks.ts';

/** Maximum number of bytes that a server may send before the TLS handshake. */
const receivedBytesMax = 65_536;
const shownCharsMax = 200;
/** The ports on which SMTP, LDAP, FTP, IMAP and POP3 begin with TLS, so that the server sends no greeting. */
const tlsPorts = [465, 636, 990, 993, 995];

/**
 * Runs the protocol's STARTTLS dialog. On success, the server is waiting for the TLS handshake. On an error,
 * the socket is destroyed.
 */
export async function requestTls(
  socket: Socket,
  protocol: StarttlsProtocol,
  signal: LightAbortSignal,
): Promise<void> {
  const advice = tlsPorts.includes(socket.remotePort ?? 0)
    ? ' (a port with TLS from the start needs no starttls)'
    : '';
  try {
    await dialogs[protocol](new Reader(chunksOf(socket, signal)), socket);
  } catch (error) {
    socket.destroy();
    if (!(error instanceof NetworkError)) throw error;
    const reason = error.code === 'ETIMEDOUT' ? `no response before the timeout${advice}` : error.message;
    throw new NetworkError(error.code, `STARTTLS (${protocol}): ${reason}`);
  }
}

/**
 * The command that ends a session in each protocol that expects one. Without it, Postfix logs "lost
 * connection", which fail2ban can count as an attack.
 */
export const quitCommands: Readonly<Partial<Record<StarttlsProtocol, string>>> = {
  smtp: 'QUIT\r\n',
  imap: 'b LOGOUT\r\n',
  pop3: 'QUIT\r\n',
  ftp: 'QUIT\r\n',
};

const dialogs: Readonly<Record<StarttlsProtocol, (reader: Reader, socket: Socket) => Promise<void>>> = {
  // RFC 3207
  async smtp(reader, socket) {
    await numberedReply(reader, '220');
    // EHLO names this host by its IP address, which is valid even if the host has no fully qualified name.
    socket.write(`EHLO [${socket.localFamily === 'IPv6' ? 'IPv6:' : ''}${socket.localAddress}]\r\n`);
    await numberedReply(reader, '250');
    socket.write('STARTTLS\r\n');
    await numberedReply(reader, '220');
  },
  // RFC 9051, section 6.2.1
  async imap(reader, socket) {
    expectLine(await reader.line(), /^\* OK/i);
    socket.write('a STARTTLS\r\n');
    let line = await reader.line();
    while (/^\* (?!BYE)/i.test(line)) line = await reader.line();
    expectLine(line, /^a OK/i);
  },
  // RFC 2595, section 4
  async pop3(reader, socket) {
    expectLine(await reader.line(), /^\+OK/);
    socket.write('STLS\r\n');
    expectLine(await reader.line(), /^\+OK/);
  },
  // RFC 4217, section 4
  async ftp(reader, socket) {
    await numberedReply(reader, '220');
    socket.write('AUTH TLS\r\n');
    await numberedReply(reader, '234');
  },
  // RFC 4511, section 4.14
  async ldap(reader, socket) {
    socket.write(Buffer.concat([Buffer.from('301d02010177188016', 'hex'), Buffer.from(ldapStartTlsOid)]));
    const length = await berHeader(reader, 0x30);
    const end = reader.position + length;
    await reader.bytes(await berHeader(reader, 0x02));
    await berHeader(reader, 0x78);
    const code = (await reader.bytes(await berHeader(reader, 0x0a))).at(-1);
    if (code !== 0) throw refusal(`the server refused TLS with the result code ${code}`);
    // Consume the rest of the LDAP message, so that it is not mistaken for the start of the TLS handshake.
    await reader.bytes(Math.max(0, end - reader.position));
  },
  // "SSLRequest" of PostgreSQL's protocol
  async postgres(reader, socket) {
    socket.write(Buffer.from('0000000804d2162f', 'hex'));
    const answer = (await reader.bytes(1)).toString('latin1');
    if (answer === 'N') throw refusal('the server does not offer TLS');
    if (answer !== 'S') throw refusal(answer === 'E' ? 'the server answered with an error' : otherProtocol);
  },
};

const ldapStartTlsOid = '1.3.6.1.4.1.1466.20037';
const otherProtocol = 'the server answered in another protocol';

function refusal(message: string): NetworkError {
  return new NetworkError('STARTTLS', message);
}

function expectLine(line: string, expected: RegExp): void {
  if (expected.test(line)) return;
  const shown = line.length > shownCharsMax ? `${line.slice(0, shownCharsMax)}…` : line;
  throw refusal(`the server answered "${shown.replace(/[^ -~…]/g, '?')}"`);
}

/**
 * Reads an SMTP or FTP reply, and throws unless it has the expected `code`. A reply can span several lines:
 * `250-` means that more lines follow, and `250 ` marks the last line.
 */
async function numberedReply(reader: Reader, code: string): Promise<void> {
  let line = await reader.line();
  expectLine(line, new RegExp(`^${code}(?:[ -]|$)`));
  while (!/^\d{3}(?: |$)/.test(line)) line = await reader.line();
  expectLine(line, new RegExp(`^${code}`));
}

/**
 * Reads the tag and length of a BER-encoded LDAP value, and returns the length. Both forms of the length are
 * accepted, because Active Directory always uses the long form.
 */
async function berHeader(reader: Reader, tag: number): Promise<number> {
  const [found, first = 0] = await reader.bytes(2);
  if (found !== tag || first === 0x80 || first > 0x84) throw refusal(otherProtocol);
  return first < 0x80 ? first : (await reader.bytes(first - 0x80)).readUIntBE(0, first - 0x80);
}

class Reader {
  /** Number of bytes that have been consumed so far. */
  position = 0;
  #received = Buffer.alloc(0);
  readonly #next: () => Promise<Buffer | null>;

  constructor(next: () => Promise<Buffer | null>) {
    this.#next = next;
  }

  async bytes(count: number): Promise<Buffer> {
    while (this.#received.length < this.position + count) await this.#receive();
    this.position += count;
    return this.#received.subarray(this.position - count, this.position);
  }

  /** Reads the next line, without its line break. */
  async line(): Promise<string> {
    const end = () => this.#received.indexOf('\n', this.position);
    while (end() === -1) await this.#receive();
    return (await this.bytes(end() + 1 - this.position)).toString('latin1').trimEnd();
  }

  async #receive(): Promise<void> {
    if (this.#received.length >= receivedBytesMax) throw refusal('the response is longer than 64 KiB');
    const chunk = await this.#next();
    if (chunk === null) throw new NetworkError('EOF', 'the server closed the connection');
    this.#received = Buffer.concat([this.#received, chunk]);
  }
}
