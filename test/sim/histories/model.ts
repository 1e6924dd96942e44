/**
 * Judges the messages that rollcall sent during a history, by the rules in README.md. The model imports
 * nothing of rollcall, so that it cannot share a bug with it. `truth.ts` works out what is failing in each
 * second; this file compares that with what each receiver was told.
 *
 * The documents leave some timing open. So the model distinguishes what a receiver may be told from what it
 * must be told, and accepts everything in between. Points in time are seconds since the start of the history.
 */
import type { Configuration, Message, Route, Step } from './history.ts';
import { type OwedFailure, ReceiverView } from './receiver-view.ts';
import { longBreakS, type Subject, shortBreakS, toleranceS } from './subject.ts';
import { Truth } from './truth.ts';

/** The `delay` of a route that sets none. Failed nodes are notified without a delay. */
const defaultDelayS = 3;
/** After a receiver accepts messages again, rollcall may take this long to retry. */
const retryS = 60;
/** After a change, rollcall may take this long to correct its last message. */
const correctionS = 60 + toleranceS;
/**
 * The same if rollcall may consider the subject to be flapping, because it then waits until the subject is
 * steady.
 */
const flappingCorrectionS = 360;
/** A subject that has been critical for this long must be reported as failing, and no longer as flapping. */
const flappingMaxS = 120;
/** A group may delay a recovery this many times as long as a failure. */
const groupRecoveryFactor = 5;

type Alert = Message['alerts'][number];

/**
 * For each second, set `nowS`, then call `apply` for its steps, `tick` once, and `receive` for its messages.
 */
export class Model {
  nowS = 0;
  /** A description of the first violation of each rule, by the name of the rule. */
  readonly violations = new Map<string, string>();
  readonly #truth = new Truth();
  /** By subject, then by the address of the receiver. */
  readonly #views = new Map<Subject, Map<string, ReceiverView>>();
  #configuration: Configuration;
  /**
   * The latest period in which messages could not be delivered, because there was no leader or the receivers
   * refused them.
   */
  #blocked = { fromS: 0, untilS: 0 };

  constructor(configuration: Configuration) {
    this.#configuration = configuration;
  }

  apply(step: Step): void {
    if ('node' in step) this.#truth.apply(step, this.nowS);
    else if (step.kind === 'reload') this.#configuration = step.configuration;
    else if (step.kind === 'silence') this.#truth.silence(step.target, this.nowS + step.forS);
    else this.#blockDelivery(step.kind === 'refuse' ? step.forS + retryS : step.forS);
  }

  /** Checks that no receiver lacks a message in this second. */
  tick(): void {
    this.#truth.observe(this.nowS);
    for (const subject of this.#truth.subjects) {
      for (const { address } of this.#configuration.receivers) {
        if (subject.severity !== '') this.#followFailure(subject, address);
        this.#checkLastMessage(subject, address);
      }
    }
  }

  /** Checks that a message is true and needed, and records what its receiver now believes. */
  receive(message: Message): void {
    for (const subject of this.#truth.subjects) {
      const view = this.#view(subject, message.to);
      const alert = message.alerts.findLast((each) => each.subject === subject.key);
      const previous = view.openIncidents.get(message.incident);
      if (previous !== undefined || alert !== undefined) view.lastMessageS = this.nowS;
      if (previous?.severity === 'critical') view.lastKnownCriticalS = this.nowS;
      const isEnd = message.kind === 'resolved' || message.kind === 'steady' || alert?.hasEnded;
      if (isEnd) this.#receiveEnd(subject, message, alert);
      else if (alert !== undefined && message.kind !== 'acknowledged')
        this.#receiveFailure(subject, message, alert);
    }
  }

