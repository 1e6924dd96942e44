/** The notifications of one receiver that were given up, and the rules for sending them again or dropping them. */

import type { Incident } from '../../state/fsm/notify/incidents.ts';
import {
  type FailedNotification,
  incidentsOf,
  type QueuedNotification,
  reportsFailures,
} from '../../state/fsm/notify/notifications.ts';
import type { RecordChanges } from '../records/records.ts';
import { isAboutAny, summaryWithout } from '../word/summary.ts';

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
    const reports = all.filter((each) => reportsFailures(each) && each.kind !== 'repeat');
    const newest = new Map(reports.flatMap((each) => incidentsOf(each).map(([id]) => [id, each] as const)));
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

  /**
   * Returns the first notification of an incident if it has reached nobody, and this one would make no sense
   * without it.
   */
  missingStartOf({ kind, incident }: QueuedNotification): FailedNotification | undefined {
    if (kind !== 'resolved' && kind !== 'steady' && kind !== 'acknowledged') return undefined;
    return this.#bySequence
      .values()
      .find(
        (each) =>
          each.notification.incident === incident && each.notification.number === 1 && !each.isPartlyAccepted,
      );
  }

  /**
   * Drops what a delivered notification has made obsolete: the others of its incident, and its checks in a summary.
   * For people, so are the ended incidents of the same checks, whose recovery would read as the end of the present
   * failure.
   */
  dropObsolete({ incident, alerts }: QueuedNotification, isForPeople: boolean): void {
    const obsolete = new Set([incident]);
    for (const { notification } of isForPeople ? this.#bySequence.values() : []) {
      const isSame = notification.total === 1 && isAboutAny(notification, alerts);
      if (isSame && ['resolved', 'steady'].includes(notification.kind)) obsolete.add(notification.incident);
    }
    for (const failed of this.#bySequence.values()) {
      const { notification } = failed;
      if (notification.kind === 'summary' && isAboutAny(notification, alerts)) {
        const rest = summaryWithout(notification, alerts);
        if (rest.alerts.length > 0) this.put({ ...failed, notification: rest });
        else obsolete.add(notification.incident);
      }
      if (obsolete.has(notification.incident)) this.remove(notification);
    }
  }

  #isAboutOpen(notification: QueuedNotification): boolean {
    return incidentsOf(notification).some(([id]) => this.#openIncident(id) !== undefined);
  }
}
