/**
 * Tracks the notifications of all receivers from their creation until they are delivered or
 * have failed. Each step is also collected in `RecordChanges`, which the leader writes to Raft.
 */

import type { ReceiverStatus } from '../../../proto/rpc/rpc.ts';
import { findOpenWarning } from '../../state/fsm/cluster/server-warnings.ts';
import { type Incident, incidentKey, recordsOf, type SavedRecords } from '../../state/fsm/notify/table.ts';
import { isSameData } from '../../state/fsm/plain-data.ts';
import type { State } from '../../state/fsm/state.ts';
import { withResult } from '../alert-list.ts';
import type { DeliveryResult, ReceiverTraits } from '../notification.ts';
import { earliest, type Now, never } from '../now.ts';
import { noteOfDefaults } from '../records/limited-receivers.ts';
import type {
  FailedNotification,
  NewNotification,
  Position,
  QueuedNotification,
  ReceiverRecord,
  RecentNotification,
  RecordChanges,
} from '../records/records.ts';
import { summaryLane } from '../records/records.ts';
import { summaryOf } from '../word/message-text.ts';
import { nodeFactsOf } from '../word/node-facts.ts';
import { isAboutAny, summarize, summaryWithout } from '../word/summary.ts';
import { type Attempt, Outbox } from './outbox.ts';

export interface DeliveriesOptions {
  readonly receivers: readonly ReceiverTraits[];
  /** The receivers that get the default routes. */
  readonly defaults?: readonly string[];
  /** The queues of earlier `Deliveries` that continue, by receiver. They already hold the saved notifications. */
  readonly kept?: ReadonlyMap<string, Outbox>;
  readonly logId: string;
  state(): Readonly<State>;
  /** Returns a random number in [0, 1). */
  random(): number;
  /** Called when a notification fails because its receiver is not in the configuration. */
  onUnknownReceiver?(name: string): void;
}

const recentMax = 100;
const failedMax = 1_000;
/** What was rejected this long before the present trouble of a receiver is sent again only if it is still open. */
const resentAgeMsMax = 24 * 3_600_000;
export const unknownReceiver = 'the configuration of the leader has no receiver of this name';

export class Deliveries {
  readonly outboxes: ReadonlyMap<string, Outbox>;
  readonly #options: DeliveriesOptions;
  readonly #changes: RecordChanges;
  readonly #receivers = new Map<string, ReceiverRecord>();
  readonly #failed = new Map<number, FailedNotification>();
  /** The receivers whose rejected notifications are queued again as soon as nothing else waits for them. */
  readonly #toResend = new Set<string>();
  #sequence: number;
  /**
   * Sequence number of the newest notification that is saved in Raft. Newer notifications must not be sent
   * yet.
   */
  #savedSequence: number;

  constructor(options: DeliveriesOptions, records: SavedRecords, changes: RecordChanges, now: Now) {
    this.#options = options;
    this.#changes = changes;
    this.outboxes = new Map(
      options.receivers.map(({ name, isForPeople, waitingMax }) => [
        name,
        options.kept?.get(name) ?? new Outbox(options.random, isForPeople ? waitingMax : never),
      ]),
    );
    for (const { name, destination = '' } of options.receivers) {
      const saved = records.get(`receiver/${name}`) as ReceiverRecord | undefined;
      const note = noteOfDefaults(saved, options.defaults?.includes(name) ?? false);
      const record = { delivered: 0, failed: 0, ...saved, destination, ...note };
      this.#receivers.set(name, record);
      if (!isSameData(saved, record)) changes.put(`receiver/${name}`, record);
      // The receiver may have a corrected URL, or the last leader may not have seen that it works again.
      this.#toResend.add(name);
    }
    const failed = recordsOf<FailedNotification>(records, 'failed').sort(
      (a, b) => a.notice.sequence - b.notice.sequence,
    );
    for (const one of failed) this.#failed.set(one.notice.sequence, one);
    this.retryFailed(({ result }) => result.detail === unknownReceiver);
    const notifications = recordsOf<QueuedNotification>(records, 'notice').sort(
      (a, b) => a.sequence - b.sequence,
    );
    for (const queued of notifications) if (!options.kept?.has(queued.receiver)) this.#route(queued, now);
    const delivered = recordsOf<RecentNotification>(records, 'recent').filter(
      ({ result }) => result === 'delivered',
    );
    for (const [name, outbox] of this.outboxes)
      if (!options.kept?.has(name))
        outbox.resume(
          now.wallMs,
          Math.max(0, ...delivered.map((each) => (each.receiver === name ? each.atWallMs : 0))),
        );
    // Continue from the highest saved sequence number. `position` alone is not enough, because the previous
    // leader may have stopped after saving a notification but before saving `position`.
    const position = records.get('position') as Position | undefined;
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
    this.#route(queued, now);
  }

  /** Reports that a receiver has accepted a message after it had rejected others. */
  noteRecovery(receiver: string): void {
    this.#toResend.add(receiver);
  }

