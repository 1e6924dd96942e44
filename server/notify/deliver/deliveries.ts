/**
 * Tracks the notifications of all receivers from their creation until they are delivered or
 * have failed. Each step is also collected in `RecordChanges`, which the leader writes to Raft.
 */

import type { ReceiverStatus } from '../../../proto/rpc/rpc.ts';
import { findOpenWarning } from '../../state/fsm/cluster/server-warnings.ts';
import { nameOf } from '../../state/fsm/notify/incidents.ts';
import {
  type FailedNotification,
  incidentsOf,
  type NewNotification,
  type QueuedNotification,
  type RecentNotification,
  reportsFailures,
} from '../../state/fsm/notify/notifications.ts';
import { type ReceiverRecord, reachesAll } from '../../state/fsm/notify/receipts.ts';
import type { NotifyTables } from '../../state/fsm/notify/rows.ts';
import type { State } from '../../state/fsm/state.ts';
import { withResult } from '../alert-list.ts';
import { type DeliveryResult, phaseOf, type ReceiverTraits } from '../notification.ts';
import { earliest, type Now, never } from '../now.ts';
import { type RecordChanges, summaryLane } from '../records/records.ts';
import { summaryOf } from '../word/message-text.ts';
import { nodeFactsOf } from '../word/node-facts.ts';
import { isCombinable, type Summary, summarize } from '../word/summary.ts';
import { continuedBy, FailedList } from './failed-list.ts';
import { type Attempt, Outbox } from './outbox.ts';

export interface DeliveriesOptions {
  readonly receivers: readonly ReceiverTraits[];
  /** The queues of earlier `Deliveries` that continue, by receiver. They already hold the saved notifications. */
  readonly kept?: ReadonlyMap<string, Outbox>;
  /** `receivers` of those earlier `Deliveries`. */
  readonly earlier?: Deliveries['receivers'] | undefined;
  readonly logId: string;
  state(): Readonly<State>;
  /** Returns a random number in [0, 1). */
  random(): number;
  /** Called when a notification fails because its receiver is not in the configuration. */
  onUnknownReceiver?(name: string): void;
}

const recentMax = 100;
/** What was rejected this long before the present trouble of a receiver is sent again only if it is still open. */
const resentAgeMsMax = 24 * 3_600_000;
export const unknownReceiver = 'the configuration of the leader has no receiver of this name';

export class Deliveries {
  readonly outboxes: ReadonlyMap<string, Outbox>;
  readonly #options: DeliveriesOptions;
  readonly #changes: RecordChanges;
  readonly receivers: Map<string, ReceiverRecord>;
  /** By receiver. One that was removed for good has no list. */
  readonly #failed = new Map<string, FailedList>();
  /** The receivers whose rejected notifications are queued again as soon as nothing else waits for them. */
  readonly #toResend = new Set<string>();
  /** The incidents as they were loaded, until the first write has stored the new names of their receivers. */
  #loadedIncidents: NotifyTables['incidents'] | null;
  #sequence: number;
  /**
   * Sequence number of the newest notification that is saved in Raft. Newer notifications must not be sent
   * yet.
   */
  #savedSequence: number;

  constructor(options: DeliveriesOptions, tables: NotifyTables, changes: RecordChanges, now: Now) {
    this.#options = options;
    this.#changes = changes;
    this.outboxes = new Map(
      options.receivers.map(({ name, isForPeople, waitingMax }) => [
        name,
        options.kept?.get(name) ?? new Outbox(options.random, isForPeople ? waitingMax : never),
      ]),
    );
    this.receivers = tables.receivers;
    this.#loadedIncidents = tables.incidents;
    const failed = Map.groupBy(tables.failed.values(), ({ notification }) => notification.receiver);
    for (const [receiver, { isRemoved, changedClusterMs }] of tables.receivers) {
      if (isRemoved && changedClusterMs === undefined) continue;
      const openIncident = (id: string) => {
        const incident = (this.#loadedIncidents ?? options.state().notify.incidents).get(
          nameOf({ receiver, id }),
        );
        return incident?.hasEnded ? undefined : incident;
      };
      this.#failed.set(receiver, new FailedList(failed.get(receiver) ?? [], changes, openIncident));
    }
    // A receiver may have a corrected URL, or the last leader may not have seen that it works again.
    for (const { name } of options.receivers) this.#toResend.add(name);
    this.retryFailed(({ result }) => result.detail === unknownReceiver);
    const notifications = [...tables.queued.values()].sort(bySequence);
    for (const queued of notifications) if (!options.kept?.has(queued.receiver)) this.#route(queued, now);
    const delivered = [...tables.recent.values()].filter(({ result }) => result === 'delivered');
    for (const [name, outbox] of this.outboxes)
      if (!options.kept?.has(name))
        outbox.resume(
          now.wallMs,
          Math.max(0, ...delivered.map((each) => (each.receiver === name ? each.atWallMs : 0))),
        );
    // Continue from the highest saved sequence number. `position` alone is not enough, because the previous
    // leader may have stopped after saving a notification but before saving `position`.
    const position = tables.position.get('');
    this.#sequence = Math.max(position?.sequence ?? 0, notifications.at(-1)?.sequence ?? 0);
    this.#savedSequence = this.#sequence;
  }

