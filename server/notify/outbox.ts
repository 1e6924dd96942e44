/**
 * Notices that wait to be delivered, for one receiver. Those of one lane are sent in order, the others do not wait for them.
 *
 * A notice that failed is sent again with back-off. When notices of many lanes fail without a success in between, the receiver is
 * probed with one notice at a time. After the first success all others follow. A rate limit or wrong credentials start the probing
 * at once. New critical problems are sent first.
 */
import { Backoff } from '../../proto/tasks.ts';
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
  notBeforeClusterMs: number;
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
/** Limits of the pause between probes. ntfy 2.11 allows a request every 5 s, and one with a wrong token every minute. */
const refusedRetryMsMax = { rateLimited: 5_000, unauthorized: 240_000 };
/** Under a rate limit, this number of notices is a backlog. */
const limitedBacklog = 10;
/** A mail that some recipients have is given up after this number of attempts if the next one waits for it. */
const partialAttemptsMax = 6;

export const summaryLane = '(summary)';

/** Whether it reports a new critical problem. */
export function isUrgent({ kind, severity }: Notice): boolean {
  return severity === 'critical' && (kind === 'firing' || kind === 'outage' || kind === 'flapping');
}

export type Outcome = 'delivered' | 'failed' | 'retry';

export class Outbox {
  readonly #backoff: Backoff;
  /** By lane, in order. */
  readonly #lanes = new Map<string, Waiting[]>();
  /** The lanes with an urgent notice. */
  readonly #urgent = new Set<Waiting[]>();
  readonly #backlog: number;
  /** No notice was added since the last `takeBacklog`. */
  #isCombined = true;
  /** Why the receiver refuses all requests. A rate limit is assumed to last until nothing waits. */
  #refusal: keyof typeof refusedRetryMsMax | null = null;
  #count = 0;
  #sending = 0;
  /** Failed attempts since the last success. */
  #failures = 0;
  /** Their lanes; at most `sendingMax`. */
  readonly #failedLanes = new Set<string>();
  /** Cluster time of the next attempt while the receiver is unreachable. */
  #probeAtClusterMs = 0;
  /** Cluster time at which `Retry-After` ends. */
  #retryAfterClusterMs = 0;
  #lastError = '';
  /** Cluster time of the newest success. */
  #succeededClusterMs = Number.NEGATIVE_INFINITY;

  /** `backlog`: number of notices from which they are combined; infinite if they never are. */
  constructor(random: () => number, backlog: number) {
    this.#backlog = backlog;
    this.#backoff = new Backoff({ firstMs: retryMs.first, maxMs: retryMs.max, random: { unit: random } });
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
    return this.#refusal !== null || (this.#failures >= probingAfter && this.#failedLanes.size >= sendingMax);
  }

  get #hasBacklog(): boolean {
    if (this.#isCombined || !Number.isFinite(this.#backlog)) return false;
    return (
      this.isWaiting(summaryLane) ||
      this.#count >= (this.#refusal === 'rateLimited' ? limitedBacklog : this.#backlog)
    );
  }

