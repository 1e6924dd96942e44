/** Floods by callers that have no key, no certificate and no token. */
import { createSocket } from 'node:dgram';
import { connect, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import tls from 'node:tls';
import { enrollmentByte } from '../../../proto/enrollment/exchange.ts';
import { messageType } from '../../../proto/gossip/memberlist-codec.ts';
import { type Flood, ports } from './flood.ts';

const mebibyte = 1024 * 1024;
const filler = Buffer.alloc(20 * mebibyte, 1);
/** A connection that was closed is opened again after this time. */
const reconnectMs = 1_000;

/**
 * Keeps `count` connections open, from `addresses` source addresses. They read nothing, unless `send` does.
 */
function connections(
  target: Flood['target'],
  port: number,
  { count, addresses = 1 }: { readonly count: number; readonly addresses?: number },
  send: (socket: Socket) => void = () => {},
): Flood {
  const open = (host: string, index: number) => {
    const source = index % addresses;
    // The first address is also that of the honest hosts, as behind NAT.
    const localAddress = `127.0.${Math.floor(source / 250)}.${(source % 250) + 1}`;
    const socket = connect({ host, port, localAddress }, () => send(socket));
    socket.on('error', () => {});
    socket.on('close', () => setTimeout(open, reconnectMs, host, index));
  };
  return {
    target,
    start: ({ address }) => {
      for (let index = 0; index < count; index++)
        setTimeout(open, (index / count) * reconnectMs, address, index);
    },
  };
}

/** Sends 5,000 copies of a packet per second. */
function packets(target: Flood['target'], port: number, packet: Buffer): Flood {
  return {
    target,
    start: ({ address }) => {
      const socket = createSocket('udp4');
      setInterval(() => {
        for (let sent = 0; sent < 50; sent++) socket.send(packet, port, address);
      }, 10);
    },
  };
}

/** An encrypted gossip stream of `bytes` with a wrong key, without its last `missing` bytes. */
function gossipStream(bytes: number, missing: number) {
  return (socket: Socket) => {
    const header = Buffer.of(messageType.encrypt, 0, 0, 0, 0);
    header.writeUInt32BE(bytes, 1);
    socket.resume().write(header);
    socket.write(filler.subarray(0, bytes - missing));
  };
}

/** A request whose body of 1 MiB lacks the last byte. */
function unfinishedBody(request: string, bytes = mebibyte) {
  return (socket: Socket) => {
    socket.resume().write(`${request} HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${bytes}\r\n\r\n`);
    socket.write(filler.subarray(0, bytes - 1));
  };
}

function unfinishedHeaders(socket: Socket): void {
  socket.write(`GET / HTTP/1.1\r\nHost: localhost\r\nCookie: ${'x'.repeat(15_000)}`);
}

function requests(path: string, count = 1) {
  return (socket: Socket) => socket.write(`GET ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`.repeat(count));
}

function webSocket(socket: Socket): void {
  const key = Buffer.alloc(16).toString('base64');
  const headers = `Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: ${key}`;
  socket.write(`GET /v1/events/stream HTTP/1.1\r\nHost: localhost\r\n${headers}\r\n\r\n`);
}

/** Completes the TLS handshake, and then sends nothing. */
function silentAfterTls(socket: Socket): void {
  const secured = tls.connect({ socket, rejectUnauthorized: false });
  secured.on('error', () => {}).resume();
}

/** Sends the ClientHello of a real TLS client, and never continues. */
function unfinishedTls(socket: Socket): void {
  clientHello ??= new Promise((write) => tls.connect({ socket: new Duplex({ read() {}, write }) }));
  void clientHello.then((hello) => socket.resume().write(hello));
}
let clientHello: Promise<Buffer> | undefined;

function silentEnrollment(socket: Socket): void {
  socket.write(Buffer.of(enrollmentByte), () => silentAfterTls(socket));
}

/** Asks for the A record of `consul.service.consul`. */
const dnsQuery = Buffer.from('\0\x01\0\0\0\x01\0\0\0\0\0\0\x06consul\x07service\x06consul\0\0\x01\0\x01');

function dnsQueries(socket: Socket): void {
  const framed = Buffer.concat([Buffer.of(0, dnsQuery.length), dnsQuery]);
  socket.write(Buffer.alloc(framed.length * 5_000, framed));
}

const many = { count: 3_000, addresses: 1_000 };

export const floodsWithoutCredentials: Readonly<Record<string, Flood>> = {
  'gossip-streams': connections('client', ports.gossip, { count: 40 }, gossipStream(19 * mebibyte, 1)),
  'gossip-wrong-key': connections('client', ports.gossip, { count: 1 }, gossipStream(19 * mebibyte, 0)),
  'gossip-addresses': connections('client', ports.gossip, many, gossipStream(100_000, 1)),
  'gossip-packets': packets('client', ports.gossip, filler.subarray(0, 1_400)),
  'rpc-silent': connections('server', ports.rpc, { count: 3_000 }),
  'rpc-addresses': connections('server', ports.rpc, many),
  'rpc-tls': connections('server', ports.rpc, { count: 2_000 }, unfinishedTls),
  'rpc-enrollment': connections('server', ports.rpc, { count: 300, addresses: 100 }, silentEnrollment),
  'remote-silent': connections('server', ports.remote, { count: 3_000 }),
  'remote-headers': connections('server', ports.remote, many, unfinishedHeaders),
  'remote-pipelined': connections('server', ports.remote, { count: 50 }, requests('/health', 5_000)),
  'remote-websockets': connections('server', ports.remote, { count: 2_000 }, webSocket),
  'remote-tls': connections('server', ports.remote, { count: 2_000 }, unfinishedTls),
  'status-bodies': connections('server', ports.statusPage, { count: 600 }, unfinishedBody('GET /unknown')),
  'status-headers': connections('server', ports.statusPage, many, unfinishedHeaders),
  'status-pipelined': connections('server', ports.statusPage, { count: 50 }, requests('/', 5_000)),
  'api-bodies': connections('server', ports.http, { count: 600 }, unfinishedBody('PUT /v1/catalog/register')),
  'api-logins': connections(
    'server',
    ports.http,
    { count: 600 },
    unfinishedBody('POST /v1/acl/login', 32 * 1024),
  ),
  'cron-bodies': connections('server', ports.http, { count: 600 }, unfinishedBody('POST /v1/ping/unknown')),
  'read-only-watchers': connections(
    'server',
    ports.readOnly,
    many,
    requests('/v1/catalog/nodes?index=999999'),
  ),
  websockets: connections('server', ports.http, { count: 2_000, addresses: 100 }, webSocket),
  'https-silent': connections('server', ports.https, { count: 2_000, addresses: 100 }, silentAfterTls),
  'dns-pipelined': connections('client', ports.dns, { count: 600 }, dnsQueries),
  'dns-packets': packets('client', ports.dns, dnsQuery),
};
