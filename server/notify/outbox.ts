/**
 * Notices that wait to be delivered, for one receiver. Those of one lane are sent in order, the others do not wait for them.
 *
 * A notice that failed is sent again with back-off. When notices of many lanes fail without a success in between, the receiver is
 * probed with one notice at a time. After the first success all others follow.
 */
import type { DeliveryResult } from './notification.ts';
import type { Notice } from './records.ts';

export interface Attempt {
  readonly notice: Notice;
  /** Sends the newest notification of an incident again, and is dropped when it fails. */
  readonly isRefresh: boolean;
}

interface Waiting extends Attempt {
  attempts: number;
  /** Time of the cluster before which it is not sent again. */
  notBeforeMs: number;
  isSending: boolean;
}

/** Requests to one receiver at the same time. */
const sendingMax = 8;
const retryMs = { first: 1_000, max: 60_000 };
/** Limit of the back-off while the receiver accepts other notices. Otherwise one with bad luck would wait for minutes. */
const workingRetryMsMax = 4_000;
/** Failed attempts in a row after which the status shows the receiver as unreachable, and after which it is probed. */
const unreachableAfter = 3;
const probingAfter = 10;

export type Outcome = 'delivered' | 'failed' | 'retry';

export class Outbox {
  readonly #random: () => number;
  /** By lane, in order. */
  readonly #lanes = new Map<string, Waiting[]>();
  #count = 0;
  #sending = 0;
  /** Failed attempts since the last success. */
  #failures = 0;
  /** Their lanes; at most `sendingMax`. */
  readonly #failedLanes = new Set<string>();
  /** Cluster time of the next attempt while the receiver is unreachable. */
  #probeAtMs = 0;
  /** Cluster time at which `Retry-After` ends. */
  #retryAfterMs = 0;
  #lastError = '';
  /** Cluster time of the newest success. */
  #succeededMs = Number.NEGATIVE_INFINITY;

  constructor(random: () => number) {
    this.#random = random;
  }

  /** Number of notices that are not delivered. */
  get count(): number {
    return this.#count;
  }

  /** Why the last attempt failed; '' after a success. */
  get lastError(): string {
    return this.#lastError;
  }

  get isUnreachable(): boolean {
    return this.#failures >= unreachableAfter;
  }

  /** A few notices that always fail must not slow down the others, so they only have their own back-off. */
  get #isProbing(): boolean {
    return this.#failures >= probingAfter && this.#failedLanes.size >= sendingMax;
  }

  /** Unix milliseconds of the oldest notice; null when none waits. */
  get oldestMs(): number | null {
    const times = [...this.#lanes.values()].map(([first]) => first!.notice.createdMs);
    return times.length === 0 ? null : times.reduce((a, b) => Math.min(a, b));
  }

  isWaiting(lane: string): boolean {
    return this.#lanes.has(lane);
  }

  add(notice: Notice): void {
    this.#add(notice, false);
  }

  /** See `Attempt.isRefresh`. */
  refresh(notice: Notice): void {
    this.#add(notice, true);
  }

  #add(notice: Notice, isRefresh: boolean): void {
    const lane = this.#lanes.get(notice.lane) ?? [];
    this.#lanes.set(notice.lane, lane);
    lane.push({ notice, isRefresh, attempts: 0, notBeforeMs: 0, isSending: false });
    this.#count += 1;
  }

  /** The notices to send now, up to the sequence `savedSequence`; each has to be answered with `settle`. */
  take(nowMs: number, savedSequence: number): Attempt[] {
    const taken: Attempt[] = [];
    const max = this.#isProbing ? 1 : sendingMax;
    if (nowMs < this.#pausedUntilMs || this.#sending >= max) return taken;
    for (const [first] of this.#lanes.values()) {
      if (first === undefined || first.isSending || nowMs < first.notBeforeMs) continue;
      if (first.notice.sequence > savedSequence) continue;
      first.isSending = true;
      this.#sending += 1;
      taken.push(first);
      if (this.#sending >= max) break;
    }
    return taken;
  }

  settle({ notice }: Attempt, result: DeliveryResult, nowMs: number): Outcome {
    const lane = this.#lanes.get(notice.lane) ?? [];
    const [first] = lane;
    if (first?.notice !== notice) return 'retry';
    first.isSending = false;
    this.#sending -= 1;
    if (result.kind === 'retry') {
      this.#retry(first, result, nowMs);
      // The other lanes come first, because the receiver may refuse only this notice.
      this.#lanes.delete(notice.lane);
      this.#lanes.set(notice.lane, lane);
      if (!first.isRefresh) return 'retry';
    } else {
      // A rejection is an answer: the receiver is reachable.
      this.#failures = 0;
      this.#succeededMs = nowMs;
      this.#failedLanes.clear();
      this.#probeAtMs = 0;
      this.#lastError = result.kind === 'rejected' ? result.reason : (result.warning ?? '');
    }
    this.#remove(lane, notice.lane);
    return result.kind === 'delivered' ? 'delivered' : 'failed';
  }

  /** When `take` may return something, in time of the cluster. */
  dueMs(nowMs: number): number {
    if (this.#count === 0 || this.#sending >= (this.#isProbing ? 1 : sendingMax))
      return Number.POSITIVE_INFINITY;
    if (this.#pausedUntilMs > nowMs) return this.#pausedUntilMs;
    let due = Number.POSITIVE_INFINITY;
    for (const [first] of this.#lanes.values()) {
      if (first !== undefined && !first.isSending) due = Math.min(due, first.notBeforeMs);
    }
    return due;
  }

  get #pausedUntilMs(): number {
    return Math.max(this.#probeAtMs, this.#retryAfterMs);
  }

  #retry(
    waiting: Waiting,
    { reason, afterMs }: Extract<DeliveryResult, { kind: 'retry' }>,
    nowMs: number,
  ): void {
    waiting.attempts += 1;
    this.#failures += 1;
    if (this.#failedLanes.size < sendingMax) this.#failedLanes.add(waiting.notice.lane);
    this.#lastError =
      afterMs === undefined ? reason : `${reason} (Retry-After: ${Math.ceil(afterMs / 1_000)} s)`;
    const isWorking = nowMs - this.#succeededMs < retryMs.max;
    waiting.notBeforeMs =
      nowMs + this.#backOff(waiting.attempts, isWorking ? workingRetryMsMax : retryMs.max);
    // What the receiver asks for is meant for all requests.
    if (afterMs !== undefined) this.#retryAfterMs = nowMs + afterMs;
    if (!this.#isProbing) return;
    const pauseMs = this.#backOff(this.#failures - probingAfter + 1);
    this.#probeAtMs = nowMs + pauseMs;
    // The pause of the receiver replaces those of its notices.
    waiting.notBeforeMs = 0;
  }

  /** Doubles with each attempt; between half of it and all of it, so that not everything is sent at the same moment. */
  #backOff(attempts: number, maxMs = retryMs.max): number {
    return Math.min(maxMs, retryMs.first * 2 ** Math.min(attempts - 1, 20)) * (0.5 + this.#random() / 2);
  }

  #remove(lane: Waiting[], name: string): void {
    lane.shift();
    this.#count -= 1;
    if (lane.length === 0) this.#lanes.delete(name);
  }
}
