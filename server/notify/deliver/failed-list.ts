/** The notifications of one receiver that were given up, and the rules for sending them again or dropping them. */

import type { Incident, ToldAlert } from '../../state/fsm/notify/incidents.ts';
import {
  type FailedNotification,
  incidentsOf,
  type QueuedNotification,
  reportsFailures,
} from '../../state/fsm/notify/notifications.ts';
import { deliveryOf } from '../../state/fsm/notify/receipts.ts';
import type { RecordChanges } from '../records/records.ts';
import { isAboutAny, isCombinable, keyOf, summaryWithout } from '../word/summary.ts';

/** The limit for all receivers together. It does not count the newest report of each open incident. */
const expendableMax = 1_000;

export class FailedList {
  readonly #bySequence = new Map<number, FailedNotification>();
  readonly #changes: RecordChanges;
  readonly #openIncident: (id: string) => Incident | undefined;
  #hasGrown = false;

  constructor(
    saved: readonly FailedNotification[],
    changes: RecordChanges,
    openIncident: (id: string) => Incident | undefined,
  ) {
    for (const each of saved) this.#bySequence.set(each.notification.sequence, each);
    this.#changes = changes;
    this.#openIncident = openIncident;
  }

  /** Oldest first. */
  get all(): FailedNotification[] {
    return [...this.#bySequence.values()].sort((a, b) => a.notification.sequence - b.notification.sequence);
  }

  put(failed: FailedNotification, unit?: string): void {
    const { sequence } = failed.notification;
    this.#bySequence.set(sequence, failed);
    this.#changes.put('failed', `${sequence}`, failed, unit);
    this.#hasGrown = true;
  }

  remove({ sequence }: QueuedNotification, unit?: string): void {
    if (this.#bySequence.delete(sequence)) this.#changes.remove('failed', `${sequence}`, unit);
  }

  /** Drops the oldest of the longest lists, so that one broken receiver does not empty those of the others. */
  static trim(lists: readonly FailedList[]): void {
    if (!lists.some((list) => list.#hasGrown)) return;
    for (const list of lists) list.#hasGrown = false;
    if (lists.reduce((sum, list) => sum + list.#bySequence.size, 0) <= expendableMax) return;
    const all = lists.map((list) => ({ list, left: list.#expendable().reverse() }));
    for (let count = all.reduce((sum, { left }) => sum + left.length, 0); count > expendableMax; count--) {
      const { list, left } = all.reduce((a, b) => (b.left.length > a.left.length ? b : a));
      list.remove(left.pop()!);
    }
  }

  #expendable(): QueuedNotification[] {
    const all = this.all.map(({ notification }) => notification);
    // If an incident has no report in the list, another notification may have taken its place in a backlog.
    const ranked = [...all, ...all.filter(isReport)];
    const newest = new Map(ranked.flatMap((each) => incidentsOf(each).map(([id]) => [id, each] as const)));
    const needed = new Set(newest.entries().flatMap(([id, each]) => (this.#openIncident(id) ? [each] : [])));
    return all.filter((each) => !needed.has(each));
  }

  /**
   * Returns what is worth sending again: all about open incidents, and the rest if it was given up since
   * `fromWallMs`. Drops the reminders that are left over.
   */
  toResend(fromWallMs: number): FailedNotification[] {
    const own = this.all.filter(({ isPartlyAccepted }) => !isPartlyAccepted);
    const due = [...Map.groupBy(own, ({ notification }) => notification.incident).values()].flatMap(
      (same) => {
        const { notification: last, result } = same.at(-1)!;
        const news = same.filter(({ notification }) => notification.kind !== 'repeat');
        // One late message about a problem is reminder enough.
        if (news.length === 0)
          return this.#openIncident(last.incident)?.number === last.number ? same.slice(-1) : [];
        return this.#isAboutOpen(last) || result.atWallMs >= fromWallMs ? news : [];
      },
    );
    for (const { notification } of new Set(own).difference(new Set(due)))
      if (notification.kind === 'repeat') this.remove(notification);
    return due;
  }

  /** Returns the first notification of an incident if it has reached nobody, and this one builds on it. */
  missingStartOf({ kind, incident }: QueuedNotification): FailedNotification | undefined {
    if (!['resolved', 'steady', 'acknowledged', 'repeat'].includes(kind)) return undefined;
    return this.#bySequence
      .values()
      .find(
        (each) =>
          each.notification.incident === incident && each.notification.number === 1 && !each.isPartlyAccepted,
      );
  }

  /** Returns the reports that an acknowledgement or a partial recovery follows, and does not replace. */
  reportsBefore({ kind, incident }: QueuedNotification): FailedNotification[] {
    if (kind !== 'acknowledged' && kind !== 'partly_resolved') return [];
    return [...this.#bySequence.values()].filter(
      ({ notification, isPartlyAccepted }) =>
        !isPartlyAccepted &&
        isReport(notification) &&
        incidentsOf(notification).some(([id]) => id === incident),
    );
  }

  /**
   * Drops what a delivered notification has made obsolete: the others of its incidents, and its checks in a summary.
   * For people, so are the ended incidents of the same checks, whose recovery would read as the end of the present
   * failure. Returns false if a report of its incident stays, so that the receiver still lacks a failure.
   */
  dropObsolete(delivered: QueuedNotification, isForPeople: boolean): boolean {
    const { incident, alerts, open } = delivered;
    const owed = new Set(this.#owedAfter(delivered));
    const obsolete = new Set([incident, ...incidentsOf(delivered).map(([id]) => id)]);
    for (const { notification } of isForPeople ? this.#bySequence.values() : []) {
      const isSame = notification.total === 1 && isAboutAny(notification, alerts);
      if (isSame && ['resolved', 'steady'].includes(notification.kind)) obsolete.add(notification.incident);
    }
    for (const failed of this.#bySequence.values()) {
      const { notification } = failed;
      if (owed.has(failed)) {
        // It must not call down what has recovered meanwhile.
        if (open === undefined) continue;
        const rest =
          notification.kind === 'summary'
            ? summaryWithout(notification, alerts)
            : { ...notification, ...open };
        if (rest.alerts.length > 0) this.put({ ...failed, notification: rest });
      } else if (obsolete.has(notification.incident)) this.remove(notification);
      else if (notification.kind === 'summary' && isAboutAny(notification, alerts)) {
        const rest = summaryWithout(notification, alerts);
        if (rest.alerts.length > 0) this.put({ ...failed, notification: rest });
        // A summary can stand for more problems than it lists.
        else if (
          !notification.covers?.some(([id]) => !obsolete.has(id) && this.#unacceptedNumbers(id).length > 0)
        )
          this.remove(notification);
      }
    }
    return owed.size === 0;
  }

  /** Returns the reports that the receiver still needs, although it has accepted a later notification. */
  #owedAfter(delivered: QueuedNotification): FailedNotification[] {
    const reports = this.reportsBefore(delivered);
    if (reports.length === 0) return [];
    const { incident, number } = delivered;
    const lacking = this.#unacceptedNumbers(incident).filter((each) => each <= number);
    const rejected = reports.map(({ notification }) => new Map(incidentsOf(notification)).get(incident)!);
    // In a backlog, an acknowledgement can take the place of a newer report, and then counts as that report.
    return lacking.length > 0 && Math.max(...lacking) <= Math.max(...rejected) ? reports : [];
  }

  /** Returns the numbers of the notifications that report the alerts which the receiver has not accepted. */
  #unacceptedNumbers(id: string): number[] {
    const incident = this.#openIncident(id);
    const isAccepted = (told: ToldAlert) => deliveryOf(incident!, told, undefined) === 'accepted';
    return [...new Set(incident?.alerts.flatMap((told) => (isAccepted(told) ? [] : told.number!)))];
  }

  #isAboutOpen(notification: QueuedNotification): boolean {
    return incidentsOf(notification).some(([id]) => this.#openIncident(id) !== undefined);
  }
}

/**
 * Returns those of the `failed` notifications that share a check or an incident with `backlog`. If one of these
 * is also about other checks, the rest about those checks comes along, so that none of them lacks its end.
 */
export function continuedBy(
  backlog: readonly QueuedNotification[],
  failed: readonly FailedNotification[],
): FailedNotification[] {
  const subjectsOf = (each: QueuedNotification): string[] => [
    each.incident,
    ...incidentsOf(each).map(([id]) => id),
    ...each.alerts.map(keyOf),
  ];
  const bySubject = new Map<string, FailedNotification[]>();
  for (const each of failed.filter(({ notification }) => isCombinable(notification)))
    for (const subject of subjectsOf(each.notification)) bySubject.getOrInsert(subject, []).push(each);
  if (bySubject.size === 0) return [];
  const found = new Set<FailedNotification>();
  // The loop also visits the subjects that it adds.
  const subjects = new Set(backlog.flatMap(subjectsOf));
  for (const subject of subjects)
    for (const each of bySubject.get(subject) ?? []) {
      if (!found.has(each)) for (const other of subjectsOf(each.notification)) subjects.add(other);
      found.add(each);
    }
  return [...found];
}

/** Whether the notification may be the first one about a failure. */
function isReport(notification: QueuedNotification): boolean {
  return reportsFailures(notification) && notification.kind !== 'repeat';
}
