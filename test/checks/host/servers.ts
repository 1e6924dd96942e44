/** Local servers for tests. Many of them misbehave in one way. */
import dgram from 'node:dgram';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type http from 'node:http';
import http2 from 'node:http2';
import net, { type AddressInfo } from 'node:net';
import type { TlsSettings } from '../../../proto/schema/definitions.ts';
import { HttpServer } from '../../http/server.ts';

export const tlsFile = (name: string) => new URL(`../../fixtures/tls/${name}`, import.meta.url).pathname;

/** Trusts only the test CA. */
export const trustTestCa: TlsSettings = {
  serverName: '',
  skipVerify: false,
  caFile: tlsFile('ca.pem'),
  certFile: '',
  keyFile: '',
};

export type CertificateName = 'good' | 'other' | 'expired' | 'chain' | 'cross';

export const certificate = (name: CertificateName) => ({
  cert: readFileSync(tlsFile(`${name}.pem`)),
  key: readFileSync(tlsFile(`${name}-key.pem`)),
});

const closers: Array<() => void> = [];

/** Closes all servers and their connections. */
export function closeServers(): void {
  for (const close of closers.splice(0)) close();
}

/** Starts the server on a free port of 127.0.0.1, and returns the port. `closeServers` stops it. */
export async function listening(server: net.Server): Promise<number> {
  const sockets = new Set<net.Socket>();
  server.on('connection', (socket) => {
    sockets.add(socket);
    socket.on('error', () => {});
    socket.once('close', () => sockets.delete(socket));
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  closers.push(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return (server.address() as AddressInfo).port;
}

export function httpServer(handler: http.RequestListener): Promise<number> {
  return listening(new HttpServer({ raw: handler }).listener);
}

export function httpsServer(name: CertificateName, handler: http.RequestListener): Promise<number> {
  return listening(new HttpServer({ raw: handler }, certificate(name)).listener);
}

export function tcpServer(
  onConnection: (socket: net.Socket) => void = (socket) => socket.resume(),
): Promise<number> {
  return listening(net.createServer(onConnection));
}

export function http2Server(
  onStream: (stream: http2.ServerHttp2Stream, headers: http2.IncomingHttpHeaders) => void,
) {
  const server = http2.createServer();
  server.on('stream', (stream, headers) => {
    stream.on('error', () => {});
    onStream(stream as http2.ServerHttp2Stream, headers);
  });
  return listening(server);
}

export function http2TlsServer(
  name: CertificateName,
  onStream: (stream: http2.ServerHttp2Stream, headers: http2.IncomingHttpHeaders) => void = () => {},
): Promise<number> {
  return listening(http2.createSecureServer(certificate(name)).on('stream', onStream));
}

/** Responds to every request with these bytes (latin1) and closes the connection. */
export function rawServer(answer: string): Promise<number> {
  return tcpServer((socket) => socket.once('data', () => socket.end(answer, 'latin1')));
}

/** `answer` null: it never responds. */
export async function udpServer(
  answer: ((question: Buffer) => Buffer | null) | null,
  { host = '127.0.0.1', port = 0 } = {},
): Promise<number> {
  const socket = dgram.createSocket(net.isIPv6(host) ? 'udp6' : 'udp4');
  socket.on('message', (question, from) => {
    const reply = answer?.(question) ?? null;
    if (reply !== null) socket.send(reply, from.port, from.address);
  });
  socket.bind(port, host);
  await once(socket, 'listening');
  closers.push(() => socket.close());
  return socket.address().port;
}

/** Response codes of RFC 1035, 4.1.1. */
const codes = { SERVFAIL: 2, NXDOMAIN: 3, REFUSED: 5 };
/** IPv4 addresses, an error, or null for no response. */
export type DnsAnswer = readonly string[] | keyof typeof codes | null;

/** A DNS server. `answer` gets the queried name and type, such as `web.test A`. */
export function dnsServer(
  answer: (question: string) => DnsAnswer = (question) =>
    question === 'web.test A' ? ['192.0.2.7'] : 'NXDOMAIN',
  where?: { host?: string; port?: number },
): Promise<number> {
  return udpServer((question) => {
    const end = question.indexOf(0, 12) + 5;
    const labels: string[] = [];
    for (let at = 12; question[at] !== 0; at += question[at]! + 1) {
      labels.push(question.toString('latin1', at + 1, at + 1 + question[at]!));
    }
    const type = question.readUInt16BE(end - 4) === 28 ? 'AAAA' : 'A';
    const answered = answer(`${labels.join('.').toLowerCase()} ${type}`);
    if (answered === null) return null;
    const addresses = typeof answered === 'string' ? [] : answered;
    const header = Buffer.from(question.subarray(0, 12));
    header.writeUInt16BE(0x8180 + (typeof answered === 'string' ? codes[answered] : 0), 2);
    header.writeUInt16BE(addresses.length, 6);
    header.writeUInt32BE(0, 8);
    const records = addresses.map((address) =>
      Buffer.concat([
        Buffer.from('c00c000100010000003c0004', 'hex'),
        Buffer.from(address.split('.').map(Number)),
      ]),
    );
    return Buffer.concat([header, question.subarray(12, end), ...records]);
  }, where);
}

/** A port on which no program listens. */
export async function closedPort(): Promise<number> {
  const server = net.createServer();
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  server.close();
  await once(server, 'close');
  return port;
}
