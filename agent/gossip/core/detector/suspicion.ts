/**
 * A suspicion is the time in which a suspect can refute before it is declared failed (LHA-Suspicion in the
 * Lifeguard paper). The timeout starts at its maximum, because a single accuser may itself have a broken
 * network. It shrinks with every other member that confirms the suspicion.
 */
import type { Random, Timer } from '../../../../proto/runtime/host.ts';
import type { GossipConfig } from '../config.ts';
import { suspicionTimeoutMs } from '../formulas.ts';
import type { Timers } from '../timers.ts';
import type { ProbeEvidence } from './evidence.ts';

/** The details of a failure that this agent itself declares. */
export interface LocalFailure {
  readonly suspicion: Suspicion;
  readonly reason: 'timeout' | 'refused';
  /** The probe that confirmed the failure; null if `confirmFailures` is off. */
  readonly evidence: ProbeEvidence | null;
}

export interface Confirmation {
  readonly from: string;
  /** When the confirmation arrived, in milliseconds after the suspicion began. */
  readonly afterMs: number;
}

export interface SuspicionOptions {
  readonly number: number;
  /** The suspect's incarnation. The suspicion ends when the member refutes it with a higher incarnation. */
  readonly incarnation: number;
  /** Name of the member that raised the suspicion. */
  readonly suspectedBy: string;
  /** This agent's own failed probe; null if it learned of the suspicion from another member. */
  readonly evidence: ProbeEvidence | null;
  readonly minMs: number;
  readonly maxMs: number;
  readonly confirmationsRequired: number;
  readonly config: GossipConfig;
  readonly timers: Timers;
  readonly random: Random;
  readonly onTimeout: (suspicion: Suspicion) => void;
}

export class Suspicion {
  readonly number: number;
  readonly incarnation: number;
  readonly suspectedBy: string;
  readonly minMs: number;
  readonly maxMs: number;
  readonly confirmationsRequired: number;
  readonly confirmations: Confirmation[] = [];
  readonly startedMs: number;
  readonly #options: SuspicionOptions;
  #evidence: ProbeEvidence | null;
  #extended = false;
  #extendedByMs = 0;
  #timer: Timer;

  constructor(options: SuspicionOptions) {
    this.#options = options;
    this.number = options.number;
    this.incarnation = options.incarnation;
    this.suspectedBy = options.suspectedBy;
    this.minMs = options.minMs;
    this.maxMs = options.maxMs;
    this.confirmationsRequired = options.confirmationsRequired;
    this.#evidence = options.evidence;
    this.startedMs = options.timers.nowMs();
    this.#timer = this.#schedule();
  }

  /** This agent's first failed probe of the suspect; null as long as only other members suspect it. */
  get evidence(): ProbeEvidence | null {
    return this.#evidence;
  }

  get extended(): boolean {
    return this.#extended;
  }

  /**
   * Records that `from` also suspects the member, and returns whether the message should be gossiped on.
   * Returns false if there are enough confirmations already, or if `from` was counted before.
   */
  confirm(from: string, evidence: ProbeEvidence | null): boolean {
    this.#evidence ??= evidence;
    if (this.confirmations.length >= this.confirmationsRequired || from === this.suspectedBy) return false;
    if (this.confirmations.some((confirmation) => confirmation.from === from)) return false;
    this.confirmations.push({ from, afterMs: this.#elapsedMs() });
    this.#reschedule();
    return true;
  }

  /**
   * Restarts the timer with the minimum timeout. Used when the suspect has answered a probe, or when this
   * node receives no packets and cannot judge.
   */
  extend(): void {
    this.#extended = true;
    this.#extendedByMs = this.#elapsedMs() + this.minMs - this.#timeoutMs();
    this.#reschedule();
  }

  cancel(): void {
    this.#timer.cancel();
  }

  #reschedule(): void {
    this.#timer.cancel();
    this.#timer = this.#schedule();
  }

  /**
   * Starts the suspicion timer. With `confirmFailures`, a final probe follows the timeout. If this agent's
   * own probe of the suspect has failed, the timer therefore fires one probe timeout early, so that the final
   * probe does not delay the failure. If this agent only heard of the suspicion, the timer fires a little
   * late, so that an agent with a failed probe of its own decides first.
   */
  #schedule(): Timer {
    const { config, onTimeout, random, timers } = this.#options;
    const shiftMs =
      this.#evidence === null ? (0.5 + random.unit()) * config.probeIntervalMs : -config.probeTimeoutMs;
    const timeoutMs = this.#timeoutMs() + this.#extendedByMs + (config.confirmFailures ? shiftMs : 0);
    return timers.after(Math.max(0, timeoutMs - this.#elapsedMs()), () => onTimeout(this));
  }

  #elapsedMs(): number {
    return this.#options.timers.nowMs() - this.startedMs;
  }

  #timeoutMs(): number {
    const { confirmations, confirmationsRequired, maxMs, minMs } = this;
    return suspicionTimeoutMs(minMs, maxMs, confirmations.length, confirmationsRequired);
  }
}
