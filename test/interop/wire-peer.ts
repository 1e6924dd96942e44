/**
 * A minimal gossip member for tests of the codec: it answers pings and records all messages that it receives.
 */
import { randomBytes } from 'node:crypto';
import { createSocket, type Socket as UdpSocket } from 'node:dgram';
import { connect, createServer, type Server } from 'node:net';
import { nonceBytes, type Seal } from '../../proto/gossip/encryption.ts';
import { noLabel } from '../../proto/gossip/label.ts';
import { encodeMessage } from '../../proto/gossip/memberlist-codec.ts';
import type {
  PacketMessage,
  PushNodeState,
  SerfMessage,
  SerfPushPull,
  StreamMessage,
} from '../../proto/gossip/messages.ts';
import { type DecryptOptions, decodePacket, encodePacket } from '../../proto/gossip/packet.ts';
import { encodePingPayload } from '../../proto/gossip/serf/coordinate.ts';
import { decodeSerf, encodeSerf } from '../../proto/gossip/serf/serf-codec.ts';
import { encodeTags } from '../../proto/gossip/serf/tags.ts';
import { encodeStream, StreamDecoder } from '../../proto/gossip/stream.ts';
import { freePort } from '../ports.ts';
import type { SerfProcess } from './serf-process.ts';

const exchangeTimeoutMs = 5_000;

export interface WireSettings {
  readonly compress: boolean;
  readonly crc: boolean;
  readonly key?: Uint8Array;
  readonly sealVersion?: 0 | 1;
}

export class WirePeer {
  readonly name: string;
  readonly addr = Uint8Array.of(127, 0, 0, 1);
  /** All messages received over UDP. */
  readonly received: PacketMessage[] = [];
  /** Reasons of packets that could not be decoded. */
  readonly errors: string[] = [];
  readonly #settings: WireSettings;
  readonly #opening: DecryptOptions;
  #udp: UdpSocket | undefined;
  #tcp: Server | undefined;
  #port = 0;

  constructor(name: string, settings: WireSettings) {
    this.name = name;
    this.#settings = settings;
    const keys = settings.key === undefined ? [] : [settings.key];
    this.#opening = { label: noLabel, keys };
  }

  get port(): number {
    return this.#port;
  }

  /** The Serf messages among them. */
  get heardSerf(): SerfMessage[] {
    return this.received.flatMap((message) => {
      const serf = message.type === 'user' ? decodeSerf(message.payload).message : undefined;
      return serf === undefined ? [] : [serf];
    });
  }

  async start(): Promise<void> {
    this.#port = await freePort('127.0.0.1');
    const udp = createSocket('udp4');
    udp.on('message', (packet, from) => this.#receive(packet, from.port));
    await new Promise<void>((resolve) => udp.bind(this.#port, '127.0.0.1', resolve));
    this.#udp = udp;
    const tcp = createServer((socket) => socket.destroy());
    await new Promise<void>((resolve) => tcp.listen(this.#port, '127.0.0.1', resolve));
    this.#tcp = tcp;
  }

  stop(): void {
    this.#udp?.close();
    this.#tcp?.close();
  }

  send(port: number, ...messages: PacketMessage[]): void {
    const { compress, crc } = this.#settings;
    const packet = encodePacket(messages.map(encodeMessage), {
      label: noLabel,
      compress,
      crc,
      seal: this.#seal(),
    });
    this.#udp?.send(packet, port, '127.0.0.1');
  }

  sendSerf(port: number, ...messages: SerfMessage[]): void {
    this.send(port, ...messages.map((message) => ({ type: 'user', payload: encodeSerf(message) }) as const));
  }

  /** Sends one TCP request; resolves to the response or to the reason why there is none. */
  exchange(port: number, message: StreamMessage): Promise<StreamMessage | string> {
    const stream = encodeStream(message, {
      sender: 'client',
      label: noLabel,
      compress: this.#settings.compress,
      seal: this.#seal(),
    });
    const decoder = new StreamDecoder('server', this.#opening);
    return new Promise((resolve, reject) => {
      const socket = connect(port, '127.0.0.1', () => socket.write(stream));
      socket.setTimeout(exchangeTimeoutMs, () => socket.destroy(new Error('no answer')));
      socket.on('error', reject);
      socket.on('close', () => resolve(decoder.end() ?? 'closed'));
      socket.on('data', (chunk: Buffer) => {
        const progress = decoder.push(chunk);
        if (progress.state === 'incomplete') return;
        resolve(progress.state === 'complete' ? progress.message : progress.reason);
        socket.destroy();
      });
    });
  }

  /** Sends a join push/pull with only this member in it. */
  async join(serf: SerfProcess, tags: ReadonlyMap<string, string>): Promise<StreamMessage | string> {
    const state: SerfPushPull = {
      type: 'serf.pushPull',
      ltime: 1,
      eventLtime: 1,
      queryLtime: 1,
      statusLtimes: new Map([[this.name, 1]]),
      leftMembers: [],
      events: [],
    };
    const self: PushNodeState = {
      name: this.name,
      addr: this.addr,
      port: this.#port,
      meta: encodeTags(tags),
      incarnation: 1,
      state: 'alive',
      vsn: Uint8Array.of(1, 5, 2, 2, 5, 4),
    };
    const userState = encodeSerf(state);
    return this.exchange(serf.port, { type: 'pushPull', join: true, nodes: [self], userState });
  }

  #receive(packet: Uint8Array, fromPort: number): void {
    const { messages, errors } = decodePacket(packet, this.#opening);
    this.errors.push(...errors);
    for (const message of messages) {
      this.received.push(message);
      if (message.type !== 'ping') continue;
      const payload = encodePingPayload({ vec: Array(8).fill(0), height: 1e-5, adjustment: 0, error: 1.5 });
      this.send(fromPort, { type: 'ackResp', seqNo: message.seqNo, payload });
    }
  }

  #seal(): Seal | null {
    const { key, sealVersion } = this.#settings;
    return key === undefined ? null : { key, nonce: randomBytes(nonceBytes), version: sealVersion ?? 1 };
  }
}
