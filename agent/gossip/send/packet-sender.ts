/** Sends UDP packets: messages with broadcasts in the remaining space, encrypted and labelled. */
import { nonceBytes, type Seal } from '../../../proto/gossip/encryption.ts';
import { encodeMessage } from '../../../proto/gossip/memberlist-codec.ts';
import type { PacketMessage } from '../../../proto/gossip/messages.ts';
import { encodePacket, packetRoom, partOverhead } from '../../../proto/gossip/packet.ts';
import type { Endpoint, Random, Send } from '../../../proto/host.ts';
import type { Counters } from '../counters.ts';
import type { Keyring } from '../keyring.ts';
import type { MemberRecord } from '../members/node-records.ts';
import type { Broadcasts } from './broadcast-queue.ts';

/** First versions of memberlist's protocol with checksums, nacks and TCP pings. */
const crcSince = 5;
const nackSince = 4;
const streamPingSince = 3;

/** Every member with memberlist protocol 2 or later understands encryption version 1. */
const sealVersion = 1;
/** Shorter than any broadcast. */
const roomMin = 8;

export interface PacketSenderOptions {
  readonly send: Send;
  readonly random: Random;
  readonly keyring: Keyring;
  readonly label: Uint8Array;
  readonly packetBytesMax: number;
  readonly broadcasts: Broadcasts;
  readonly counters: Counters;
}

export class PacketSender {
  readonly broadcasts: Broadcasts;
  readonly #options: PacketSenderOptions;

  constructor(options: PacketSenderOptions) {
    this.#options = options;
    this.broadcasts = options.broadcasts;
  }

  /** Fills the rest of the packet with broadcasts. */
  send(to: Endpoint, ...messages: PacketMessage[]): void {
    const parts = messages.map(encodeMessage);
    this.#sendPacket(to, [...parts, ...this.#takeBroadcasts(parts)], false);
  }

  /** Without broadcasts, for Serf messages that the receiver relays. */
  sendExactly(to: Endpoint, ...messages: PacketMessage[]): void {
    this.#sendPacket(to, messages.map(encodeMessage), false);
  }

  /** Without broadcasts, and with a checksum if the member supports it. */
  sendToMember(member: MemberRecord, ...messages: PacketMessage[]): void {
    this.#sendPacket(member.endpoint, messages.map(encodeMessage), checksCrc(member));
  }

  /**
   * Queues a message about a member for all members. It replaces older ones about the same member. `onSent` is called when it was
   * sent often enough or was replaced.
   */
  broadcast(message: PacketMessage & { readonly node: string }, onSent: (() => void) | null = null): void {
    this.broadcasts.memberlist.queue(encodeMessage(message), message.node, onSent);
  }

  /** Sends a packet of broadcasts, if there are any. */
  gossip(to: MemberRecord): void {
    const broadcasts = this.#takeBroadcasts([]);
    if (broadcasts.length > 0) this.#sendPacket(to.endpoint, broadcasts, checksCrc(to));
  }

  /** How to encrypt the next packet or stream; null without encryption. */
  nextSeal(): Seal | null {
    const { keyring, random } = this.#options;
    const key = keyring.primary;
    return key === null ? null : { key, nonce: random.bytes(nonceBytes), version: sealVersion };
  }

  /** Broadcasts that fit into a packet behind these parts. */
  #takeBroadcasts(parts: readonly Uint8Array[]): Uint8Array[] {
    if (this.broadcasts.size === 0) return [];
    const { keyring, label, packetBytesMax } = this.#options;
    const room = packetRoom({
      label,
      sealVersion: keyring.primary === null ? null : sealVersion,
      firstBytes: parts.reduce((bytes, part) => bytes + part.length + partOverhead, 0),
      packetBytesMax,
    });
    return room < roomMin ? [] : this.broadcasts.take(room, parts.length);
  }

  #sendPacket(to: Endpoint, messages: readonly Uint8Array[], crc: boolean): void {
    const { counters, label, send } = this.#options;
    const packet = encodePacket(messages, { label, crc, compress: false, seal: this.nextSeal() });
    counters.add('packets_sent');
    counters.add('packet_bytes_sent', packet.length);
    send(to, packet);
  }
}

function protocolMax(member: MemberRecord): number {
  return member.vsn[1] ?? 0;
}

export function checksCrc(member: MemberRecord): boolean {
  return protocolMax(member) >= crcSince;
}

export function canNack(member: MemberRecord): boolean {
  return protocolMax(member) >= nackSince;
}

export function answersStreamPing(member: MemberRecord): boolean {
  return protocolMax(member) >= streamPingSince;
}
