/**
 * The queue of notifications that wait to be delivered to one receiver. The queue is divided into lanes, such
 * as one lane for each check or for each group of checks. Notifications in the same lane are sent in order,
 * and lanes do not wait for each other. `lane-order.ts` decides which lane is next.
 *
 * A notification that failed is retried with back-off. If notifications of many lanes fail without a success
 * in between, the outbox starts probing: it sends only one notification at a time until one succeeds, and
 * then sends the rest. If the receiver reports a rate limit or wrong credentials, the outbox starts probing
 * at once.
 *
 * People who could not be reached first get one summary. The cause is often the uplink of the servers, and the
 * checks then need another run to recover. So the outbox collects what follows about the same checks for 90 s.
 *
 * A late message to people says that it is late, and calls nothing down that has recovered meanwhile.
 */

import { Backoff } from '../../../proto/runtime/tasks/tasks.ts';
import type { QueuedNotification } from '../../state/fsm/notify/notifications.ts';
import { hostOfAlert } from '../alert-list.ts';
import type { Alert, DeliveryResult } from '../notification.ts';
import type { Now } from '../now.ts';
import { combinedLane, isUrgent, summaryLane } from '../records/records.ts';
import { isAboutAny, keyOf, outdatedIn, type SummaryCause, sentAt } from '../word/summary.ts';
import { LaneOrder } from './lane-order.ts';

export interface Attempt {
  readonly queued: QueuedNotification;
  /** What is sent. For people, it says if it is late. */
  shown: QueuedNotification;
  /**
   * True if this attempt only repeats the newest notification of an incident, for a receiver that needs
   * periodic repeats (Alertmanager, see `refreshMs`). If such a repeat fails, it is dropped instead of
   * retried.
   */
  readonly isRefresh: boolean;
  /** Set once a mail has reached some of its recipients, for whom it is neither late nor outdated. */
  isPartlyAccepted?: true;
  /** Where the attempt was sent. See `placesOf`. */
  places?: readonly string[] | undefined;
}

interface Waiting extends Attempt {
  attempts: number;
  /** Cluster time before which this notification must not be retried. */
  notBeforeClusterMs: number;
  isSending: boolean;
  /** Since when the receiver could not be reached, at the last attempt. */
  sinceWallMs: number;
  /** The notifications of other lanes whose first attempt must have ended. */
  after: readonly Waiting[];
}

/** A receiver has accepted a summary after a time in which it could not be reached. */
interface Return {
  readonly sinceWallMs: number;
  readonly untilWallMs: number;
  /** Until this time, the notifications about the alerts in `failing` wait. */
  readonly collectsClusterMs: number;
  failing: readonly Alert[];
}

/** Maximum number of concurrent requests to one receiver. */
const sendingMax = 8;
const retryMs = { first: 1_000, max: 60_000 };
/**
 * Maximum delay before a failed notification is retried while the receiver is accepting other notifications.
 * With the normal, higher maximum, a notification that happens to fail several times would wait for minutes.
 */
const workingRetryMsMax = 4_000;
/**
 * Thresholds for failed delivery attempts in a row. After `unreachableAfter` failures, the status shows the
 * receiver as unreachable. After `probingAfter` failures, the outbox may switch to sending only one
 * notification at a time.
 */
const unreachableAfter = 3;
const probingAfter = 10;
/**
 * While the receiver refuses requests, the pause is as long as that has lasted, within these limits. ntfy allows
 * one request every 5 s, and blocks an address that keeps failing at that rate.
 */
export function refusedPauseMs(refusedMs: number): number {
  return Math.min(Math.max(5_000, refusedMs), 240_000);
}
/**
 * While the receiver is rate limiting, queued notifications are combined into one summary once this many are
 * waiting.
 */
const limitedBacklog = 10;
/**
 * Maximum number of attempts to send a mail that the mail server accepts for only some of its recipients. The
 * limit keeps such a mail from blocking the queue, and applies only while another notification is waiting
 * behind the mail.
 */
const partialAttemptsMax = 6;

/** A receiver that accepts nothing for this long gets one summary of the whole queue. */
const awayMs = 30_000;
/** A critical network check of a target runs at least once a minute, and then needs time for its result. */
const collectMs = 90_000;

export type Outcome = 'delivered' | 'failed' | 'retry';

