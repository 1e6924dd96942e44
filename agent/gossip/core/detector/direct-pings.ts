/**
 * Direct pings, which test whether this node itself can reach a member, without the help of other members.
 * Servers use them to verify failures. Every agent also repeats them for members that it reached only
 * indirectly or not at all, to detect a network that is broken between some hosts.
 */

import type { Endpoint, Timer } from '../../../../proto/runtime/host.ts';
import { hasAnswered, type PingResult } from '../../../../proto/schema/member-report.ts';
import type { AckHandler } from '../ack-handlers.ts';
import type { GossipCore } from '../gossip-core.ts';
import { sameBytes } from '../members/addresses.ts';

/**
 * Maximum number of direct pings in progress. It is below the limit for outgoing TCP streams, so that some
 * streams remain for gossip.
 */
export const openMax = 208;
/** Number of UDP packets sent for one ping, so that packet loss does not look like a failure. */
const packets = 10;
const timeoutMsMax = 6_000;
const monitoredMax = 4;
const monitorIntervalMs = 5_000;

/**
 * The payloads with which a stopping enrolled agent answers pings. Other acks carry network coordinates,
 * which begin with the byte 1.
 */
const stopPayloads = { left: Uint8Array.of(0xfe), exiting: Uint8Array.of(0xff) };

/** Returns the payload for this node's acks over UDP and TCP; null unless this node is enrolled and stops. */
export function stopPayload(core: Pick<GossipCore, 'config' | 'localNode'>): Uint8Array | null {
  const result = ownPingResult(core);
  return core.config.isEnrolled && (result === 'left' || result === 'exiting') ? stopPayloads[result] : null;
}

function resultOfAck(payload: Uint8Array | null): PingResult {
  if (payload === null) return 'answered';
  if (sameBytes(payload, stopPayloads.left)) return 'left';
  return sameBytes(payload, stopPayloads.exiting) ? 'exiting' : 'answered';
}

/** Returns what this node answers to a direct ping. */
export function ownPingResult({ config, localNode }: Pick<GossipCore, 'config' | 'localNode'>): PingResult {
  if (!localNode.isStopping) return 'answered';
  return config.isEnrolled && localNode.record.tags.has('rc_exit') ? 'exiting' : 'left';
}

export class DirectPings {
  readonly #core: GossipCore;
  /** Names of the members that are pinged until they answer. */
  readonly #monitored = new Set<string>();
  #monitorTimer: Timer | null = null;
  #open = 0;

  constructor(core: GossipCore) {
    this.#core = core;
  }

  get isFull(): boolean {
    return this.#open >= openMax;
  }

  /**
   * Pings a member over UDP and TCP for up to two probe timeouts. The member does not have to be in the
   * member list.
   */
  ping(name: string, to: Endpoint, onDone: (result: PingResult) => void): void {
    const { ackHandlers, config, localNode, random, sender, streamRequests, timers } = this.#core;
    const stepMs = Math.min(timeoutMsMax, 2 * config.probeTimeoutMs) / packets;
    let timer: Timer | null = null;
    let isDone = false;
    let isRefused = false;
    const finish = (result: PingResult) => {
      if (isDone) return;
      isDone = true;
      this.#open -= 1;
      timer?.cancel();
      ackHandlers.remove(seqNo);
      onDone(result);
    };
    // Without enrollment, any member can guess the number of the ping, and forge the payload.
    const onAck = (payload: Uint8Array | null) =>
      finish(config.isEnrolled ? resultOfAck(payload) : 'answered');
    const handler: AckHandler = {
      onAck,
      onNack: (from) => from.host === to.host && finish('left'),
    };
    const seqNo = config.isEnrolled
      ? ackHandlers.registerSecret(handler, random)
      : ackHandlers.register(handler);
    const ping = localNode.ping(seqNo, name);
    const step = (sent: number) => {
      // Even after TCP was refused, send a few UDP packets, because a firewall may only block TCP.
      if (isRefused && sent >= 3) return finish('refused');
      if (sent === packets) return finish('timeout');
      timer = timers.after(stepMs, () => step(sent + 1));
      sender.sendExactly(to, ping);
      if (sent !== 1) return;
      streamRequests.request(to, ping, (packets - 1) * stepMs, ({ failure, message }) => {
        isRefused = failure === 'refused';
        if (message?.type === 'ackResp' && message.seqNo === seqNo) onAck(message.payload);
      });
    };
    this.#open += 1;
    step(0);
  }

  /**
   * Keeps pinging a member at intervals until it answers. Called when a probe of the member got no direct
   * answer.
   */
  monitor(name: string): void {
    if (this.#monitored.size < monitoredMax) this.#monitored.add(name);
    this.#monitorTimer ??= this.#core.timers.after(monitorIntervalMs, this.#pingMonitored);
  }

  readonly #pingMonitored = (): void => {
    const { members, onEvent, records, timers } = this.#core;
    for (const name of this.#monitored) {
      const number = records.numberOf(name);
      if (!members.has(number) || members.state(number) === 'left') this.#monitored.delete(name);
      else if (members.isReachable(number)) {
        this.ping(name, members.record(number).endpoint, (result) => {
          if (hasAnswered(result)) this.#monitored.delete(name);
          else onEvent({ kind: 'unreachable', name });
        });
      }
    }
    this.#monitorTimer =
      this.#monitored.size === 0 ? null : timers.after(monitorIntervalMs, this.#pingMonitored);
  };
}
