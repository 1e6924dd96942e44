/**
 * The gossip port (8301 by default), which carries both UDP packets and TCP streams. It limits the number and
 * the duration of connections.
 *
 * Beyond the limits for the replies on open streams, a reply of more than 4 KiB is dropped. The addresses of
 * one IPv6 /64 network count as one.
 */

import type { RemoteInfo, Socket as UdpSocket } from 'node:dgram';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { streamLimits } from '../../../proto/gossip/stream-body.ts';
import { formatAddress, unmapIPv4 } from '../../../proto/parse/address.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import {
  ConnectionBudget,
  type OnRefused,
  reportTo,
  sourceOf,
} from '../../../proto/runtime/listeners/connection-budget.ts';
import { connectionLimit } from '../../../proto/runtime/listeners/connection-limit.ts';
import { freeBuffer } from '../../../proto/runtime/listeners/free-buffer.ts';
import { connectTo, peerOf, sendTo } from '../../../proto/runtime/network/sockets.ts';
import type { StreamFailure, StreamReader, Streams } from '../core/stream-transport.ts';
import { ListenError } from './listen-error.ts';
import { reachableFrom, udpSocketFor } from './udp-socket.ts';

/** Size of the UDP receive buffer, as in memberlist. It absorbs bursts of packets. */
const receiveBufferBytes = 2 * 1024 * 1024;
/**
 * Limits for all incoming gossip streams together. A stream must be buffered completely before it can be
 * authenticated, so the byte limit must leave room for the largest valid stream.
 */
const incomingLimits = {
  connectionsMax: connectionLimit.reserved(512),
  bytesMax: streamLimits.bytesMax + 4 * 1024 * 1024,
};
/**
 * Maximum total size of the replies on open streams. A small request can ask for the whole member list and
 * never read it.
 */
const replyBytesMax = 128 * 1024 * 1024;
/**
 * The part of `replyBytesMax` that one address may use, so that one member cannot keep the others from
 * joining.
 */
const sourceReplyBytesMax = replyBytesMax / 2;
/** Replies up to this size, such as acks, are sent even beyond these limits. */
const smallReplyBytes = 4_096;
/** Maximum number of concurrent outgoing streams. Further streams fail at once. */
const outgoingStreamsMax = 256;
/** Attempts to find a port that is free for both TCP and UDP. */
const portTriesMax = 20;

export interface TransportOptions {
  /** Address to listen on. Port 0 selects a free port. */
  readonly bind: Endpoint;
  /** Timeout for a whole incoming stream, in milliseconds. */
  readonly streamTimeoutMs: number;
  readonly onPacket: (from: Endpoint, packet: Uint8Array) => void;
  /**
   * Returns the reader for a new incoming stream. The reader must copy any bytes that it wants to keep,
   * because their buffer is freed afterwards.
   */
  readonly onStream: (from: Endpoint) => StreamReader;
  /** Called when a stream is closed because of a limit. */
  readonly onRefused?: OnRefused;
}

export class Transport implements Streams {
  /** The address that is listened on, with the actual port if port 0 was requested. */
  readonly local: Endpoint;
  /** The keys are the names in the gossip statistics. */
  readonly counters = {
    packets_unsendable: 0,
    streams_served: 0,
    streams_too_many: 0,
    streams_timed_out: 0,
  };
  readonly #options: TransportOptions;
  readonly #udp: UdpSocket;
  readonly #tcp: Server;
  readonly #open = new Set<Socket>();
  readonly #budget: ConnectionBudget;
  readonly #replyBytesBySource = new Map<string, number>();
  #outgoingStreams = 0;
  #replyBytes = 0;
  #closed = false;

