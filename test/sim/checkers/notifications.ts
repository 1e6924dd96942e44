/**
 * What receivers of notifications must see: each problem of the event log once and in order, with its end. The same notification may
 * arrive twice only if the sender did not get the answer or was replaced.
 */

import type { HealthEvent } from '../../../proto/schema/event.ts';
import { isSameData } from '../../../server/fsm/plain-data.ts';
import type { Alert, Notification } from '../../../server/notify/notification.ts';
import type { Violations } from './violations.ts';

interface Arrival {
  readonly notification: Notification;
  readonly sender: object;
  /** Whether the sender got the answer. */
  isAnswered: boolean;
  /** Whether the sender has had time to record the delivery in Raft. */
  isRecorded: boolean;
}

export class NotificationsChecker {
  readonly #violations: Violations;
  readonly #arrivals = new Map<string, Arrival>();
  /** Newest notification of each incident. */
  readonly #incidents = new Map<string, Notification>();
  readonly #onFirst: (notification: Notification) => void;

  /** `onFirst` gets the first arrival of each key. */
  constructor(violations: Violations, onFirst: (notification: Notification) => void = () => {}) {
    this.#onFirst = onFirst;
    this.#violations = violations;
  }

  get count(): number {
    return this.#arrivals.size;
  }

  /** Returns a function to call when the sender gets the answer. */
  receive(notification: Notification, sender: object): () => void {
    const { key, receiver, incident, number, kind } = notification;
    const where = () => `${receiver} gets ${kind} ${number} of ${incident}`;
    const before = this.#arrivals.get(key);
    const arrival = { notification, sender, isAnswered: false, isRecorded: false };
    this.#arrivals.set(key, arrival);
    const answered = () => {
      arrival.isAnswered = true;
    };
    if (before !== undefined) {
      this.#check(!before.isRecorded, () => `${where()} again after its delivery was recorded`);
      this.#check(
        !before.isAnswered || before.sender !== sender,
        () => `${where()} again from the same leader`,
      );
      this.#check(
        isSameData(before.notification, notification),
        () => `${where()} again with another content`,
      );
      return answered;
    }
    const name = `${receiver} ${incident}`;
    const last = this.#incidents.get(name);
    this.#check(number === (last?.number ?? 0) + 1, () => `${where()} after ${last?.number ?? 'nothing'}`);
    this.#check(last?.kind !== 'resolved' && last?.kind !== 'steady', () => `${where()} after its end`);
    // Nodes that were back before their failure was notified can be one message, which is about their recovery.
    const isAboutReturns =
      notification.text.includes('back before that could be notified') &&
      notification.alerts.every(({ status }) => status === 'alive');
    this.#check(
      last !== undefined || isAboutReturns || ['firing', 'outage', 'flapping'].includes(kind),
      () => `${where()} without its start`,
    );
    this.#incidents.set(name, notification);
    this.#onFirst(notification);
    return answered;
  }

  /** Returns a function to call when the deliveries until now must be in Raft. Afterwards no leader may repeat them. */
  markerOfAnswered(): () => void {
    const answered = [...this.#arrivals.values()].filter(({ isAnswered }) => isAnswered);
    return () => {
      for (const arrival of answered) arrival.isRecorded = true;
    };
  }

  /**
   * After everything was delivered: the first difference between what a receiver of all problems knows and what the event log says; ''
   * when there is none.
   */
  difference(receiver: string, events: readonly HealthEvent[]): string {
    const newest = [...this.#incidents.values()].filter((each) => each.receiver === receiver);
    const { started, open, optional } = problemsOf(events);
    const alerts = newest.flatMap((each) => each.alerts);
    const missing = started.find((event) => !alerts.some((alert) => covers(alert, event)));
    if (missing !== undefined) return `${receiver} was not notified of event ${missing.Offset}`;
    const firing = newest
      .flatMap(({ kind, alerts }) => (kind === 'resolved' ? [] : alerts.map(nameOf)))
      .filter((name) => !optional.has(name));
    const expected = [...open].toSorted().join(', ');
    return firing.toSorted().join(', ') === expected
      ? ''
      : `${receiver} believes that these have a problem: ${firing.toSorted().join(', ')}; not: ${expected}`;
  }

  #check(holds: boolean, text: () => string): void {
    this.#violations.check(holds, 'notifications', text);
  }
}

function nameOf({ node, check }: { readonly node: string; readonly check: string }): string {
  return `${node}/${check}`;
}

/** Failures that follow each other closely are one problem, which has the offset of the first and the end of the last. */
function covers(alert: Alert, { Node, Check, Offset, ObservedAt, Time }: HealthEvent): boolean {
  if (alert.node !== Node || alert.check !== Check || alert.offset > Offset) return false;
  const failedMs = Math.min(Date.parse(ObservedAt || Time), Date.parse(Time));
  return alert.offset === Offset || (alert.resolvedWallMs ?? Infinity) >= failedMs;
}

/**
 * The events that start a failure, and the nodes and checks that still fail. `optional`: those whose agent has left, or that were
 * removed, since their last failure. Whether they are open depends on the time since then.
 */
function problemsOf(events: readonly HealthEvent[]) {
  const started: HealthEvent[] = [];
  const open = new Set<string>();
  const optional = new Set<string>();
  const left = new Set<string>();
  for (const event of events) {
    const { Kind, Node: node, Check: check, To } = event;
    if (!/^(node|check)\./.test(Kind) || check === 'serfHealth') continue;
    const name = nameOf({ node, check });
    const isFailure = ['warning', 'critical', 'stale', 'failed', 'missing'].includes(To);
    if (Kind === 'node.left' || Kind === 'node.reaped') {
      left.add(node);
      for (const each of open) if (each.startsWith(`${node}/`) && open.delete(each)) optional.add(each);
    } else if (Kind === 'check.removed') {
      if (open.delete(name)) optional.add(name);
    } else if (isFailure && check !== '' && left.has(node)) {
      optional.add(name);
    } else if (isFailure) {
      if (!optional.delete(name) && !open.has(name)) started.push(event);
      open.add(name);
    } else if (To === 'passing' || To === 'alive') {
      for (const names of [open, optional]) names.delete(name);
      if (check === '') left.delete(node);
    }
  }
  return { started, open, optional };
}
