/**
 * Probes a suspect once more before it is declared failed. There are two cases:
 * - The suspicion has timed out. A suspect that answers this last probe is given more time to refute.
 * - Two members got "connection refused" from the suspect's host, so its process is gone. The process may be
 *   restarting, so the suspect is probed again after `restartGraceMs`. Two members are required because a
 *   single refusal may come from a firewall on the way.
 */
import type { Timer } from '../../../../proto/runtime/host.ts';
import type { DirectPings } from './direct-pings.ts';
import type { MemberUpdates } from './member-updates.ts';
import { Probe, type ProbeOptions, type ProbeResult, refusalsRequired } from './probe.ts';
import type { LocalFailure, Suspicion } from './suspicion.ts';

/**
 * Maximum number of members that wait for their second probe after refusing a connection. The same limit
 * applies to the extra probes that start when a connection to a member is closed.
 */
const pendingMax = 64;
/**
 * Number of probe intervals without any incoming packet after which this node assumes that it cannot receive,
 * and stops declaring other members failed. Normally, every interval brings an ack.
 */
const deafAfterProbes = 3;
/**
 * Longest time for which a node that receives no packets postpones declaring a suspect failed, as a multiple
 * of the maximum suspicion timeout.
 */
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
    // The suspect may already be probed because it refused connections, and that probe can end without a
    // decision. Cancel it, or `#probe` would skip the probe below, and the suspicion does not time out a
    // second time.
    this.#probes.get(suspicion.number)?.stop();
    this.#probes.delete(suspicion.number);
    this.#probe(suspicion, (result) => {
      if (result.answered) {
        // The suspect answered. The ping has told it about the suspicion, so give it time to refute.
        counters.add('failures_withdrawn');
        suspicion.extend();
      } else if (this.#isDeaf(suspicion)) {
        counters.add('failures_postponed');
        suspicion.extend();
      } else this.#declareFailed(suspicion, result);
    });
  }

  /**
   * Probes a member at once, outside the regular probe order, after a connection to it was closed. The member
   * is only suspected if its port refuses connections. A mere timeout is not enough, because this server also
   * loses all its connections when it is itself cut off from the network.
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
      // Backdate the grace period for a restart by two TCP ping delays. One delay passed between the end of
      // the member's process and the refused connection. The second passes in the final probe, before the
      // members asked for indirect pings try TCP.
      this.onPortClosed(number, result.refusedMs - 2 * config.tcpPingDelayMs);
    };
    this.#earlyProbes.set(number, new Probe({ ...this.#options, target, mode: 'normal', onDone }));
  }

  /**
   * Called when enough members got "connection refused" from a suspect, whose process has been gone since
   * `refusedMs`. Probes the suspect again after `restartGraceMs`, and declares it failed if it still refuses
   * connections.
   */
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
        // The port is still closed, but too few of the members asked for indirect pings confirmed that. They
        // may be down or cut off, so try again with other members.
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

  /**
   * Whether this node receives no packets from anyone, so that a missing ack says nothing about the suspect.
   * After a time limit it returns false anyway, because all other members may really be gone.
   */
  #isDeaf({ maxMs, number, startedMs }: Suspicion): boolean {
    const { awareness, config, localNode, members, timers } = this.#options;
    const nowMs = timers.nowMs();
    // Tolerate a longer time without contact if UDP is blocked. This node then hears only the answers to its
    // own probes, and it probes less often as its health score rises.
    const intervalMs = awareness.isUdpBlocked
      ? awareness.scaleTimeout(config.probeIntervalMs)
      : config.probeIntervalMs;
    if (awareness.sinceContactMs(nowMs) < deafAfterProbes * intervalMs) return false;
    if (nowMs - startedMs >= deafTimeouts * maxMs) return false;
    return members.order.some(
      (other) => other !== localNode.number && other !== number && members.state(other) === 'alive',
    );
  }

  /**
   * Pings a few live members to find out whether this node really cannot receive. Hearing nothing may only
   * mean that UDP is blocked and that the last probes went to members that are gone. Any answer proves that
   * this node can receive.
   */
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
    const reason: LocalFailure['reason'] = isPortClosed(result) ? 'refused' : 'timeout';
    this.#options.counters.add(`failures_by_${reason}`);
    this.#options.memberUpdates.declareFailed({ suspicion, reason, evidence: result.evidence });
  }
}

/**
 * One refusal is too little to fail a member early, but it is the reason for a failure if no helper has found
 * otherwise. There may be no helper at all, as in a small cluster whose server is down.
 */
function isPortClosed(result: ProbeResult): boolean {
  const isContradicted = result.evidence.helpers.some((helper) => helper.result === 'nack');
  return isRefused(result) || (result.evidence.tcp === 'refused' && !isContradicted);
}

function isRefused({ answered, refusedBy }: ProbeResult): boolean {
  return !answered && refusedBy.length >= refusalsRequired;
}