  constructor(options: TransportOptions, local: Endpoint, udp: UdpSocket, tcp: Server) {
    this.#options = options;
    this.local = local;
    this.#udp = udp;
    this.#tcp = tcp;
    udp.on('message', (packet, from) => options.onPacket(endpointOf(from), packet));
    // Socket errors, such as an ICMP error for an earlier packet, are only counted.
    udp.on('error', () => this.#countUnsendable());
    tcp.on('connection', (socket) => this.#serve(socket));
    const onRefused: OnRefused = (source, text) => {
      this.counters.streams_too_many += 1;
      options.onRefused?.(source, text);
    };
    this.#budget = new ConnectionBudget(() => incomingLimits, reportTo(onRefused, 'the gossip port'));
    // Accepting a connection can fail, for example when the process is out of file descriptors.
    tcp.on('error', () => {
      this.counters.streams_too_many += 1;
    });
  }

  /** Opens the same port for TCP and UDP. Rejects with a `ListenError`. */
  static async open(options: TransportOptions): Promise<Transport> {
    const { bind } = options;
    for (let tries = 1; ; tries++) {
      const tcp = await listen(bind);
      const local = { host: bind.host, port: (tcp.address() as AddressInfo).port };
      try {
        return new Transport(options, local, await bindUdp(local), tcp);
      } catch (error) {
        await new Promise((resolve) => tcp.close(resolve));
        const taken = error instanceof ListenError && error.code === 'EADDRINUSE';
        if (!taken || bind.port !== 0 || tries === portTriesMax) throw error;
      }
    }
  }

  readonly send = (to: Endpoint, packet: Uint8Array): void => {
    const host = reachableFrom(this.local.host, to.host);
    if (this.#closed || host === undefined) this.#countUnsendable();
    else sendTo(this.#udp, { host, port: to.port }, packet, () => this.#countUnsendable());
  };

  exchange(to: Endpoint, request: Uint8Array, timeoutMs: number, reader: StreamReader | null): void {
    let isFinished = this.#closed || this.#outgoingStreams >= outgoingStreamsMax;
    if (isFinished) {
      setImmediate(() => reader?.fail('error'));
      return;
    }
    this.#outgoingStreams += 1;
    const socket = connectTo(to);
    this.#open.add(socket);
    const finish = (failure: StreamFailure | null) => {
      if (isFinished) return;
      isFinished = true;
      this.#outgoingStreams -= 1;
      clearTimeout(limit);
      socket.destroy();
      if (failure !== null) reader?.fail(failure);
    };
    const limit = setTimeout(() => finish('timeout'), timeoutMs);
    socket.on('connect', () => {
      if (reader === null) {
        socket.end(request, () => finish(null));
        return;
      }
      reader.open?.();
      socket.write(request);
    });
    socket.on('data', (bytes: Buffer) => {
      if (!isFinished && reader?.receive(bytes).done) finish(null);
    });
    socket.on('error', (error) => finish(failureOf(error)));
    socket.on('close', () => {
      this.#open.delete(socket);
      finish('closed');
    });
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    const closed = Promise.all([
      new Promise<void>((resolve) => this.#udp.close(() => resolve())),
      new Promise<void>((resolve) => this.#tcp.close(() => resolve())),
    ]);
    for (const socket of this.#open) socket.destroy();
    await closed;
  }

  #serve(socket: Socket): void {
    this.counters.streams_served += 1;
    this.#open.add(socket);
    const from = peerOf(socket);
    const budgeted = this.#budget.add(socket);
    const reader = this.#options.onStream(from);
    let isFinished = false;
    const fail = (reason: StreamFailure) => {
      if (!isFinished) reader.fail(reason);
      isFinished = true;
    };
    // The timeout covers the whole stream, so that the other side cannot keep it open by sending a byte now
    // and then.
    let limit = setTimeout(() => {
      this.counters.streams_timed_out += 1;
      fail('timeout');
      socket.destroy();
    }, this.#options.streamTimeoutMs);
    socket.on('data', (bytes: Buffer) => {
      if (!isFinished) budgeted.hold(bytes.length);
      const step = isFinished || socket.destroyed ? null : reader.receive(bytes);
      freeBuffer(bytes);
      if (!step?.done) return;
      budgeted.hold(-socket.bytesRead);
      isFinished = true;
      clearTimeout(limit);
      limit = setTimeout(() => socket.destroy(), this.#options.streamTimeoutMs);
      if (step.reply === null) socket.end();
      else this.#reply(socket, from, step.reply);
    });
    socket.on('end', () => {
      fail('closed');
      socket.end();
    });
    socket.on('error', () => fail('error'));
    socket.on('close', () => {
      clearTimeout(limit);
      this.#open.delete(socket);
      fail('closed');
    });
  }

  #reply(socket: Socket, from: Endpoint, reply: Uint8Array): void {
    const { length } = reply;
    const source = sourceOf(from.host);
    const sourceBytes = this.#replyBytesBySource.get(source) ?? 0;
    const freeBytes = Math.min(replyBytesMax - this.#replyBytes, sourceReplyBytesMax - sourceBytes);
    if (length > smallReplyBytes && length > freeBytes) {
      this.counters.streams_too_many += 1;
      this.#options.onRefused?.(
        from.host,
        `closed a gossip connection from ${from.host}: too many replies are still being sent`,
      );
      socket.destroy();
      return;
    }
    this.#countReplyBytes(source, length);
    socket.once('close', () => this.#countReplyBytes(source, -length));
    socket.end(reply);
  }

  #countReplyBytes(source: string, bytes: number): void {
    this.#replyBytes += bytes;
    const sourceBytes = (this.#replyBytesBySource.get(source) ?? 0) + bytes;
    if (sourceBytes === 0) this.#replyBytesBySource.delete(source);
    else this.#replyBytesBySource.set(source, sourceBytes);
  }

  #countUnsendable(): void {
    this.counters.packets_unsendable += 1;
  }
}

async function listen(bind: Endpoint): Promise<Server> {
  const server = createServer({ allowHalfOpen: true, noDelay: true });
  await new Promise<void>((resolve, reject) => {
    server.once('error', (error) => reject(listenError(error, bind, 'TCP')));
    server.listen({ host: bind.host, port: bind.port, exclusive: true }, resolve);
  });
  server.removeAllListeners('error');
  return server;
}

async function bindUdp(local: Endpoint): Promise<UdpSocket> {
  const socket = udpSocketFor(local.host);
  await new Promise<void>((resolve, reject) => {
    socket.once('error', (error) => reject(listenError(error, local, 'UDP')));
    socket.bind({ address: local.host, port: local.port, exclusive: true }, resolve);
  });
  socket.removeAllListeners('error');
  try {
    socket.setRecvBufferSize(receiveBufferBytes);
  } catch {
    // The system does not allow such a large buffer. Gossip still works, but may lose more packets in a
    // burst.
  }
  return socket;
}

function endpointOf(from: RemoteInfo): Endpoint {
  return { host: unmapIPv4(from.address), port: from.port };
}

function listenError(error: Error, at: Endpoint, what: 'UDP' | 'TCP'): ListenError {
  return new ListenError((error as NodeJS.ErrnoException).code ?? error.message, formatAddress(at), what);
}

function failureOf(error: Error): StreamFailure {
  switch ((error as NodeJS.ErrnoException).code) {
    case 'ECONNREFUSED':
      return 'refused';
    case 'EHOSTUNREACH':
    case 'ENETUNREACH':
      return 'unreachable';
    case 'ETIMEDOUT':
      return 'timeout';
    case 'ECONNRESET':
      return 'closed';
    default:
      return 'error';
  }
}