export class Outbox {
  readonly #backoff: Backoff;
  /**
   * The queued notifications by lane. A lane holds the notifications that must be sent in order, such as
   * those about one check.
   */
  readonly #lanes = new Map<string, Waiting[]>();
  readonly #order = new LaneOrder<Waiting[]>();
  readonly #backlog: number;
  /**
   * True if no notification was added since the last call of `takeBacklog`, so that there is nothing new to
   * combine into a summary.
   */
  #isCombined = true;
  /** Whether a queued notification tells of a failure whose end is queued too; null if that is unknown. */
  #isOutdated: boolean | null = false;
  /**
   * Why the receiver refuses all requests (a rate limit or wrong credentials), or null if it does not. A rate
   * limit is assumed to last until the queue is empty.
   */
  #refusal: 'rateLimited' | 'unauthorized' | null = null;
  #count = 0;
  #sending = 0;
  /** Number of failed delivery attempts since the last successful one. */
  #failures = 0;
  /**
   * Names of the lanes (sub-queues) in which a delivery has failed since the last successful delivery. Holds
   * at most `sendingMax` names.
   */
  readonly #failedLanes = new Set<string>();
  /** Cluster time of the next attempt while the receiver is unreachable. */
  #probeAtClusterMs = 0;
  /**
   * Cluster time before which nothing is sent, because the receiver has asked for a pause with `Retry-After`.
   */
  #retryAfterClusterMs = 0;
  #lastError = '';
  /** Cluster time of the last successful delivery. */
  #succeededClusterMs = Number.NEGATIVE_INFINITY;

  /** Cluster time of the first of the `#failures`, and whether those have lasted for `awayMs`. */
  #failedClusterMs = 0;
  #isAway = false;
  #brokenWallMs = Infinity;
  /** Set from the delivery of a late summary until the notifications that follow it are sent. */
  #returned: Return | null = null;

  /**
   * Queued notifications are combined into one summary once `backlog` of them are waiting, or one is
   * outdated. Pass Infinity to never combine them.
   */
  constructor(random: () => number, backlog: number) {
    this.#backlog = backlog;
    this.#backoff = new Backoff({ firstMs: retryMs.first, maxMs: retryMs.max, random: { unit: random } });
  }

  /** Number of notifications that have not been delivered yet. */
  get count(): number {
    return this.#count;
  }

  /** Why the last attempt failed; '' after a success. */
  get lastError(): string {
    return this.#lastError;
  }

