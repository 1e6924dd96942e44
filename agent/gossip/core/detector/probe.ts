/**
 * One probe of one member:
 *
 *     ping over UDP ─────────────── ack ──▶ answered
 *        │ tcpPingDelayMs: ping over TCP as well
 *        │ probeTimeoutMs, or the TCP connection was refused
 *     indirect pings ────────────── ack ──▶ answered
 *        │ TCP refused for us and for a helper ──▶ failed at once
 *        │ probe interval × (health score + 1)
 *     TCP ping answered: alive, only UDP is blocked. Otherwise ──▶ failed
 */
import type { Ping } from '../../../../proto/gossip/messages.ts';
import { formatAddress } from '../../../../proto/parse/address.ts';
import type { Endpoint, Timer } from '../../../../proto/runtime/host.ts';
import type { AckHandler } from '../ack-handlers.ts';
import type { GossipCore } from '../gossip-core.ts';
import type { MemberRecord } from '../members/node-records.ts';
import { answersStreamPing, canNack } from '../send/packet-sender.ts';
import type { HelperResult, ProbeEvidence } from './evidence.ts';
import { TcpPing } from './tcp-ping.ts';

export interface ProbeResult {
  readonly answered: boolean;
  /** Round-trip time and payload of the ack to the direct ping; null if there was no such ack. */
  readonly direct: { readonly rttMs: number; readonly payload: Uint8Array | null } | null;
  readonly evidence: ProbeEvidence;
  /** Names of the members that got "connection refused" from the probed member's host. */
  readonly refusedBy: readonly string[];
  /**
   * Time of the first refused connection; null if no connection was refused. The probed member's process was
   * gone by that time.
   */
  readonly refusedMs: number | null;
  readonly nacksExpected: number;
  readonly nacksReceived: number;
}

interface Helper {
  readonly record: MemberRecord;
  result: HelperResult;
}

/**
 * How a probe proceeds. `normal` follows the diagram at the top of this file. `final` confirms a failure: it
 * sends all pings at once and waits only `probeTimeoutMs`. `finalDirectOnly` is `final` without indirect
 * pings.
 */
export type ProbeMode = 'normal' | 'final' | 'finalDirectOnly';

/** Number of members that must get "connection refused" before the probed member's process counts as gone. */
export const refusalsRequired = 2;

export interface ProbeOptions extends GossipCore {
  readonly target: MemberRecord;
  readonly mode: ProbeMode;
  readonly onDone: (result: ProbeResult) => void;
}

export class Probe implements AckHandler {
  readonly #options: ProbeOptions;
  readonly #ping: Ping;
  readonly #startedMs: number;
  readonly #intervalMs: number;
  readonly #helpers: Helper[] = [];
  readonly #tcpPing: TcpPing;
  #timer: Timer | null = null;
  #sentIndirect = false;
  #refusedMs: number | null = null;
  #stopped = false;

  constructor(options: ProbeOptions) {
    this.#options = options;
    const { ackHandlers, awareness, config, localNode, mode, streamRequests, target, timers } = options;
    this.#startedMs = timers.nowMs();
    this.#intervalMs =
      mode === 'normal' ? awareness.scaleTimeout(config.probeIntervalMs) : config.probeTimeoutMs;
    this.#ping = localNode.ping(ackHandlers.register(this), target.name);
    this.#tcpPing = new TcpPing(streamRequests, () => this.#onRefused());
    this.#sendPing();
    if (mode === 'finalDirectOnly') this.#sendTcpPing();
    if (mode === 'final') this.#sendIndirectPings();
    if (mode === 'normal') this.#waitForDirectAck();
    else this.#waitUntil(this.#intervalMs, () => this.#onTimeout());
  }

  onAck(payload: Uint8Array | null): void {
    const rttMs = this.#options.timers.nowMs() - this.#startedMs;
    this.#finish(true, this.#sentIndirect ? null : { rttMs, payload });
  }

  onNack(from: Endpoint): void {
    // A nack does not name its sender, so match its source address against the members that were asked for
    // indirect pings. Behind NAT no address matches, and the nack is credited to the first of these members
    // that has not replied.
    const waiting = this.#helpers.filter(({ record, result }) => result === 'timeout' && canNack(record));
    const helper =
      waiting.find(
        ({ record: { endpoint } }) => endpoint.host === from.host && endpoint.port === from.port,
      ) ?? waiting[0];
    if (helper !== undefined) helper.result = 'nack';
  }

  onHelperRefused(name: string): void {
    const helper = this.#helpers.find(({ record }) => record.name === name);
    if (helper === undefined) return;
    helper.result = 'refused';
    this.#refusedMs ??= this.#options.timers.nowMs();
    this.#finishIfPortClosed();
  }

  stop(): void {
    this.#stopped = true;
    this.#options.ackHandlers.remove(this.#ping.seqNo);
    this.#tcpPing.stop();
    this.#timer?.cancel();
  }