  /** Queues the rejected notifications of recovered receivers. An empty queue keeps a start before its end. */
  resend(now: Now): void {
    for (const receiver of this.#toResend) {
      if (this.outboxes.get(receiver)?.count !== 0) continue;
      this.#toResend.delete(receiver);
      const { notify, serverWarnings, clock } = this.#options.state();
      const troubleWallMs = earliest(serverWarnings.values(), ({ kind, subject, sinceWallMs }) =>
        kind === 'delivery' && subject === receiver ? sinceWallMs : never,
      );
      // A step of the clock does not move the time of a failed notification.
      const fromWallMs = Math.min(troubleWallMs, now.wallMs) - resentAgeMsMax - Math.max(0, clock.steppedMs);
      const own = [...this.#failed.values()].filter(
        (each) => each.notice.receiver === receiver && !each.isPartlyAccepted,
      );
      const due = [...Map.groupBy(own, ({ notice }) => notice.incident).values()].flatMap((same) => {
        const { notice, result } = same.at(-1)!;
        const incident = notify.get(unitOf(notice)) as Incident | undefined;
        const isOpen = incident?.hasEnded === false;
        const news = same.filter((each) => each.notice.kind !== 'repeat');
        // One late message about a problem is reminder enough.
        if (news.length === 0) return isOpen && incident.number === notice.number ? same.slice(-1) : [];
        return isOpen || result.atWallMs >= fromWallMs ? news : [];
      });
      const isDue = new Set(due);
      this.retryFailed((each) => isDue.has(each));
      for (const { notice } of own)
        if (notice.kind === 'repeat' && this.#failed.delete(notice.sequence))
          this.#changes.remove(failedKey(notice.sequence));
    }
  }

  /**
   * For each receiver that has too many queued notifications, replaces the queued notifications with one
   * summary.
   */
  combine(now: Now): void {
    for (const [receiver, outbox] of this.outboxes) {
      // No summary can stand for the message about a restore.
      const waiting = outbox.takeBacklog().filter(({ kind }) => kind !== 'restored');
      const summary = summarize(waiting, outbox.summaryCause);
      if (summary === null) continue;
      const incident = `${this.#options.logId.slice(0, 8)}-summary-${this.#sequence}`;
      const queued = {
        ...summary.content,
        receiver,
        incident,
        lane: summaryLane,
        number: 1,
        createdWallMs: earliest(
          outbox.summaryCause === 'unreachable' ? waiting : summary.replaced,
          ({ createdWallMs }) => createdWallMs,
        ),
      };
      if (queued.total > 0) this.add(queued, now);
      for (const each of summary.renewed) this.add(each, now);
      outbox.drop(summary.replaced);
      // Remove the notifications in the Raft command that saves their summary. If an earlier command removed
      // them, a change of the leader between the two commands would lose them.
      for (const each of summary.replaced) this.#changes.remove(queuedKey(each.sequence), unitOf(queued));
    }
  }

  /** Reports that all notifications created so far are saved in Raft, which allows them to be sent. */
  saved(): void {
    this.#savedSequence = this.#sequence;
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
      const start = this.#failedStartOf(attempt.queued)?.result;
      if (start === undefined) return true;
      const reason = `not sent, because the first notification failed: ${start.detail}`;
      const { catalog } = this.#options.state();
      const alerts = attempt.shown.alerts.map((alert) => ({ ...alert, ...nodeFactsOf(catalog, alert) }));
      this.settle(attempt, summaryOf({ ...attempt.shown, alerts }), { kind: 'rejected', reason }, now);
      return false;
    });
  }

  /** Continues an attempt that earlier `Deliveries` have begun. Returns the attempt to pass to `settle`. */
  takeOver(attempt: Attempt): Attempt {
    // The receiver may have a new name.
    const own = this.outboxes.get(attempt.queued.receiver);
    for (const outbox of own ? [own] : attempt.isRefresh ? [] : this.outboxes.values()) {
      const found = outbox.takeOver(attempt);
      if (found !== undefined) return found;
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
    this.#finish(attempt.queued, end, attempt.isPartlyAccepted);
  }

  /**
   * Puts the failed notifications for which `fits` returns true back into their receivers' queues, in order.
   * Returns how many were queued.
   */
  retryFailed(fits: (failed: FailedNotification) => boolean = () => true): number {
    const failed = [...this.#failed.values()].filter(
      (each) => fits(each) && this.outboxes.has(each.notice.receiver),
    );
    for (const { notice: queued } of failed) {
      this.#failed.delete(queued.sequence);
      // Save first, because the two changes can end up in different Raft commands.
      this.#save(queued);
      this.#changes.remove(failedKey(queued.sequence));
    }
    const inOrder = failed.map(({ notice }) => notice).sort((a, b) => a.sequence - b.sequence);
    for (const [name, own] of Map.groupBy(inOrder, ({ receiver }) => receiver))
      this.outboxes.get(name)!.addAgain(own);
    return failed.length;
  }

  /** Returns the earliest cluster time at which `toSend` may have a notification to send. */
  dueClusterMs({ clusterMs }: Now): number {
    return earliest(this.outboxes.values(), (outbox) => outbox.dueClusterMs(clusterMs));
  }

  status(): Array<Omit<ReceiverStatus, 'openIncidents'>> {
    return [...this.outboxes].map(([name, { count: waiting, oldestWallMs, isUnreachable, lastError }]) => {
      const { delivered, failed } = this.#receivers.get(name)!;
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

  #save(queued: QueuedNotification): void {
    this.#changes.put(queuedKey(queued.sequence), queued, unitOf(queued));
  }

  #route(queued: QueuedNotification, now: Now): void {
    const outbox = this.outboxes.get(queued.receiver);
    outbox?.add(queued);
    if (outbox !== undefined) return;
    this.#finish(queued, {
      title: summaryOf(queued),
      detail: unknownReceiver,
      result: 'failed',
      atWallMs: now.wallMs,
    });
    this.#options.onUnknownReceiver?.(queued.receiver);
  }

  #finish(
    queued: QueuedNotification,
    end: Pick<RecentNotification, 'title' | 'detail' | 'result' | 'atWallMs'>,
    isPartlyAccepted?: true,
  ): void {
    const { sequence, receiver, incident, number, kind } = queued;
    this.#changes.remove(queuedKey(sequence), unitOf(queued));
    const recent: RecentNotification = { sequence, receiver, incident, number, kind, ...end };
    this.#changes.put(`recent/${sequence % recentMax}`, recent);
    if (end.result === 'failed')
      this.#fail({ notice: queued, result: recent, ...(isPartlyAccepted && { isPartlyAccepted }) });
    else this.#forgetFailed(queued);
    const counts = this.#receivers.get(receiver);
    if (counts === undefined) return;
    const next = { ...counts, [end.result]: counts[end.result] + 1 };
    this.#receivers.set(receiver, next);
    this.#changes.put(`receiver/${receiver}`, next);
  }

  #fail(failed: FailedNotification): void {
    const { sequence } = failed.notice;
    this.#failed.set(sequence, failed);
    this.#changes.put(failedKey(sequence), failed);
    for (const oldest of this.#failed.keys()) {
      if (this.#failed.size <= failedMax) break;
      this.#failed.delete(oldest);
      this.#changes.remove(failedKey(oldest));
    }
  }

  /**
   * If the given notification reports the end of an incident, and the incident's first notification has
   * reached nobody, returns that first notification. Otherwise returns undefined.
   */
  #failedStartOf({ kind, receiver, incident }: QueuedNotification): FailedNotification | undefined {
    if (kind !== 'resolved' && kind !== 'steady') return undefined;
    return [...this.#failed.values()].find(
      ({ notice: queued, isPartlyAccepted }) =>
        queued.receiver === receiver &&
        queued.incident === incident &&
        queued.number === 1 &&
        !isPartlyAccepted,
    );
  }

  /**
   * Removes an incident's undelivered notifications from the list of failed notifications. Called when a
   * newer notification of that incident was delivered, which makes them obsolete. For people, so are the ended
   * incidents of the same checks, whose recovery would read as the end of the present failure. A failed summary
   * loses the checks of the delivered notification.
   */
  #forgetFailed({ receiver, incident, alerts }: QueuedNotification): void {
    const isForPeople = this.#options.receivers.some((each) => each.name === receiver && each.isForPeople);
    const obsolete = new Set([incident]);
    for (const { notice } of isForPeople ? this.#failed.values() : []) {
      const isSame = notice.total === 1 && isAboutAny(notice, alerts);
      if (isSame && ['resolved', 'steady'].includes(notice.kind)) obsolete.add(notice.incident);
    }
    for (const [sequence, failed] of this.#failed) {
      const { notice } = failed;
      if (notice.receiver !== receiver) continue;
      if (notice.kind === 'summary' && isAboutAny(notice, alerts)) {
        const rest = summaryWithout(notice, alerts);
        if (rest.alerts.length > 0) this.#fail({ ...failed, notice: rest });
        else obsolete.add(notice.incident);
      }
      if (!obsolete.has(notice.incident)) continue;
      this.#failed.delete(sequence);
      this.#changes.remove(failedKey(sequence));
    }
  }
}

/**
 * Returns the key of the notification's incident. `RecordChanges` puts all changes with the same key into one
 * Raft entry, so that a notification and its incident are saved atomically.
 */
function unitOf({ receiver, incident }: Pick<QueuedNotification, 'receiver' | 'incident'>): string {
  return incidentKey({ receiver, id: incident });
}

function queuedKey(sequence: number): string {
  return `notice/${sequence}`;
}

function failedKey(sequence: number): string {
  return `failed/${sequence}`;
}

/**
 * Returns a number that keeps the key of a notification from repeating that of a lost one, or 0. Servers
 * cannot tell a restored disk from a restart at first, so the number also rises with the indexes that they
 * skip after a restart.
 */
function epochOf({ lostHistory, indexOffset }: Readonly<State>): number {
  return lostHistory.offset + indexOffset;
}
