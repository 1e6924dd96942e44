/**
 * Probes a suspect once more before it is declared failed. There are two cases:
 *
 * - The suspicion has timed out. A suspect that answers now gets more time to refute.
 * - Two members got "connection refused" from the suspect's host, so its process is gone. It may be restarting, so it is probed
 *   again after `restartGraceMs`. Two members are required because one may have a firewall in between that refuses.
 */
import type { Timer } from '../../../proto/host.ts';
import type { DirectPings } from './direct-pings.ts';
import type { MemberUpdates } from './member-updates.ts';
import { Probe, type ProbeOptions, type ProbeResult, refusalsRequired } from './probe.ts';
import type { LocalFailure, Suspicion } from './suspicion.ts';

/** Refused members that are waiting for their second probe. */
const pendingMax = 64;
/** After this many probe intervals without any packet, this node cannot judge others. Usually each interval brings an ack. */
const deafAfterProbes = 3;
/** A node that receives nothing still declares failures after this many maximum suspicion timeouts. */
const deafTimeouts = 2;

export interface FailureConfirmationOptions extends Omit<ProbeOptions, 'target' | 'mode' | 'onDone'> {
  readonly memberUpdates: MemberUpdates;
  readonly directPings: DirectPings;
}

export class FailureConfirmation {
  readonly #options: FailureConfirmationOptions;
  readonly #graceTimers = new Map<number, Timer>();
  readonly #probes = new Map<number, Probe>();
  readonly #earlyProbes = new Map<number, Probe>();
  #pingedOthersMs = Number.NEGATIVE_INFINITY;

  constructor(options: FailureConfirmationOptions) {
    this.#options = options;
  }

  onSuspicionTimeout(suspicion: Suspicion): void {
    const { config, counters, memberUpdates } = this.#options;
    if (!config.confirmFailures) {
      memberUpdates.declareFailed({ suspicion, reason: 'timeout', evidence: null });
      return;
    }
    if (this.#isDeaf(suspicion)) this.#pingOthers();
    // The timeout comes only once, so its probe replaces one for a closed port, which may end without a decision.
    this.#probes.get(suspicion.number)?.stop();
    this.#probes.delete(suspicion.number);
    this.#probe(suspicion, (result) => {
      if (result.answered) {
        // The ping told it of the suspicion, so it is about to refute.
        counters.add('failures_withdrawn');
        suspicion.extend();
      } else if (this.#isDeaf(suspicion)) {
        counters.add('failures_postponed');
        suspicion.extend();
      } else this.#declareFailed(suspicion, result);
    });
  }

  /**
   * Probes a member out of turn. Only a closed port raises a suspicion, because a server that is cut off loses all its connections.
   */
  onConnectionClosed(number: number): void {
    const { config, localNode, members, memberUpdates } = this.#options;
    if (this.#earlyProbes.has(number) || this.#earlyProbes.size >= pendingMax) return;
    const target = members.record(number);
    const incarnation = members.incarnation(number);
    const onDone = (result: ProbeResult) => {
      this.#earlyProbes.delete(number);
      if (!isRefused(result) || result.refusedMs === null) return;
      memberUpdates.suspectNode(
        { type: 'suspect', incarnation, node: target.name, from: localNode.name },
        result.evidence,
      );
      // The process ended one TCP ping delay before the refusal, and the helpers of the last probe wait for another one.
      this.onPortClosed(number, result.refusedMs - 2 * config.tcpPingDelayMs);
    };
    this.#earlyProbes.set(number, new Probe({ ...this.#options, target, mode: 'normal', onDone }));
  }

  /** The suspect's process has been gone since `refusedMs`: enough members got "connection refused". */
  onPortClosed(number: number, refusedMs: number): void {
    const { config, counters, memberUpdates, timers } = this.#options;
    if (this.#graceTimers.has(number) || this.#graceTimers.size >= pendingMax) return;
    counters.add('closed_ports');
    const leftMs = refusedMs + config.restartGraceMs - timers.nowMs();
    const timer = timers.after(Math.max(0, leftMs), () => {
      this.#graceTimers.delete(number);
      const suspicion = memberUpdates.suspicion(number);
      if (suspicion === undefined) return;
      this.#probe(suspicion, (result) => {
        if (isRefused(result)) this.#declareFailed(suspicion, result);
        // The helpers may be down or cut off. The next probe picks others.
        else if (!result.answered && result.refusedMs !== null) this.onPortClosed(number, result.refusedMs);
      });
    });
    this.#graceTimers.set(number, timer);
  }

  stop(): void {
    for (const timer of this.#graceTimers.values()) timer.cancel();
    for (const probe of [...this.#probes.values(), ...this.#earlyProbes.values()]) probe.stop();
    this.#graceTimers.clear();
    this.#probes.clear();
  }

  /** This node receives no packets from anyone, so a missing ack proves nothing. Limited in time: all others may be gone. */
  #isDeaf({ maxMs, number, startedMs }: Suspicion): boolean {
    const { awareness, config, localNode, members, timers } = this.#options;
    const nowMs = timers.nowMs();
    // Without UDP only its own probes bring answers, and they become rarer with the health score.
    const intervalMs = awareness.isUdpBlocked
      ? awareness.scaleTimeout(config.probeIntervalMs)
      : config.probeIntervalMs;
    if (awareness.silenceMs(nowMs) < deafAfterProbes * intervalMs) return false;
    if (nowMs - startedMs >= deafTimeouts * maxMs) return false;
    return members.order.some(
      (other) => other !== localNode.number && other !== number && members.state(other) === 'alive',
    );
  }

  /** The silence may only mean that UDP is blocked and the last probes went to members that are gone. An answer ends it. */
  #pingOthers(): void {
    const { awareness, config, directPings, localNode, members, timers } = this.#options;
    if (directPings.isFull || timers.nowMs() - this.#pingedOthersMs < config.probeIntervalMs) return;
    this.#pingedOthersMs = timers.nowMs();
    const isAlive = (other: number) => other !== localNode.number && members.state(other) === 'alive';
    for (const other of members.pickRandom(config.indirectChecks, isAlive)) {
      const { name, endpoint } = members.record(other);
      directPings.ping(name, endpoint, (result) => {
        if (result === 'answered') awareness.onTcpAck(timers.nowMs());
      });
    }
  }

  #probe(suspicion: Suspicion, onDone: (result: ProbeResult) => void): void {
    const { members, memberUpdates } = this.#options;
    const { number } = suspicion;
    if (this.#probes.has(number) || !memberUpdates.isPending(suspicion)) return;
    const probe = new Probe({
      ...this.#options,
      target: members.record(number),
      mode: suspicion.evidence === null && !suspicion.extended ? 'finalDirectOnly' : 'final',
      onDone: (result) => {
        this.#probes.delete(number);
        if (memberUpdates.isPending(suspicion)) onDone(result);
      },
    });
    this.#probes.set(number, probe);
  }

  #declareFailed(suspicion: Suspicion, result: ProbeResult): void {
    const reason: LocalFailure['reason'] = isRefused(result) ? 'refused' : 'timeout';
    this.#options.counters.add(`failures_by_${reason}`);
    this.#options.memberUpdates.declareFailed({ suspicion, reason, evidence: result.evidence });
  }
}

function isRefused({ answered, refusedBy }: ProbeResult): boolean {
  return !answered && refusedBy.length >= refusalsRequired;
}