  /** Sequence number of the most recently created notification. */
  get sequence(): number {
    return this.#sequence;
  }

  add(content: NewNotification, now: Now): void {
    this.#sequence += 1;
    const queued = { ...content, sequence: this.#sequence, epoch: epochOf(this.#options.state()) };
    this.#save(queued);
    // The receiver may work again, and should then read of a failure before what has become of it.
    if (this.outboxes.get(queued.receiver)?.isWaiting(queued.lane) === false)
      this.#queueAgain(queued.receiver, this.#failed.get(queued.receiver)!.reportsBefore(queued));
    this.#route(queued, now);
  }

  /** Reports that a receiver has accepted a message after it had rejected others. */
  noteRecovery(receiver: string): void {
    this.#toResend.add(receiver);
  }

  /** Queues the rejected notifications of recovered receivers. An empty queue keeps a start before its end. */
  resend(now: Now): void {
    FailedList.trim([...this.#failed.values()]);
    for (const receiver of this.#toResend) {
      if (this.outboxes.get(receiver)?.count !== 0) continue;
      this.#toResend.delete(receiver);
      this.#queueAgain(receiver, this.#resendable(receiver, now));
    }
  }

  #resendable(receiver: string, now: Now): FailedNotification[] {
    const { serverWarnings, clock } = this.#options.state();
    const troubleWallMs = earliest(serverWarnings.values(), ({ kind, subject, sinceWallMs }) =>
      kind === 'delivery' && subject === receiver ? sinceWallMs : never,
    );
    // A step of the clock does not move the time of a failed notification.
    const fromWallMs = Math.min(troubleWallMs, now.wallMs) - resentAgeMsMax - Math.max(0, clock.steppedMs);
    return this.#failed.get(receiver)!.toResend(fromWallMs);
  }

  /**
   * For each receiver that has too many queued notifications, replaces the queued notifications with one
   * summary.
   */
  combine(now: Now): void {
    for (const [receiver, outbox] of this.outboxes) {
      const backlog = outbox.takeBacklog().filter(isCombinable);
      if (backlog.length === 0) continue;
      // The summary replaces these too. If they were sent after it, they would bring back an older state.
      const rejected = continuedBy(backlog, this.#resendable(receiver, now));
      const waiting = [...rejected.map(({ notification }) => notification), ...backlog].sort(bySequence);
      const summary = summarize(waiting, outbox.summaryCause);
      if (summary === null) continue;
      const replaced = new Set(summary.replaced);
      const dequeued = backlog.filter((each) => replaced.has(each));
      const incident = `${this.#options.logId.slice(0, 8)}-summary-${this.#sequence}`;
      const queued = {
        ...summary.content,
        receiver,
        incident,
        lane: summaryLane,
        number: 1,
        covers: coversOf(summary, waiting),
        createdWallMs: earliest(
          outbox.summaryCause === 'unreachable' || dequeued.length === 0 ? backlog : dequeued,
          ({ createdWallMs }) => createdWallMs,
        ),
      };
      // This comes first, because adding an acknowledgement would queue its rejected report again.
      for (const { notification } of rejected)
        if (replaced.has(notification)) this.#failed.get(receiver)!.remove(notification, unitOf(queued));
      if (queued.total > 0) this.add(queued, now);
      for (const each of summary.renewed) this.add(each, now);
      outbox.drop(dequeued);
      // Remove the notifications in the Raft command that saves their summary. If an earlier command removed
      // them, a change of the leader between the two commands would lose them.
      for (const each of dequeued) this.#changes.remove('queued', `${each.sequence}`, unitOf(queued));
      this.#queueAgain(
        receiver,
        rejected.filter(({ notification }) => !replaced.has(notification)),
      );
    }
  }

  /** Reports that all notifications created so far are saved in Raft, which allows them to be sent. */
  saved(): void {
    this.#savedSequence = this.#sequence;
    this.#loadedIncidents = null;
  }

  /**
   * Returns the delivery attempts to make now. The caller must report the result of each attempt to `settle`.
   */
  toSend(now: Now): Attempt[] {
    const attempts = [...this.outboxes].flatMap(([subject, outbox]) => {
      const warning =
        outbox.count > 0 ? findOpenWarning(this.#options.state(), { kind: 'delivery', subject }) : undefined;
      return outbox.take(now, this.#savedSequence, warning?.sinceWallMs);
    });
    return attempts.filter((attempt) => {
      if (attempt.shown !== attempt.queued) attempt.shown = this.#withPresentCauses(attempt.shown);
      attempt.places = this.receivers.get(attempt.queued.receiver)!.places;
      const start = this.#failed.get(attempt.queued.receiver)!.missingStartOf(attempt.queued)?.result;
      if (start === undefined) return true;
      // A reminder has all that the rejected notification had, so it can take its place.
      if (attempt.queued.kind === 'repeat') {
        attempt.shown = { ...attempt.shown, kind: 'firing' };
        return true;
      }
      const reason = `not sent, because the first notification failed: ${start.detail}`;
      const { catalog } = this.#options.state();
      const alerts = attempt.shown.alerts.map((alert) => ({ ...alert, ...nodeFactsOf(catalog, alert) }));
      this.settle(attempt, summaryOf({ ...attempt.shown, alerts }), { kind: 'rejected', reason }, now);
      return false;
    });
  }

  /** Continues an attempt that earlier `Deliveries` have begun. Returns the attempt to pass to `settle`. */
  takeOver(attempt: Attempt, repeated: Set<number>): Attempt {
    // A failure that is on its way to an earlier destination stays queued for the new one, whatever the answer.
    // The result matches no queued notification. That happens once, which `repeated` remembers, or else a series
    // of new destinations would keep the same notifications at the front of the queue.
    const { queued, places = [] } = attempt;
    const isMisdirected = reportsFailures(queued) && !reachesAll(places, this.receivers.get(queued.receiver));
    if (isMisdirected && !repeated.has(queued.sequence)) {
      repeated.add(queued.sequence);
      return { ...attempt, queued: { ...queued, sequence: -1 } };
    }
    // The receiver may have a new name.
    const own = this.outboxes.get(attempt.queued.receiver);
    for (const outbox of own ? [own] : attempt.isRefresh ? [] : this.outboxes.values()) {
      const found = outbox.takeOver(attempt);
      if (found !== undefined) return Object.assign(found, { places: attempt.places });
    }
    return attempt;
  }

  /**
   * Records the result of a delivery attempt: the receiver's response, or the reason why there was no
   * response.
   */
  settle(attempt: Attempt, title: string, result: DeliveryResult, now: Now): void {
    const outcome =
      this.outboxes.get(attempt.queued.receiver)?.settle(attempt, result, now.clusterMs) ?? 'retry';
    if (outcome === 'retry' || attempt.isRefresh) return;
    const detail = result.kind === 'delivered' ? result.detail : result.reason;
    const end = { title, detail, result: outcome, atWallMs: now.wallMs };
    this.#finish(attempt, end);
  }

  /**
   * Puts the failed notifications for which `fits` returns true back into their receivers' queues, in order.
   * Returns how many were queued.
   */
  retryFailed(fits: (failed: FailedNotification) => boolean = () => true): number {
    let count = 0;
    for (const receiver of this.outboxes.keys()) {
      const failed = this.#failed.get(receiver)!.all.filter(fits);
      this.#queueAgain(receiver, failed);
      count += failed.length;
    }
    return count;
  }

  /** Returns the earliest cluster time at which `toSend` may have a notification to send. */
  dueClusterMs({ clusterMs }: Now): number {
    return earliest(this.outboxes.values(), (outbox) => outbox.dueClusterMs(clusterMs));
  }

  status(): Array<Omit<ReceiverStatus, 'openIncidents'>> {
    return [...this.outboxes].map(([name, { count: waiting, oldestWallMs, isUnreachable, lastError }]) => {
      const { delivered, failed } = this.receivers.get(name)!;
      return { name, delivered, failed, waiting, oldestWallMs, reachable: !isUnreachable, lastError };
    });
  }

  /** A website that had timed out behind a lost uplink may answer with an error by now. */
  #withPresentCauses(late: QueuedNotification): QueuedNotification {
    const alerts = late.alerts.map((alert) => {
      const row =
        alert.check === '' ? undefined : this.#options.state().problems.get(alert.node)?.get(alert.check);
      const isSame = row?.ended === null && row.status === alert.status && alert.resolvedWallMs === null;
      return isSame ? withResult(alert, row, late.total > 1 ? 'combined' : 'single') : alert;
    });
    return { ...late, alerts };
  }

  #queueAgain(receiver: string, failed: readonly FailedNotification[]): void {
    const inOrder = failed.map(({ notification }) => notification).sort(bySequence);
    for (const queued of inOrder) {
      this.#save(queued);
      this.#failed.get(receiver)!.remove(queued, unitOf(queued));
    }
    this.outboxes.get(receiver)!.addAgain(inOrder);
  }

  #save(queued: QueuedNotification): void {
    this.#changes.put('queued', `${queued.sequence}`, queued, unitOf(queued));
  }

  #route(queued: QueuedNotification, now: Now): void {
    const outbox = this.outboxes.get(queued.receiver);
    outbox?.add(queued);
    if (outbox !== undefined) return;
    this.#finish(
      { queued },
      {
        title: summaryOf(queued),
        detail: unknownReceiver,
        result: 'failed',
        atWallMs: now.wallMs,
      },
    );
    this.#options.onUnknownReceiver?.(queued.receiver);
  }

  #finish(
    { queued, isPartlyAccepted, places = [] }: Pick<Attempt, 'queued' | 'isPartlyAccepted' | 'places'>,
    end: Pick<RecentNotification, 'title' | 'detail' | 'result' | 'atWallMs'>,
  ): void {
    const { sequence, receiver, incident, number, kind } = queued;
    this.#changes.remove('queued', `${sequence}`, unitOf(queued));
    const failed = this.#failed.get(receiver);
    // Nothing is kept of a receiver that was removed for good.
    if (failed === undefined) return;
    const recent: RecentNotification = { sequence, receiver, incident, number, kind, ...end };
    this.#changes.put('recent', `${sequence % recentMax}`, recent);
    const isForPeople = this.#options.receivers.some((each) => each.name === receiver && each.isForPeople);
    if (end.result === 'failed')
      failed.put(
        { notification: queued, result: recent, ...(isPartlyAccepted && { isPartlyAccepted }) },
        unitOf(queued),
      );
    else if (failed.dropObsolete(queued, isForPeople) && phaseOf(kind) !== 'resolved')
      for (const [id, acceptedNumber] of incidentsOf(queued)) {
        const change = { acceptedNumber, ...(reportsFailures(queued) && { places }) };
        this.#changes.changeReceipt(nameOf({ receiver, id }), change, unitOf(queued));
      }
    const counts = this.receivers.get(receiver);
    if (counts === undefined || counts.isRemoved) return;
    const next = { ...counts, [end.result]: counts[end.result] + 1 };
    this.receivers.set(receiver, next);
    this.#changes.put('receivers', receiver, next);
  }
}

