/**
 * The time in which a suspect can refute, before it is declared failed (LHA-Suspicion in the Lifeguard paper). The timeout
 * starts at its maximum and shrinks with every other member that confirms the suspicion: a single member may have a broken
 * network itself.
 */
import type { Random, Timer } from '../../../proto/host.ts';
import type { GossipConfig } from '../config.ts';
import { suspicionTimeoutMs } from '../formulas.ts';
import type { Timers } from '../timers.ts';
import type { ProbeEvidence } from './evidence.ts';

/** This agent declares a member failed. */
export interface LocalFailure {
  readonly suspicion: Suspicion;
  readonly reason: 'timeout' | 'refused';
  /** The probe that confirmed the failure; null when failures are not confirmed. */
  readonly evidence: ProbeEvidence | null;
}

export interface Confirmation {
  readonly from: string;
  /** Milliseconds after the suspicion began. */
  readonly afterMs: number;
}

export interface SuspicionOptions {
  readonly number: number;
  /** A suspicion ends when the member refutes it with a higher incarnation. */
  readonly incarnation: number;
  /** The member that suspected first. */
  readonly suspectedBy: string;
  /** From our own probe; null when another member told us of the suspicion. */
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

  /** From our own first failed probe; null while only other members suspect. */
  get evidence(): ProbeEvidence | null {
    return this.#evidence;
  }

  get extended(): boolean {
    return this.#extended;
  }

  /** False when this need not be passed on: confirmed often enough, or `from` has suspected the member before. */
  confirm(from: string, evidence: ProbeEvidence | null): boolean {
    this.#evidence ??= evidence;
    if (this.confirmations.length >= this.confirmationsRequired || from === this.suspectedBy) return false;
    if (this.confirmations.some((confirmation) => confirmation.from === from)) return false;
    this.confirmations.push({ from, afterMs: this.#elapsedMs() });
    this.#reschedule();
    return true;
  }

  /** Gives the suspect the minimum timeout once more, because it has answered or because this node cannot judge. */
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
   * When failures are confirmed, a member that has evidence starts its last probe just before the timeout, so that the failure is
   * not declared later for it. The others wait a little longer and let those members decide first.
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