  /** A summary covers several lanes, so nothing else is sent while it is made or sent. */
  get #sendingMax(): number {
    return this.#isProbing || this.#hasBacklog || this.isWaiting(summaryLane) ? 1 : sendingMax;
  }

  /** All notices in order if they should be combined now; otherwise none. */
  takeBacklog(): Notice[] {
    if (!this.#hasBacklog || this.#sending > 0) return [];
    this.#isCombined = true;
    return [...this.#lanes.values()]
      .flat()
      .map(({ notice }) => notice)
      .sort((a, b) => a.sequence - b.sequence);
  }

  /** Removes notices that a summary has replaced. They are the first of their lanes. */
  drop(notices: readonly Notice[]): void {
    for (const { lane } of notices) this.#remove(this.#lanes.get(lane)!, lane);
    this.#isCombined = true;
  }

  /** Unix milliseconds of the oldest notice; null when none waits. */
  get oldestWallMs(): number | null {
    const times = [...this.#lanes.values()].map(([first]) => first!.notice.createdWallMs);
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
    lane.push({ notice, isRefresh, attempts: 0, notBeforeClusterMs: 0, isSending: false });
    if (!isRefresh && isUrgent(notice)) this.#urgent.add(lane);
    this.#isCombined = false;
    this.#count += 1;
  }

  /** The notices to send now, up to the sequence `savedSequence`; each has to be answered with `settle`. */
  take(nowClusterMs: number, savedSequence: number): Attempt[] {
    const taken: Attempt[] = [];
    const max = this.#sendingMax;
    if (nowClusterMs < this.#pausedUntilClusterMs || this.#sending >= max) return taken;
    for (const [first] of this.#byPriority()) {
      if (first === undefined || first.isSending || nowClusterMs < first.notBeforeClusterMs) continue;
      if (first.notice.sequence > savedSequence) continue;
      first.isSending = true;
      this.#sending += 1;
      taken.push(first);
      if (this.#sending >= max) break;
    }
    return taken;
  }

  *#byPriority(): Generator<Waiting[]> {
    yield* this.#urgent;
    yield* this.#lanes.values();
  }

  settle({ notice }: Attempt, result: DeliveryResult, nowClusterMs: number): Outcome {
    const lane = this.#lanes.get(notice.lane) ?? [];
    const [first] = lane;
    if (first?.notice !== notice) return 'retry';
    first.isSending = false;
    this.#sending -= 1;
    if (result.kind === 'retry' && result.accepted !== undefined) {
      first.attempts += 1;
      first.notBeforeClusterMs = nowClusterMs + this.#backoff.waitMs(first.attempts);
      this.#noteAnswer(result.reason, nowClusterMs);
      if (first.attempts < partialAttemptsMax || lane.length === 1) return 'retry';
    } else if (result.kind === 'retry') {
      this.#retry(first, result, nowClusterMs);
      // The other lanes come first, because the receiver may refuse only this notice.
      this.#lanes.delete(notice.lane);
      this.#lanes.set(notice.lane, lane);
      if (this.#urgent.delete(lane) && this.#refusal !== null) this.#urgent.add(lane);
      if (!first.isRefresh) return 'retry';
    } else {
      this.#noteAnswer(result.kind === 'rejected' ? result.reason : (result.warning ?? ''), nowClusterMs);
    }
    this.#remove(lane, notice.lane);
    return result.kind === 'delivered' ? 'delivered' : 'failed';
  }

  /** When `take` may return something, in time of the cluster. */
  dueClusterMs(nowClusterMs: number): number {
    if (this.#count === 0 || this.#sending >= this.#sendingMax) return Number.POSITIVE_INFINITY;
    if (this.#pausedUntilClusterMs > nowClusterMs) return this.#pausedUntilClusterMs;
    let due = Number.POSITIVE_INFINITY;
    for (const [first] of this.#lanes.values()) {
      if (first !== undefined && !first.isSending) due = Math.min(due, first.notBeforeClusterMs);
    }
    return due;
  }

  get #pausedUntilClusterMs(): number {
    return Math.max(this.#probeAtClusterMs, this.#retryAfterClusterMs);
  }

  /** A rejection is an answer too: the receiver is reachable. */
  #noteAnswer(error: string, nowClusterMs: number): void {
    this.#failures = 0;
    this.#succeededClusterMs = nowClusterMs;
    this.#failedLanes.clear();
    this.#probeAtClusterMs = 0;
    this.#lastError = error;
    if (this.#refusal === 'unauthorized') this.#refusal = null;
  }

  #retry(
    waiting: Waiting,
    { reason, afterMs, unauthorized, rateLimited }: Extract<DeliveryResult, { kind: 'retry' }>,
    nowClusterMs: number,
  ): void {
    this.#refusal = rateLimited ? 'rateLimited' : null;
    if (unauthorized) this.#refusal = 'unauthorized';
    waiting.attempts += 1;
    this.#failures += 1;
    if (this.#failedLanes.size < sendingMax) this.#failedLanes.add(waiting.notice.lane);
    this.#lastError =
      afterMs === undefined ? reason : `${reason} (Retry-After: ${Math.ceil(afterMs / 1_000)} s)`;
    const isWorking = nowClusterMs - this.#succeededClusterMs < retryMs.max;
    waiting.notBeforeClusterMs =
      nowClusterMs + this.#backoff.waitMs(waiting.attempts, isWorking ? workingRetryMsMax : retryMs.max);
    // What the receiver asks for is meant for all requests.
    if (afterMs !== undefined) this.#retryAfterClusterMs = nowClusterMs + afterMs;
    if (!this.#isProbing) return;
    const pauseMs =
      this.#refusal === null
        ? this.#backoff.waitMs(this.#failures - probingAfter + 1)
        : this.#backoff.waitMs(this.#failures, refusedRetryMsMax[this.#refusal]);
    this.#probeAtClusterMs = nowClusterMs + pauseMs;
    // The pause of the receiver replaces those of its notices.
    waiting.notBeforeClusterMs = 0;
  }

  #remove(lane: Waiting[], name: string): void {
    lane.shift();
    this.#count -= 1;
    if (this.#count === 0) this.#refusal = null;
    if (!lane.some(({ notice }) => isUrgent(notice))) this.#urgent.delete(lane);
    if (lane.length === 0) this.#lanes.delete(name);
  }
}