  #sendPing(): void {
    const { config, localNode, members, sender, target } = this.#options;
    if (members.state(target.number) !== 'suspect' || !config.notifySuspects) {
      sender.send(target.endpoint, this.#ping);
      return;
    }
    // Send the suspicion along with the ping, so that the suspect can refute it at once (the buddy system in
    // the Lifeguard paper).
    const incarnation = members.incarnation(target.number);
    const suspect = { type: 'suspect' as const, incarnation, node: target.name, from: localNode.name };
    sender.sendToMember(target, this.#ping, suspect);
  }

  #sendTcpPing(): void {
    const { config, target, timers } = this.#options;
    if (!answersStreamPing(target)) return;
    const leftMs = this.#startedMs + this.#intervalMs - timers.nowMs();
    const timeoutMs = Math.max(1, Math.min(leftMs, config.streamTimeoutMs));
    this.#tcpPing.send(target.endpoint, this.#ping, timeoutMs);
  }

  #onRefused(): void {
    if (this.#options.config.tcpPingDelayMs === 0) return;
    this.#refusedMs ??= this.#options.timers.nowMs();
    this.#sendIndirectPings();
    this.#finishIfPortClosed();
  }

  #sendIndirectPings(): void {
    if (this.#sentIndirect) return;
    this.#sentIndirect = true;
    const { sender, target } = this.#options;
    for (const record of this.#pickHelpers()) {
      this.#helpers.push({ record, result: 'timeout' });
      sender.send(record.endpoint, {
        ...this.#ping,
        type: 'indirectPing',
        target: target.addr,
        port: target.port,
        nack: canNack(record),
      });
    }
    this.#sendTcpPing();
  }

  /**
   * Picks random members for the indirect pings. If possible, at least one is a rollcall agent, because only
   * rollcall agents report refused connections.
   */
  #pickHelpers(): MemberRecord[] {
    const { config, localNode, members, target } = this.#options;
    const canHelp = (other: number) =>
      other !== localNode.number && other !== target.number && members.state(other) === 'alive';
    const isRollcall = (other: number) => members.record(other).tags.has(config.rollcallTag);
    const helpers = members.pickRandom(config.indirectChecks, canHelp);
    if (config.tcpPingDelayMs > 0 && !helpers.some(isRollcall)) {
      const [rollcall] = members.pickRandom(1, (other) => canHelp(other) && isRollcall(other));
      if (rollcall !== undefined) helpers.splice(-1, 1, rollcall);
    }
    return helpers.map((number) => members.record(number));
  }

  #finishIfPortClosed(): void {
    const isPortClosed = this.#refusedBy().length >= refusalsRequired;
    if (isPortClosed && this.#tcpPing.result === 'refused') this.#finish(false, null);
  }

  #onTimeout(): void {
    const answered = this.#tcpPing.result === 'answered';
    const { awareness, counters, timers } = this.#options;
    if (answered) {
      counters.add('probes_answered_by_tcp_only');
      awareness.onTcpAck(timers.nowMs());
    }
    this.#finish(answered, null);
  }

  #finish(answered: boolean, direct: ProbeResult['direct']): void {
    if (this.#stopped) return;
    this.stop();
    const { config, onDone, target, timers } = this.#options;
    const nacking = this.#helpers.filter(({ record }) => canNack(record));
    onDone({
      answered,
      direct,
      refusedBy: this.#refusedBy(),
      refusedMs: this.#refusedMs,
      nacksExpected: nacking.length,
      nacksReceived: nacking.filter(({ result }) => result !== 'timeout').length,
      evidence: {
        atWallMs: timers.toWallMs(this.#startedMs),
        address: formatAddress(target.endpoint),
        timeoutMs: config.probeTimeoutMs,
        intervalMs: this.#intervalMs,
        helpers: this.#helpers.map(({ record, result }) => ({ name: record.name, result })),
        tcp: this.#tcpPing.result,
      },
    });
  }

  #refusedBy(): string[] {
    const { config, localNode } = this.#options;
    if (config.tcpPingDelayMs === 0) return [];
    const refused = this.#helpers.filter(({ result }) => result === 'refused');
    const helpers = refused.map(({ record }) => record.name);
    return this.#tcpPing.result === 'refused' ? [localNode.name, ...helpers] : helpers;
  }

  #waitForDirectAck(): void {
    const { probeTimeoutMs, tcpPingDelayMs } = this.#options.config;
    const sendIndirectPings = () => {
      this.#sendIndirectPings();
      this.#waitUntil(this.#intervalMs, () => this.#onTimeout());
    };
    if (tcpPingDelayMs === 0) {
      this.#waitUntil(probeTimeoutMs, sendIndirectPings);
      return;
    }
    this.#waitUntil(tcpPingDelayMs, () => {
      this.#sendTcpPing();
      this.#waitUntil(probeTimeoutMs, sendIndirectPings);
    });
  }

  /** Calls `run` when `afterStartMs` have passed since the start of the probe. */
  #waitUntil(afterStartMs: number, run: () => void): void {
    const { timers } = this.#options;
    const waitMs = this.#startedMs + afterStartMs - timers.nowMs();
    this.#timer = timers.after(Math.max(0, waitMs), run);
  }
}