  get summaryCause(): SummaryCause {
    if (this.#isAway) return 'unreachable';
    if (this.#refusal === 'rateLimited') return 'rateLimited';
    return this.isCollecting ? 'returned' : 'backlog';
  }

  /** Whether the notifications about what still failed in the last summary wait for the next runs. */
  get isCollecting(): boolean {
    return (this.#returned?.failing.length ?? 0) > 0;
  }

  get isUnreachable(): boolean {
    return this.#failures >= unreachableAfter;
  }

  /**
   * Whether the outbox sends only one notification at a time because the whole receiver seems to be failing.
   * Unless the receiver refuses all requests, this requires failures in many lanes (sub-queues). Otherwise a
   * few notifications that always fail would slow down all others.
   */
  get #isProbing(): boolean {
    return this.#refusal !== null || (this.#failures >= probingAfter && this.#failedLanes.size >= sendingMax);
  }

  get #hasBacklog(): boolean {
    if (this.#isCombined || !Number.isFinite(this.#backlog)) return false;
    const backlogs = { backlog: this.#backlog, rateLimited: limitedBacklog, unreachable: 2, returned: 2 };
    if (this.#unsentSummary !== undefined || this.#count >= backlogs[this.summaryCause]) return true;
    this.#isOutdated ??= outdatedIn(this.#inOrder(({ isPartlyAccepted }) => !isPartlyAccepted)).size > 0;
    return this.#isOutdated;
  }

  get #unsentSummary(): QueuedNotification | undefined {
    return this.#lanes.get(summaryLane)?.find(({ isPartlyAccepted }) => !isPartlyAccepted)?.queued;
  }

  #inOrder(fits = (_: Waiting) => true): QueuedNotification[] {
    return [...this.#lanes.values()]
      .flat()
      .filter(fits)
      .map(({ queued }) => queued)
      .sort((a, b) => a.sequence - b.sequence);
  }

  /**
   * Current limit of concurrent requests. The limit is 1 while the whole receiver seems to be failing. It is
   * also 1 while a summary is due or queued, because a summary covers notifications from several lanes
   * (sub-queues), which are otherwise sent in parallel.
   */
  get #sendingMax(): number {
    return this.#isProbing || this.#hasBacklog || this.isWaiting(summaryLane) ? 1 : sendingMax;
  }

  /**
   * If the queued notifications should be combined into a summary now, returns all of them in order.
   * Otherwise returns an empty list.
   */
  takeBacklog(): QueuedNotification[] {
    if (!this.#hasBacklog || this.#sending > 0) return [];
    this.#isCombined = true;
    return this.#inOrder();
  }

  /**
   * Removes the notifications that a summary has replaced. They must be at the front of their lanes
   * (sub-queues).
   */
  drop(notifications: readonly QueuedNotification[]): void {
    for (const { lane } of notifications) this.#remove(this.#lanes.get(lane)!, lane);
    this.#isCombined = true;
  }

  /** Creation time of the oldest queued notification in Unix milliseconds; null if the outbox is empty. */
  get oldestWallMs(): number | null {
    const times = [...this.#lanes.values()].map(([first]) => first!.queued.createdWallMs);
    return times.length === 0 ? null : times.reduce((a, b) => Math.min(a, b));
  }

  /**
   * Call it when the saved queue is loaded. An old queue shows that the receiver could not be reached, unless
   * the last delivery, at `deliveredWallMs`, is newer. That delivery may have been the summary of this queue.
   */
  resume(nowWallMs: number, deliveredWallMs: number): void {
    const oldestWallMs = this.oldestWallMs ?? nowWallMs;
    this.#isAway = nowWallMs - oldestWallMs >= awayMs && deliveredWallMs <= oldestWallMs;
  }

  isWaiting(lane: string): boolean {
    return this.#lanes.has(lane);
  }

  add(queued: QueuedNotification): void {
    this.#add(queued, false);
  }

  /** Queues a periodic repeat of an incident's newest notification. See `Attempt.isRefresh`. */
  refresh(queued: QueuedNotification): void {
    this.#add(queued, true);
  }

  /**
   * Queues failed notifications again, oldest first. A warning and the failure after it have different lanes, and
   * must not change places. Each waits only for one attempt, so that a notification that keeps failing hides no other.
   */
  addAgain(notifications: readonly QueuedNotification[]): void {
    const newest = new Map<string, Waiting>();
    for (const queued of notifications) {
      const waiting = this.#add(queued, false);
      const keys = queued.alerts.map(keyOf);
      // The others wait for a summary, so it must not wait for them.
      if (queued.lane !== summaryLane)
        waiting.after = [...new Set(keys.flatMap((key) => newest.get(key) ?? []))];
      for (const key of keys) newest.set(key, waiting);
    }
  }

  #add(queued: QueuedNotification, isRefresh: boolean): Waiting {
    const lane = this.#lanes.getOrInsert(queued.lane, []);
    lane.push({
      queued,
      shown: queued,
      isRefresh,
      attempts: 0,
      notBeforeClusterMs: 0,
      isSending: false,
      sinceWallMs: 0,
      after: [],
    });
    const hosts = queued.alerts.map(hostOfAlert);
    const host = this.#order.hostOf(lane) ?? hosts[0] ?? '';
    // A lane about several hosts is served like a host of its own. So is the combined lane, for which the new
    // failures of all hosts wait while the queue is full.
    const isShared = queued.lane === combinedLane || hosts.some((each) => each !== host);
    const owner = isShared ? `lane ${queued.lane}` : host;
    this.#order.set(lane, owner, this.#order.isUrgent(lane) || (!isRefresh && isUrgent(queued)));
    this.#isCombined = false;
    this.#isOutdated = null;
    this.#count += 1;
    return lane.at(-1)!;
  }

  /**
   * Returns the notifications to send now. Notifications with a sequence number above `savedSequence` are
   * left out, because they are not saved in Raft yet. The caller must report the result of each attempt to
   * `settle`. `brokenWallMs` is the start of the warning about this receiver, which may be older than the queue.
   */
  take({ clusterMs: nowClusterMs, wallMs }: Now, savedSequence: number, brokenWallMs = Infinity): Attempt[] {
    const taken: Attempt[] = [];
    // The warning ends with any success, which may come before the turn of the queue.
    this.#brokenWallMs = this.#count === 0 ? Infinity : Math.min(this.#brokenWallMs, brokenWallMs);
    if (this.#returned !== null && nowClusterMs >= this.#returned.collectsClusterMs)
      this.#returned.failing = [];
    if (this.#count === 0 && !this.isCollecting) this.#returned = null;
    const max = this.#sendingMax;
    if (nowClusterMs < this.#pausedUntilClusterMs || this.#sending >= max) return taken;
    const isReady = ([first]: Waiting[]) =>
      !first!.isSending &&
      nowClusterMs >= first!.notBeforeClusterMs &&
      first!.queued.sequence <= savedSequence &&
      !this.#followsAnother(first!);
    while (this.#sending < max) {
      const first = this.#order.next(isReady)?.[0];
      if (first === undefined) break;
      first.sinceWallMs = Math.min(first.queued.createdWallMs, this.#brokenWallMs);
      if (Number.isFinite(this.#backlog) && !first.isPartlyAccepted)
        first.shown = sentAt(first.queued, wallMs, this.#returned ?? { ...first, untilWallMs: wallMs });
      first.isSending = true;
      this.#sending += 1;
      taken.push(first);
    }
    return taken;
  }

  /** Marks the notification of an attempt in flight as being sent. Returns undefined if it is not queued here. */
  takeOver({ queued, shown, isRefresh }: Attempt): Attempt | undefined {
    const find = () => this.#lanes.get(queued.lane)?.find((each) => each.queued.sequence === queued.sequence);
    const found = find() ?? (isRefresh ? this.#add(queued, true) : undefined);
    if (found === undefined || found.isSending) return found;
    const lane = this.#lanes.get(queued.lane)!;
    lane.unshift(...lane.splice(lane.indexOf(found), 1));
    this.#sending += 1;
    return Object.assign(found, { shown, isSending: true, sinceWallMs: queued.createdWallMs });
  }

  settle({ queued, shown }: Attempt, result: DeliveryResult, nowClusterMs: number): Outcome {
    const lane = this.#lanes.get(queued.lane) ?? [];
    const [first] = lane;
    if (first?.queued !== queued) return 'retry';
    first.isSending = false;
    this.#sending -= 1;
    if (result.kind === 'retry' && result.accepted !== undefined) {
      first.isPartlyAccepted = true;
      this.#isOutdated = null;
      first.attempts += 1;
      first.notBeforeClusterMs = nowClusterMs + this.#backoff.waitMs(first.attempts);
      this.#noteAnswer(result.reason, nowClusterMs);
      if (first.attempts < partialAttemptsMax || lane.length === 1) return 'retry';
    } else if (result.kind === 'retry') {
      this.#retry(first, result, nowClusterMs);
      // The receiver may be refusing only this one notification. Move its lane (sub-queue) to the back, so
      // that the other lanes are tried first.
      const host = this.#order.hostOf(lane)!;
      const staysUrgent = this.#order.isUrgent(lane) && this.#refusal !== null;
      this.#order.delete(lane);
      this.#order.set(lane, host, staysUrgent);
      if (!first.isRefresh) return 'retry';
    } else {
      this.#noteAnswer(result.kind === 'rejected' ? result.reason : (result.warning ?? ''), nowClusterMs);
      const [sinceWallMs, untilWallMs] = [first.sinceWallMs, shown.createdWallMs];
      if (queued.kind === 'summary' && untilWallMs - queued.createdWallMs >= awayMs) {
        const failing = queued.alerts.filter(
          ({ resolvedWallMs, status }) => resolvedWallMs === null && status !== 'warning',
        );
        this.#returned ??= { sinceWallMs, untilWallMs, collectsClusterMs: nowClusterMs + collectMs, failing };
      }
    }
    this.#remove(lane, queued.lane);
    return result.kind === 'delivered' ? 'delivered' : 'failed';
  }

  /** Returns the earliest cluster time at which `take` may return a notification to send. */
  dueClusterMs(nowClusterMs: number): number {
    if (this.#count === 0 || this.#sending >= this.#sendingMax) return Number.POSITIVE_INFINITY;
    if (this.#pausedUntilClusterMs > nowClusterMs) return this.#pausedUntilClusterMs;
    let due = this.isCollecting ? this.#returned!.collectsClusterMs : Number.POSITIVE_INFINITY;
    for (const [first] of this.#lanes.values()) {
      if (first !== undefined && !first.isSending && !this.#followsAnother(first))
        due = Math.min(due, first.notBeforeClusterMs);
    }
    return due;
  }

  #followsAnother({ queued, after }: Waiting): boolean {
    for (const earlier of after) {
      const lane = this.#lanes.get(earlier.queued.lane);
      if (lane?.includes(earlier) && lane[0]!.attempts === 0) return true;
    }
    if (isAboutAny(queued, this.#returned?.failing)) return true;
    return queued.lane !== summaryLane && isAboutAny(queued, this.#unsentSummary?.alerts);
  }

  get #pausedUntilClusterMs(): number {
    return Math.max(this.#probeAtClusterMs, this.#retryAfterClusterMs);
  }

  /**
   * Resets the failure counters after a response. A rejection counts too, because it proves that the receiver
   * is reachable.
   */
  #noteAnswer(error: string, nowClusterMs: number): void {
    this.#failures = 0;
    this.#isAway = false;
    this.#succeededClusterMs = nowClusterMs;
    this.#failedLanes.clear();
    this.#probeAtClusterMs = 0;
    this.#lastError = error;
    if (this.#refusal !== 'unauthorized') return;
    this.#refusal = null;
    for (const [first] of this.#lanes.values()) if (!first!.isPartlyAccepted) first!.notBeforeClusterMs = 0;
  }

  #retry(
    waiting: Waiting,
    { reason, afterMs, unauthorized, rateLimited }: Extract<DeliveryResult, { kind: 'retry' }>,
    nowClusterMs: number,
  ): void {
    this.#refusal = rateLimited ? 'rateLimited' : null;
    if (unauthorized) this.#refusal = 'unauthorized';
    waiting.attempts += 1;
    if (this.#failures === 0) this.#failedClusterMs = nowClusterMs;
    if (!this.#isAway && !rateLimited && nowClusterMs - this.#failedClusterMs >= awayMs) {
      this.#isAway = true;
      this.#isCombined = false;
      this.#returned = null;
    }
    this.#failures += 1;
    if (this.#failedLanes.size < sendingMax) this.#failedLanes.add(waiting.queued.lane);
    this.#lastError =
      afterMs === undefined ? reason : `${reason} (Retry-After: ${Math.ceil(afterMs / 1_000)} s)`;
    const isWorking = nowClusterMs - this.#succeededClusterMs < retryMs.max;
    waiting.notBeforeClusterMs =
      nowClusterMs + this.#backoff.waitMs(waiting.attempts, isWorking ? workingRetryMsMax : retryMs.max);
    // `Retry-After` applies to all requests to this receiver, not only to this notification.
    if (afterMs !== undefined)
      this.#retryAfterClusterMs = Math.max(this.#retryAfterClusterMs, nowClusterMs + afterMs);
    if (!this.#isProbing) return;
    const pauseMs =
      this.#refusal === null
        ? this.#backoff.waitMs(this.#failures - probingAfter + 1)
        : this.#backoff.waitMs(this.#failures, refusedPauseMs(nowClusterMs - this.#failedClusterMs));
    // A filter may refuse only this notification, so a new one does not wait for the whole of a long pause.
    // ntfy allows one request with a wrong token every minute.
    const sharedMs = unauthorized ? Math.min(pauseMs, retryMs.max) : pauseMs;
    this.#probeAtClusterMs = nowClusterMs + sharedMs;
    waiting.notBeforeClusterMs = 0;
    for (const [first] of sharedMs < pauseMs ? this.#lanes.values() : [])
      if (first!.attempts > 0) first!.notBeforeClusterMs = nowClusterMs + pauseMs;
  }

  #remove(lane: Waiting[], name: string): void {
    lane.shift();
    this.#count -= 1;
    this.#isOutdated = null;
    if (this.#count === 0) this.#refusal = null;
    if (lane.length === 0) {
      this.#lanes.delete(name);
      this.#order.delete(lane);
    } else if (!lane.some(({ queued }) => isUrgent(queued)))
      this.#order.set(lane, this.#order.hostOf(lane)!, false);
  }
}
