/**
 * Probes one member after the other, in a new random order each round, as SWIM describes it (section 4.3):
 * every member is probed within two rounds, and the load per member does not depend on the size of the
 * cluster.
 */
import type { Timer } from '../../../../proto/runtime/host.ts';
import type { ReapedNode } from '../members/member-table.ts';
import type { MemberRecord } from '../members/node-records.ts';
import type { FailureConfirmation } from './confirm-failure.ts';
import type { MemberUpdates } from './member-updates.ts';
import { Probe, type ProbeOptions, type ProbeResult, refusalsRequired } from './probe.ts';

export interface ProbeLoopOptions extends Omit<ProbeOptions, 'target' | 'mode' | 'onDone'> {
  readonly memberUpdates: MemberUpdates;
  readonly failureConfirmation: FailureConfirmation;
  readonly onDirectAck: (member: MemberRecord, rttMs: number, payload: Uint8Array | null) => void;
  /** Called when a member answered the direct ping neither over UDP nor over TCP. */
  readonly onNoDirectAnswer: (member: MemberRecord) => void;
  /** Called after dead and left members were removed from the member table. */
  readonly onReaped: (reaped: readonly ReapedNode[]) => void;
}

export class ProbeLoop {
  readonly #options: ProbeLoopOptions;
  #next = 0;
  #current: Probe | null = null;
  #probeTimer: Timer | null = null;
  #reapTimer: Timer | null = null;

  constructor(options: ProbeLoopOptions) {
    this.#options = options;
  }

  start(): void {
    const { config, random, timers } = this.#options;
    // Delay the first probe randomly, because many hosts may start at the same time.
    this.#probeTimer = timers.after(random.unit() * config.probeIntervalMs, this.#onTick);
    this.#reapTimer = timers.after(config.reapIntervalMs, this.#reap);
  }

  stop(): void {
    this.#probeTimer?.cancel();
    this.#reapTimer?.cancel();
    this.#current?.stop();
  }

  readonly #onTick = (): void => {
    const { config, timers } = this.#options;
    this.#probeTimer = timers.after(config.probeIntervalMs, this.#onTick);
    // Skip this tick if the previous probe is still running. Skipped ticks are not made up later.
    if (this.#current !== null) return;
    const number = this.#nextTarget();
    if (number !== undefined) this.#probe(number);
  };

  #probe(number: number): void {
    const { awareness, counters, members, onDirectAck, onNoDirectAnswer } = this.#options;
    const target = members.record(number);
    counters.add('probes');
    this.#current = new Probe({
      ...this.#options,
      target,
      mode: 'normal',
      onDone: (result) => {
        this.#current = null;
        if (result.direct === null && result.evidence.tcp !== 'answered') onNoDirectAnswer(target);
        if (!result.answered) return this.#onFailed(target, result);
        awareness.onProbeSucceeded();
        if (result.direct === null) return;
        counters.add('probes_direct');
        counters.add('probe_rtt_ms', result.direct.rttMs);
        onDirectAck(target, result.direct.rttMs, result.direct.payload);
      },
    });
  }

  #onFailed({ name: node, number }: MemberRecord, result: ProbeResult): void {
    const { awareness, counters, failureConfirmation, localNode, members, memberUpdates, timers } =
      this.#options;
    counters.add('probes_failed');
    const isPortClosed = result.refusedBy.length >= refusalsRequired;
    // Do not worsen this node's own health score if the probed member refuses connections, because that
    // failure is not this node's fault.
    if (!isPortClosed) awareness.onProbeFailed(result.nacksExpected, result.nacksReceived);
    if (result.nacksExpected > 0 && result.nacksReceived === 0) this.#options.onEvent({ kind: 'no-replies' });
    if (!members.has(number)) return;
    const incarnation = members.incarnation(number);
    const suspect = { type: 'suspect' as const, incarnation, node, from: localNode.name };
    memberUpdates.suspectNode(suspect, result.evidence);
    if (isPortClosed) failureConfirmation.onPortClosed(number, result.refusedMs ?? timers.nowMs());
  }

  /** Returns the next member to probe, or undefined if no other member is alive or suspect. */
  #nextTarget(): number | undefined {
    const { localNode, members } = this.#options;
    for (let tried = 0; tried <= members.count; tried++) {
      if (this.#next >= members.order.length) {
        members.shuffle();
        this.#next = 0;
      }
      const number = members.order[this.#next]!;
      this.#next += 1;
      if (number !== localNode.number && members.isReachable(number)) return number;
    }
    return undefined;
  }

  /** Removes members that have been dead or left for `gossipToTheDeadMs`; their names are free again. */
  readonly #reap = (): void => {
    const { config, members, onReaped, timers } = this.#options;
    this.#reapTimer = timers.after(config.reapIntervalMs, this.#reap);
    const reapMs = timers.nowMs() - config.gossipToTheDeadMs;
    const probed = members.order.slice(0, this.#next);
    const reaped = members.reap(
      (number) => !members.isReachable(number) && members.sinceMs(number) <= reapMs,
    );
    if (reaped.length === 0) return;
    // Correct the index into the probe order for the removed members, so that the same member as before is
    // probed next.
    this.#next = probed.filter((number) => members.has(number)).length;
    onReaped(reaped);
  };
}