function bySequence(a: QueuedNotification, b: QueuedNotification): number {
  return a.sequence - b.sequence;
}

/**
 * Returns the open incidents for which a summary stands. It leaves out those of which a notification stays in the
 * queue, because their alerts may be only in that one.
 */
function coversOf(
  { replaced, renewed }: Summary,
  waiting: readonly QueuedNotification[],
): Array<[string, number]> {
  const covers = new Map<string, number>();
  for (const [id, number] of replaced.flatMap(incidentsOf))
    covers.set(id, Math.max(number, covers.get(id) ?? 0));
  const staying = [...new Set(waiting).difference(new Set(replaced)), ...renewed];
  const ends = replaced.filter(({ kind }) => phaseOf(kind) === 'resolved');
  for (const { incident } of [...staying, ...ends]) covers.delete(incident);
  return [...covers];
}

/** Changes with the unit of an incident share a Raft command, so it is saved together with its notification. */
function unitOf({ receiver, incident }: Pick<QueuedNotification, 'receiver' | 'incident'>): string {
  return `incidents/${nameOf({ receiver, id: incident })}`;
}

/**
 * Returns a number that keeps the key of a notification from repeating that of a lost one, or 0. Servers
 * cannot tell a restored disk from a restart at first, so the number also rises with the indexes that they
 * skip after a restart.
 */
function epochOf({ lostHistory, indexOffset }: Readonly<State>): number {
  return lostHistory.offset + indexOffset;
}
