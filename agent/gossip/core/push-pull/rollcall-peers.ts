/**
 * Recognises other rollcall agents by their tag, and sends and decodes the extra gossip messages that only
 * rollcall agents understand.
 */
import {
  decodeRollcallMessage,
  encodeRollcallMessage,
  type RollcallMessage,
  rollcallMark,
} from '../../../../proto/gossip/rollcall-messages.ts';
import type { Endpoint } from '../../../../proto/runtime/host.ts';
import type { GossipCore } from '../gossip-core.ts';
import { textToIp } from '../members/addresses.ts';

/**
 * Minimum time between two messages that tell the same member that its packets come from an unexpected
 * address.
 */
const observedIntervalMs = 600_000;
const observedMax = 256;

export class RollcallPeers {
  readonly #core: GossipCore;
  /**
   * When this agent last told each member that its packets come from an unexpected address, keyed by member
   * name.
   */
  readonly #observedMs = new Map<string, number>();

  constructor(core: GossipCore) {
    this.#core = core;
  }

  isRollcallAgent(name: string): boolean {
    const { config, members, records } = this.#core;
    const number = records.numberOf(name);
    return members.has(number) && members.record(number).tags.has(config.rollcallTag);
  }

  /** Tells the requester of an indirect ping that the probed member's host refuses TCP connections. */
  sendPortClosed(to: Endpoint, seqNo: number): void {
    this.#send(to, { type: 'rollcall.portClosed', seqNo, from: this.#core.localNode.name });
  }

  /**
   * Tells a member when its packets come from another address than it announces, because of NAT or a wrong
   * configuration.
   */
  checkSource(name: string, from: Endpoint): void {
    const { localNode, members, records, timers } = this.#core;
    const number = records.numberOf(name);
    if (!members.has(number)) return;
    const { endpoint } = members.record(number);
    const isExpected = endpoint.host === from.host && endpoint.port === from.port;
    if (isExpected || !this.isRollcallAgent(name)) return;
    const nowMs = timers.nowMs();
    if (nowMs - (this.#observedMs.get(name) ?? Number.NEGATIVE_INFINITY) < observedIntervalMs) return;
    if (this.#observedMs.size >= observedMax) this.#observedMs.clear();
    this.#observedMs.set(name, nowMs);
    const addr = textToIp(from.host);
    this.#send(endpoint, { type: 'rollcall.observedAddress', from: localNode.name, addr, port: from.port });
  }

  /**
   * Decodes the payload of a user message. Returns undefined if it is not a rollcall message, and null if it
   * is an invalid or unknown rollcall message.
   */
  decode(payload: Uint8Array): RollcallMessage | null | undefined {
    if (payload[0] !== rollcallMark) return undefined;
    const { message } = decodeRollcallMessage(payload);
    if (message === undefined) this.#core.counters.add('extension_rejected');
    return message ?? null;
  }

  #send(to: Endpoint, message: RollcallMessage): void {
    this.#core.sender.send(to, { type: 'user', payload: encodeRollcallMessage(message) });
  }
}
