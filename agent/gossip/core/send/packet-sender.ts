/**
 * Sends UDP packets. It fills the space left after the messages with broadcasts, and encrypts and labels the
 * packet. No packet is larger than `packetBytesMax`. Serf and Consul send larger packets, so an event, query
 * or response that this agent must pass on may not fit. Such a message is sent over TCP, where memberlist
 * also accepts it.
 */
import { nonceBytes, type Seal } from '../../../../proto/gossip/encryption.ts';
import { encodeMessage, messageType } from '../../../../proto/gossip/memberlist-codec.ts';
import type { PacketMessage } from '../../../../proto/gossip/messages.ts';
import { encodePacket, packetRoom, partOverhead } from '../../../../proto/gossip/packet.ts';
import type { Endpoint, Random, Send } from '../../../../proto/runtime/host.ts';
import type { Counters } from '../counters.ts';
import type { Keyring } from '../keyring.ts';
import type { MemberRecord } from '../members/node-records.ts';
import type { BroadcastQueue, Broadcasts } from './broadcast-queue.ts';

/** First versions of memberlist's protocol with checksums, nacks and TCP pings. */
const crcSince = 5;
const nackSince = 4;
const streamPingSince = 3;

/**
 * The encryption version that this agent sends. Every member with memberlist protocol 2 or later understands
 * version 1.
 */
const sealVersion = 1;
/** With fewer free bytes than this in a packet, no broadcast can fit. */
const roomMin = 8;

export interface PacketSenderOptions {
  readonly send: Send;
  /** Sends the payload of a user message over TCP. */
  readonly sendOverTcp: (to: Endpoint, payload: Uint8Array) => void;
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

  /** Sends messages, and fills the rest of the packet with queued broadcasts. */
  send(to: Endpoint, ...messages: PacketMessage[]): void {
    const parts = messages.map(encodeMessage);
    this.#sendParts(to, [...parts, ...this.#takeBroadcasts(parts)], false);
  }

  /** Sends messages without adding broadcasts, for example Serf messages that the receiver relays. */
  sendExactly(to: Endpoint, ...messages: PacketMessage[]): void {
    this.#sendParts(to, messages.map(encodeMessage), false);
  }

  /**
   * Sends messages to a known member without adding broadcasts. The packet gets a checksum if the member
   * supports it.
   */
  sendToMember(member: MemberRecord, ...messages: PacketMessage[]): void {
    this.#sendParts(member.endpoint, messages.map(encodeMessage), checksCrc(member));
  }

  /**
   * Queues a broadcast about a member, replacing any older broadcast about the same member. `onSent` is
   * called when the broadcast has been sent often enough or was replaced.
   */
  broadcast(message: PacketMessage & { readonly node: string }, onSent: (() => void) | null = null): void {
    const bytes = encodeMessage(message);
    if (this.#roomAfter([bytes]) >= 0) this.broadcasts.memberlist.queue(bytes, message.node, onSent);
    else {
      // The message does not fit into a packet, which only happens if its sender's name is hundreds of bytes
      // long. Drop it; the next push/pull carries the member's state.
      this.#options.counters.add('messages_too_large');
      onSent?.();
    }
  }

  /** Queues an encoded Serf message for all members. `onSent` is called when it was sent often enough. */
  broadcastSerf(queue: BroadcastQueue, payload: Uint8Array, onSent: (() => void) | null = null): void {
    const bytes = encodeMessage({ type: 'user', payload });
    (this.#roomAfter([bytes]) >= 0 ? queue : this.broadcasts.oversized).queue(bytes, null, onSent);
  }

  /** Sends a packet of broadcasts, if there are any, and at most one broadcast that needs TCP. */
  gossip(to: MemberRecord): void {
    const broadcasts = this.#takeBroadcasts([]);
    if (broadcasts.length > 0) this.#sendPacket(to.endpoint, broadcasts, checksCrc(to));
    const oversized: Uint8Array[] = [];
    this.broadcasts.oversized.take(Number.POSITIVE_INFINITY, 1, oversized);
    for (const message of oversized) this.#sendOversized(to.endpoint, message);
  }

  /**
   * Returns the key and a fresh nonce for encrypting the next packet or stream; null if gossip is not
   * encrypted.
   */
  nextSeal(): Seal | null {
    const { keyring, random } = this.#options;
    const key = keyring.primary;
    return key === null ? null : { key, nonce: random.bytes(nonceBytes), version: sealVersion };
  }

  /**
   * Returns the queued broadcasts that still fit into a packet that contains the encoded messages `parts`.
   */
  #takeBroadcasts(parts: readonly Uint8Array[]): Uint8Array[] {
    if (this.broadcasts.size === 0) return [];
    const room = this.#roomAfter(parts);
    return room < roomMin ? [] : this.broadcasts.take(room, parts.length);
  }

  /**
   * Returns how many bytes are left in a packet that contains the encoded messages `parts`; negative if they
   * do not fit.
   */
  #roomAfter(parts: readonly Uint8Array[]): number {
    const { keyring, label, packetBytesMax } = this.#options;
    return packetRoom({
      label,
      sealVersion: keyring.primary === null ? null : sealVersion,
      firstBytes: parts.reduce((bytes, part) => bytes + part.length + partOverhead, 0),
      packetBytesMax,
    });
  }

  /** Sends the encoded messages `parts` in one packet if they fit, and otherwise one by one. */
  #sendParts(to: Endpoint, parts: readonly Uint8Array[], crc: boolean): void {
    if (this.#roomAfter(parts) >= 0) this.#sendPacket(to, parts, crc);
    else if (parts.length === 1) this.#sendOversized(to, parts[0]!);
    else for (const part of parts) this.#sendParts(to, [part], crc);
  }

  #sendOversized(to: Endpoint, message: Uint8Array): void {
    const { counters, sendOverTcp } = this.#options;
    const isUserMessage = message[0] === messageType.user;
    counters.add(isUserMessage ? 'messages_sent_over_tcp' : 'messages_too_large');
    if (isUserMessage) sendOverTcp(to, message.subarray(1));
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
