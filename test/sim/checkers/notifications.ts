/**
 * What receivers of notifications must see: each problem of the event log once and in order, with its end.
 * The same notification may arrive twice only if the sender did not get the answer or was replaced.
 */

import type { HealthEvent, ProblemEvidence } from '../../../proto/schema/event.ts';
import type { Alert, Notification } from '../../../server/notify/notification.ts';
import { isSameData } from '../../../server/state/fsm/plain-data.ts';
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
  readonly #combinesReturns: boolean;
  readonly #people: readonly string[];
  /** The receivers that have got a summary, which replaces other notifications. */
  readonly #summarized = new Set<string>();

  /**
   * `onFirst` gets the first arrival of each key. `combinesReturns` says that `outage.min` is low enough for
   * the servers to report several nodes that are back already in one message. `people` are the receivers
   * whose messages say how late they are, and can become a summary.
   */
  constructor(
    violations: Violations,
    { onFirst = (_notification: Notification) => {}, combinesReturns = false, people = [] as string[] } = {},
  ) {
    this.#people = people;
    this.#combinesReturns = combinesReturns;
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
    const isForPeople = this.#people.includes(receiver);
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
        isSameData(
          ...([before.notification, notification].map((each) => (isForPeople ? factsOf(each) : each)) as [
            object,
            object,
          ]),
        ),
        () => `${where()} again with another content`,
      );
      return answered;
    }
    const name = `${receiver} ${incident}`;
    const last = this.#incidents.get(name);
    if (isForPeople && kind === 'summary') this.#summarized.add(receiver);
    const maySkip = this.#summarized.has(receiver);
    const next = (last?.number ?? 0) + 1;
    this.#check(
      number === next || (maySkip && number > next),
      () => `${where()} after ${last?.number ?? 'nothing'}`,
    );
    this.#check(last?.kind !== 'resolved' && last?.kind !== 'steady', () => `${where()} after its end`);
    // Nodes that were back before their failure was notified can be one message, which is about their
    // recovery.
    const isAboutReturns =
      this.#combinesReturns &&
      notification.alerts.every(({ status }) => status === 'alive') &&
      notification.text.includes('back before that could be notified');
    // So can, for people, any failure that was over by then.
    const wasOver =
      this.#combinesReturns &&
      kind === 'resolved' &&
      notification.text.includes('This was over before it could be notified');
    this.#check(
      last !== undefined ||
        isAboutReturns ||
        wasOver ||
        maySkip ||
        ['firing', 'outage', 'flapping', 'restored'].includes(kind),
      () => `${where()} without its start`,
    );
    this.#incidents.set(name, notification);
    this.#onFirst(notification);
    return answered;
  }

  /**
   * Returns a function to call when the deliveries until now must be in Raft. Afterwards no leader may repeat
   * them.
   */
  markerOfAnswered(): () => void {
    const answered = [...this.#arrivals.values()].filter(({ isAnswered }) => isAnswered);
    return () => {
      for (const arrival of answered) arrival.isRecorded = true;
    };
  }

  /**
   * After everything was delivered: the first difference between what a receiver of all problems knows and
   * what the event log says; '' when there is none.
   */
  difference(receiver: string, events: readonly HealthEvent[]): string {
    const newest = [...this.#incidents.values()].filter(
      (each) => each.receiver === receiver && each.kind !== 'restored',
    );
    const { started, open } = problemsOf(events);
    const alerts = newest.flatMap((each) => each.alerts);
    const missing = started.find((event) => !alerts.some((alert) => covers(alert, event)));
    if (missing !== undefined) return `${receiver} was not notified of event ${missing.Offset}`;
    const firing = newest.flatMap(({ kind, alerts }) => (kind === 'resolved' ? [] : alerts.map(nameOf)));
    const expected = open.toSorted().join(', ');
    return firing.toSorted().join(', ') === expected
      ? ''
      : `${receiver} believes that these have a problem: ${firing.toSorted().join(', ')}; not: ${expected}`;
  }

  #check(holds: boolean, text: () => string): void {
    this.#violations.check(holds, 'notifications', text);
  }
}

/** What stays the same when a message to people is sent again later. */
function factsOf({ kind, severity, total, alerts }: Notification): object {
  return { kind, severity, total, alerts: alerts.map(({ output: _, ...alert }) => alert) };
}

function nameOf({ node, check }: { readonly node: string; readonly check: string }): string {
  return `${node}/${check}`;
}

/**
 * Failures that follow each other closely are one problem, which has the offset of the first and the end of
 * the last.
 */
function covers(alert: Alert, { Node, Check, Offset, ObservedAt, Time }: HealthEvent): boolean {
  if (alert.node !== Node || alert.check !== Check || alert.offset > Offset) return false;
  const failedMs = Math.min(Date.parse(ObservedAt || Time), Date.parse(Time));
  return alert.offset === Offset || (alert.resolvedWallMs ?? Infinity) >= failedMs;
}

/**
 * Returns the events that start a failure, and the nodes and checks that have an open problem.
 *
 * The problem of a check stays open while its node is shut down. If a failing check is removed, or is not
 * registered again when its
 * node returns, the servers end its problem after a timeout. The log has that moment as `problem.resolved`.
 */
function problemsOf(events: readonly HealthEvent[]) {
  const started: HealthEvent[] = [];
  /** Names whose last status is a failure. */
  const failing = new Set<string>();
  /** Names without a current status. Their problems are open if they are in `opened`. */
  const waiting = new Set<string>();
  /** Names with a `problem.opened` and without its `problem.resolved`. */
  const opened = new Set<string>();
  const left = new Set<string>();
  for (const event of events) {
    const { Kind, Node: node, Check: check, To } = event;
    const name = nameOf({ node, check });
    const subject = Kind.startsWith('problem.') ? (event.Evidence as ProblemEvidence).Kind : '';
    if (subject === 'service' || subject === 'server' || check === 'serfHealth') continue;
    if (Kind === 'problem.opened') opened.add(name);
    if (Kind === 'problem.resolved') opened.delete(name);
    if (!/^(node|check)\./.test(Kind)) continue;
    const isFailure = ['warning', 'critical', 'stale', 'failed', 'missing'].includes(To);
    const ofNode = (names: Set<string>) => [...names].filter((each) => each.startsWith(`${node}/`));
    if (Kind === 'node.left') {
      left.add(node);
    } else if (Kind === 'node.retired' || (Kind === 'node.reaped' && event.Cause !== 'reap')) {
      for (const names of [failing, waiting]) for (const each of ofNode(names)) names.delete(each);
    } else if (Kind === 'check.removed') {
      if (failing.delete(name)) waiting.add(name);
    } else if (isFailure && check !== '' && left.has(node)) {
      // A failure during a shutdown begins no problem. But a server keeps its checks, so the problem begins
      // when the server returns.
      if (!failing.has(name)) waiting.add(name);
    } else if (isFailure) {
      if (!(waiting.delete(name) ? opened : failing).has(name)) started.push(event);
      failing.add(name);
    } else if (To === 'passing' || To === 'alive') {
      for (const names of [failing, waiting]) names.delete(name);
      if (check === '' && left.delete(node))
        for (const each of ofNode(failing)) if (failing.delete(each)) waiting.add(each);
    }
  }
  return { started, open: [...failing, ...[...waiting].filter((name) => opened.has(name))] };
}