  #blockDelivery(forS: number): void {
    const { fromS, untilS } = this.#blocked;
    const isBlockedAlready = this.nowS <= untilS;
    this.#blocked = {
      fromS: isBlockedAlready ? fromS : this.nowS,
      untilS: Math.max(untilS, this.nowS + forS + toleranceS),
    };
  }

  /**
   * For a subject that is failing in this second: records whether the receiver may be told, and checks what
   * it must be told.
   */
  #followFailure(subject: Subject, to: string): void {
    const { nowS } = this;
    const view = this.#view(subject, to);
    const routes = this.#routes(subject, to);
    const activeRoutes = routes.filter((route) => isWithinHours(route, nowS));
    const directRoute = activeRoutes.find((route) => route.to === to);
    const delayS = delayOf(directRoute, subject);
    noteGroupDelay(view, activeRoutes);

    const hasOutlastedDelay = directRoute !== undefined && subject.failingForS >= delayS;
    const mayEscalate = activeRoutes.some((route) => route.to !== to);
    if (subject.mayNotify && (hasOutlastedDelay || mayEscalate)) view.lastAllowedS = nowS;

    if (!subject.mustNotify || subject.acknowledgedSeverity !== '') {
      view.lastExcusedS = nowS;
      view.owed = null;
      return;
    }
    const isWaiting = directRoute === undefined || nowS - subject.changedS < delayS;
    if (routes.length > 0 && isWaiting) view.lastExcusedS = nowS;

    if (directRoute === undefined || subject.severity !== 'critical') return;
    // A receiver that is told why a service is down needs no second message, unless its route asks for
    // services.
    if (directRoute.match.kind === undefined && this.#getsCause(subject, to)) return;
    if (view.owed === null || view.owed.route !== directRoute || nowS - view.owed.lastS > shortBreakS)
      view.owed = { route: directRoute, firstS: nowS, lastS: nowS, durationS: 0 };
    view.owed.lastS = nowS;
    view.owed.durationS += 1;
    this.#checkOwedMessages(subject, to, view.owed);
  }

  /**
   * Checks that the first message, the reminders and the escalation of a critical failure have arrived in
   * time.
   */
  #checkOwedMessages(subject: Subject, to: string, { route, durationS }: OwedFailure): void {
    const { nowS } = this;
    const view = this.#view(subject, to);
    const allowedLatenessS = toleranceS + view.groupDelayS;
    const overdueS = durationS - delayOf(route, subject) - allowedLatenessS;
    if (overdueS < 0 || nowS < this.#blocked.untilS) return;

    const unbrokenS = nowS - subject.changedS - toleranceS;
    // After a short break, a group may have reported the recovery and still be waiting to report the next
    // failure.
    const isInformed = (other: ReceiverView) =>
      other.believesCritical() ||
      (unbrokenS < other.groupDelayS && other.lastKnownCriticalS >= view.owed!.firstS);

    if (!isInformed(view)) {
      this.#violate('critical arrives', subject, to);
    } else if (Math.min(unbrokenS, overdueS) > flappingMaxS) {
      const knowsOnlyFlapping = [...view.openIncidents.values()].every(({ kind }) => kind === 'flapping');
      if (knowsOnlyFlapping) this.#violate('flapping hides nothing', subject, to);
    }

    const { repeatS, escalation } = route;
    const silentForS = Math.min(overdueS, nowS - view.lastMessageS - allowedLatenessS);
    if (repeatS !== undefined && silentForS > repeatS) this.#violate('critical is repeated', subject, to);

    if (escalation === undefined) return;
    const nextView = this.#view(subject, escalation.to);
    const isEscalationDue = overdueS > escalation.afterS + nextView.groupDelayS;
    if (isEscalationDue && !isInformed(nextView) && !this.#getsCause(subject, escalation.to))
      this.#violate('critical escalates', subject, escalation.to);
  }

  /**
   * Once a subject has not changed for a while, every incident that is still open must show its true
   * severity.
   */
  #checkLastMessage(subject: Subject, to: string): void {
    const view = this.#view(subject, to);
    if (view.openIncidents.size === 0) return;
    const quietS = this.nowS - Math.max(subject.changedS, view.lastExcusedS, this.#blocked.untilS);
    const mayBeFlapping = view.failureMessages >= 2 || view.groupDelayS > 0;
    const isCorrectionDue = mayBeFlapping
      ? quietS > flappingCorrectionS + groupRecoveryFactor * view.groupDelayS
      : quietS >= correctionS;
    if (!isCorrectionDue) return;
    for (const { severity, kind } of view.openIncidents.values()) {
      if (kind === 'flapping' || severity !== subject.severity)
        this.#violate('the last message is true', subject, to);
    }
  }

  /** Handles a message that closes its incident, or that ends the part of this subject in the incident. */
  #receiveEnd(subject: Subject, { to, incident }: Message, alert: Alert | undefined): void {
    const view = this.#view(subject, to);
    const wasOpen = view.openIncidents.delete(incident);
    // An incident also ends when its problem changes to a severity that this receiver does not get. That
    // message claims no recovery.
    const claimsRecovery = alert?.status !== 'warning' && alert?.status !== 'critical';
    const wasHealthy = subject.lastHealthyS >= this.#oldestNewsS() - groupRecoveryFactor * view.groupDelayS;
    if (wasOpen && claimsRecovery && !wasHealthy) this.#violate('no false recovery', subject, to);
  }

  /** Handles a message which says that the subject is failing or flapping. */
  #receiveFailure(subject: Subject, { to, incident, kind, severity, alerts }: Message, alert: Alert): void {
    const view = this.#view(subject, to);
    const previous = view.openIncidents.get(incident);
    const oldestNewsS = this.#oldestNewsS();

    // The problem of a check stays open for a while after its deregistration, and may be notified during that
    // time.
    const mayBeRestarting = subject.mayNotify && subject.removedAfterFailureS >= oldestNewsS;
    const isAllowed = view.lastAllowedS >= oldestNewsS || mayBeRestarting;
    // A reload may have added the route after the deregistration, when `#followFailure` no longer looked at
    // the check.
    if (subject.severity === '' && alerts.length > 1)
      noteGroupDelay(
        view,
        this.#configuration.routes.filter((route) => route.to === to),
      );
    if (previous === undefined && !isAllowed) this.#violate('no needless message', subject, to);

    if (kind === 'flapping' && view.failureMessages === 0)
      this.#violate('flapping hides nothing', subject, to);

    // A reminder for a group may be meant for another subject in the group.
    const isOwnReminder = kind === 'repeat' && alerts.length === 1;
    const isAcknowledged = subject.acknowledgedS > subject.changedS && subject.acknowledgedS < oldestNewsS;
    if (isOwnReminder && isAcknowledged) this.#violate('acknowledged is quiet', subject, to);

    // The severity of a message is the worst in its group, so the status of the alert counts too.
    const isCritical = severity === 'critical' && (kind === 'flapping' || alert.status !== 'warning');
    view.openIncidents.set(incident, {
      severity: isCritical ? 'critical' : 'warning',
      kind: kind === 'repeat' && previous !== undefined ? previous.kind : kind,
    });
    if (kind !== 'repeat') view.failureMessages += 1;
  }

  /**
   * The earliest second that a message which arrives now may be about. The message may have waited while
   * delivery was blocked.
   */
  #oldestNewsS(): number {
    const { fromS, untilS } = this.#blocked;
    return (this.nowS <= untilS ? fromS : this.nowS) - longBreakS;
  }

  /**
   * The routes that can send the subject to the receiver, directly or by escalation, whatever their `hours`
   * are.
   */
  #routes(subject: Subject, to: string): Route[] {
    return this.#configuration.routes.filter(
      (route) => (route.to === to || route.escalation?.to === to) && subject.isSelectedBy(route),
    );
  }

  /** Whether a route sends the receiver one of the failures that have taken this service down. */
  #getsCause({ causes }: Subject, to: string): boolean {
    return causes.some((cause) => this.#routes(cause, to).length > 0);
  }

  #view(subject: Subject, to: string): ReceiverView {
    const views = this.#views.get(subject) ?? this.#views.set(subject, new Map()).get(subject)!;
    return views.get(to) ?? views.set(to, new ReceiverView()).get(to)!;
  }

  #violate(rule: string, { key, severity, changedS }: Subject, to: string): void {
    if (this.violations.has(rule)) return;
    const text = `for ${to} at ${this.nowS} s; ${key} is ${severity || 'healthy'} since ${changedS} s`;
    this.violations.set(rule, text);
  }
}

/** Records how long the groups of these routes may hold back a message. */
function noteGroupDelay(view: ReceiverView, routes: readonly Route[]): void {
  for (const { group } of routes) {
    if (group !== undefined) view.groupDelayS = Math.max(view.groupDelayS, group.waitS + group.intervalS);
  }
}

function delayOf(route: Route | undefined, { kind }: Subject): number {
  return route?.delayS ?? (kind === 'node' ? 0 : defaultDelayS);
}

/** The second before `hours` begin counts too, because a status lasts until the next second begins. */
function isWithinHours({ hours }: Route, nowS: number): boolean {
  return hours === undefined || (nowS + 1 >= hours.fromS && nowS < hours.untilS);
}
