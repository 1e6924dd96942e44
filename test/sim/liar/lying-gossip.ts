/**
 * Sends the false gossip of the liar, and answers pings, queries and exchanges of member lists in the name of
 * any member.
 */
import { ipToText } from '../../../agent/gossip/core/members/addresses.ts';
import { type StreamReader, streamDone, streamMore } from '../../../agent/gossip/core/stream-transport.ts';
import { noLabel } from '../../../proto/gossip/label.ts';
import { encodeMessage } from '../../../proto/gossip/memberlist-codec.ts';
import { type PacketMessage, type StreamMessage, serfStructs } from '../../../proto/gossip/messages.ts';
import {
  type DecryptOptions,
  decodePacket,
  encodePacket,
  type PacketOptions,
} from '../../../proto/gossip/packet.ts';
import { decodeSerf, encodeSerf } from '../../../proto/gossip/serf/serf-codec.ts';
import { encodeStream, StreamDecoder } from '../../../proto/gossip/stream.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import type { VirtualNetwork } from '../machine/network.ts';
import { filled, packetMessage, pushPull, rollcallMessage, streamMessage } from './gossip-messages.ts';
import type { Values } from './values.ts';

export class LyingGossip {
  readonly #network: VirtualNetwork;
  readonly #newValues: () => Values;
  readonly #format: PacketOptions & DecryptOptions;

  constructor(network: VirtualNetwork, keys: readonly Uint8Array[], newValues: () => Values) {
    const seal = keys[0] === undefined ? null : { key: keys[0], nonce: new Uint8Array(12) };
    this.#format = { label: noLabel, crc: false, compress: false, seal, keys };
    this.#network = network;
    this.#newValues = newValues;
  }

  /**
   * Sends one message to one member or to all members, and returns the message. The source address is always
   * the liar's own.
   */
  lie(values: Values): StreamMessage | PacketMessage {
    const { random, known } = values;
    const from = known.self.address;
    const others = known.members.filter((member) => member !== known.self);
    const receivers = random.pick([others, [random.pick(others)], [known.victim ?? random.pick(others)]]);
    if (random.chance(0.8)) {
      const message = packetMessage(values);
      for (const { address } of receivers) this.#send(from, address, message);
      return message;
    }
    const message = streamMessage(values);
    const request = encodeStream(message, { ...this.#format, sender: 'client' });
    this.#network.exchange(from, random.pick(receivers).address, request, 1_000, null);
    return message;
  }

  /** Returns the function that closes the port. */
  listen(at: Endpoint): () => void {
    return this.#network.listen(at, {
      receivePacket: (from, packet) => {
        for (const message of decodePacket(packet, this.#format).messages)
          this.#answerPacket(at, from, message);
      },
      acceptStream: () => this.#streamReader(),
    });
  }

  #answerPacket(at: Endpoint, from: Endpoint, message: PacketMessage): void {
    if (message.type === 'ping' || message.type === 'indirectPing')
      this.#send(at, from, { type: 'ackResp', seqNo: message.seqNo, payload: null });
    const query = message.type === 'user' ? decodeSerf(message.payload).message : undefined;
    if (query?.type !== 'serf.query') return;
    const { id, ltime, addr, port } = query;
    const response = { ...filled(serfStructs['serf.queryResponse'].zero, this.#newValues()), id, ltime };
    this.#send(at, { host: ipToText(addr)!, port }, { type: 'user', payload: encodeSerf(response) });
  }

  #streamReader(): StreamReader {
    const decoder = new StreamDecoder('client', this.#format);
    return {
      receive: (bytes) => {
        const progress = decoder.push(bytes);
        if (progress.state !== 'complete') return progress.state === 'invalid' ? streamDone : streamMore;
        return {
          done: true,
          reply: encodeStream(this.#answerTo(progress.message), { ...this.#format, sender: 'server' }),
        };
      },
      fail: () => {},
    };
  }

  #answerTo(request: StreamMessage): StreamMessage {
    if (request.type === 'ping') return { type: 'ackResp', seqNo: request.seqNo, payload: null };
    return (request.type === 'user' ? rollcallMessage : pushPull)(this.#newValues());
  }

  #send(from: Endpoint, to: Endpoint, message: PacketMessage): void {
    this.#network.send(from, to, encodePacket([encodeMessage(message)], this.#format));
  }
}
