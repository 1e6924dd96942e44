/**
 * Knows what is wrong in each second of a history, and judges the messages by the rules in README.md. It imports nothing of rollcall.
 * Between "may be told" and "must be told" lies what the documents leave open.
 */
import type { Check, History, Message, NodeStep, Route, Step } from './history.ts';
import { subjectOf } from './history.ts';

const never = Number.NEGATIVE_INFINITY;
const startPeriodS = 60;
const missingAfterS = 600;
/** Allowed in addition to the times of a route. */
const lateS = 15;
/** A break of up to `shortS` does not end a problem, and one of more than `longS` does. */
const shortS = 5;
const longS = 90;
/** A check that has never passed may keep its start period over a break of this length. */
const slowRestartS = 300 + lateS;
const isFlapping = ({ kind }: { kind: string }) => kind === 'flapping';

/** A node, a check or a whole service. `may` and `must`: nothing keeps it from being notified. */
function newSubject(key: string, kind: string, node: string, service: string) {
  const check = { node: 'serfHealth', check: key.split('/')[1] }[kind] ?? '';
  const reported = { id: '', status: 'gone', sinceS: 0, hasPassed: true, mayFromS: 0, mustFromS: 0 };
  const planned = { isInMaintenance: false, silencedUntilS: 0, acknowledged: '', acknowledgedS: never };
  const truth = { severity: '', changedS: 0, failedS: never, healthyS: 0, failingS: 0, removedS: never };
  const told = { may: false, must: false, views: new Map<string, View>() };
  return { key, kind, node, service, check, ...told, ...reported, ...planned, ...truth };
}
type Subject = ReturnType<typeof newSubject>;

/** What one receiver knows of one subject. `open` is by incident. `owedS` is a duration; the other times say when that last applied. */
function newView() {
  const open = new Map<string, { severity: string; kind: string }>();
  const times = { toldS: never, criticalS: never, mayS: never, mustS: never, freeS: 0, owedFromS: 0 };
  return { open, ...times, owedS: 0, told: 0, groupS: 0, route: null as Route | null };
}
type View = ReturnType<typeof newView>;

export class Model {
  nowS = 0;
  /** The first of each rule. */
  readonly violations = new Map<string, string>();
  readonly #subjects: Subject[] = [];
  #configuration: History['configuration'];
  /** Messages can wait during this time. */
  #blocked = { fromS: 0, untilS: 0 };

  constructor(configuration: History['configuration']) {
    this.#configuration = configuration;
  }

  apply(step: Step): void {
    if ('node' in step) this.#applyToNode(step, this.#subject('node', step.node));
    else if (step.kind === 'reload') this.#configuration = step.configuration;
    else if (step.kind === 'silence') {
      const host = this.#subject('node', step.target);
      host.silencedUntilS = Math.max(host.silencedUntilS, this.nowS + step.forS);
    } else {
      const { fromS, untilS } = this.#blocked;
      const endS = this.nowS + step.forS + (step.kind === 'refuse' ? 60 : 0) + lateS;
      this.#blocked = { fromS: untilS < this.nowS ? this.nowS : fromS, untilS: Math.max(untilS, endS) };
    }
  }

  #applyToNode(step: NodeStep, host: Subject): void {
    if (step.kind === 'maintenance') host.isInMaintenance = step.isEnabled;
    else if (step.kind === 'acknowledge') {
      const subject = this.#subject('check', step.node, step.id);
      subject.acknowledged ||= subject.severity;
      subject.acknowledgedS = this.nowS;
    } else if ('status' in step) this.#report(step.kind, step.node, step);
    else if ('checks' in step) {
      host.status = 'alive';
      for (const check of step.checks) this.#report(step.kind, step.node, check);
    } else if (step.kind !== 'reap') Object.assign(host, { status: step.kind, sinceS: this.nowS });
  }

  #report(kind: string, node: string, { id, service, status }: Check): void {
    const subject = this.#subject('check', node, id, service);
    const whole = service === '' ? null : this.#subject('service', '', service, service);
    // A host that returns is in discovery with its old results until it reports new ones.
    if (whole && kind === 'boot') whole.healthyS = this.nowS;
    if (kind === 'register' || kind === 'boot' || kind === 'start') {
      const breakS = this.nowS - subject.failedS;
      const isCrashLoop = kind === 'register' && !subject.hasPassed && breakS <= shortS;
      if (!isCrashLoop) subject.mustFromS = this.nowS + startPeriodS;
      const isNew = breakS > (subject.hasPassed ? longS : slowRestartS);
      if (kind !== 'start' && isNew) subject.mayFromS = this.nowS + startPeriodS;
      Object.assign(subject, { id, hasPassed: false });
    }
    if (kind === 'deregister' && this.nowS - subject.failedS <= longS) subject.removedS = this.nowS;
    // The healthy instance that a canary has replaced.
    if (id !== subject.id) return;
    subject.status = kind === 'deregister' ? 'gone' : status;
    if (subject.status !== 'passing') return;
    // A start in time was no failure.
    if (this.nowS < subject.mayFromS) Object.assign(subject, { failedS: never, failingS: 0 });
    Object.assign(subject, { hasPassed: true, mayFromS: 0, mustFromS: 0 });
  }

  tick(): void {
    for (const subject of this.#subjects) if (subject.kind !== 'service') this.#observe(subject);
    for (const subject of this.#subjects) {
      const causes = subject.kind === 'service' ? this.#observeService(subject) : [];
      for (const { address } of this.#configuration.receivers) {
        if (subject.severity !== '') this.#expect(subject, address, causes);
        this.#checkLastMessage(subject, address);
      }
    }
  }

  #observe(subject: Subject): void {
    const { nowS } = this;
    const host = this.#subjects.find(({ node }) => node === subject.node)!;
    const isDown =
      host.status === 'crash' || (host.status === 'shutdown' && nowS >= host.sinceS + missingAfterS);
    const isFailing =
      host.status !== 'retire' && (subject.status === 'warning' || subject.status === 'critical');
    this.#setSeverity(subject, subject === host && isDown ? 'critical' : isFailing ? subject.status : '');
    // A status lasts until the next second begins, and may be notified in that instant.
    subject.may = !host.isInMaintenance && nowS + 1 >= Math.max(host.silencedUntilS, subject.mayFromS);
    subject.must = subject.may && nowS >= subject.mustFromS && (subject === host || host.status === 'alive');
  }

  /** Returns the failures that keep its instances out of discovery. */
  #observeService(subject: Subject): Subject[] {
    const ofHost = ({ node }: Subject) =>
      this.#subjects.filter((each) => each.node === node && !each.service);
    const all = this.#subjects
      .filter(({ service, status }) => service === subject.service && status !== 'gone')
      .map((own) => [...ofHost(own), own])
      .filter(([host]) => host!.status !== 'retire');
    const isCritical = ({ severity }: Subject) => severity === 'critical';
    // A host that was shut down counts again when it is missing.
    const active = all
      .map((parts) => (parts[0]!.status === 'shutdown' ? parts.slice(0, 1).filter(isCritical) : parts))
      .filter(([host]) => host !== undefined && !host.isInMaintenance);
    const isDown = all.length > 0 && active.every((parts) => parts.some(isCritical));
    const causes = isDown ? active.flat().filter(isCritical) : [];
    this.#setSeverity(subject, isDown ? 'critical' : '');
    // With only stopped hosts and maintenance, its problem may stay open or end.
    if (causes.length === 0) subject.healthyS = this.nowS;
    // A crash loop that moves from host to host has no start period of its own each time.
    const isLoop = ({ service, removedS }: Subject) =>
      service === subject.service && removedS >= subject.changedS - slowRestartS;
    subject.may = causes.some(({ may, hasPassed }) => may || (!hasPassed && this.#subjects.some(isLoop)));
    subject.must = subject.may && causes.every(({ must, acknowledged }) => must && acknowledged === '');
    return causes;
  }

  #setSeverity(subject: Subject, severity: string): void {
    if (severity !== subject.severity) subject.changedS = this.nowS;
    subject.severity = severity;
    if (this.nowS - subject.failedS > (subject.hasPassed ? longS : slowRestartS)) subject.failingS = 0;
    if (subject.failingS === 0 || (severity === 'critical' && subject.acknowledged === 'warning'))
      subject.acknowledged = '';
    subject[severity === '' ? 'healthyS' : 'failedS'] = this.nowS;
    if (severity !== '') subject.failingS += 1;
  }

  /** At any hour, and also by escalation. */
  #routes(subject: Subject, to: string): Route[] {
    const own = this.#configuration.routes.filter((route) => route.to === to || route.escalation?.to === to);
    return own.filter((route) => selects(route, subject));
  }

  #expect(subject: Subject, to: string, causes: readonly Subject[]): void {
    const { nowS } = this;
    const view = viewOf(subject, to);
    const routes = this.#routes(subject, to);
    const active = routes.filter(({ hours }) => !hours || (nowS + 1 >= hours.fromS && nowS < hours.untilS));
    const route = active.find((each) => each.to === to);
    const { delayS = subject.kind === 'node' ? 0 : 3, escalation, repeatS } = route ?? {};
    const isDue = (route && subject.failingS >= delayS) || active.some((each) => each.to !== to);
    if (subject.may && isDue) view.mayS = nowS;
    for (const { group } of active)
      view.groupS = Math.max(view.groupS, group ? group.waitS + group.intervalS : 0);
    const isHeld = !subject.must || subject.acknowledged !== '';
    if (isHeld || (routes.length > 0 && (!route || nowS - subject.changedS < delayS))) view.freeS = nowS;
    if (isHeld) view.mustS = never;
    if (isHeld || route === undefined || subject.severity !== 'critical') return;
    const getsCause = (other: string) => causes.some((cause) => this.#routes(cause, other).length > 0);
    if (!route.match.kind && getsCause(to)) return;
    if (nowS - view.mustS > shortS || view.route !== route)
      Object.assign(view, { owedS: 0, owedFromS: nowS, route });
    view.mustS = nowS;
    view.owedS += 1;
    const waitS = lateS + view.groupS;
    const overdueS = view.owedS - delayS - waitS;
    if (overdueS < 0 || nowS < this.#blocked.untilS) return;
    const unbrokenS = nowS - subject.changedS - lateS;
    const knows = (each: View) =>
      [...each.open.values()].some(({ severity }) => severity === 'critical') ||
      (unbrokenS < each.groupS && each.criticalS >= view.owedFromS);
    if (!knows(view)) this.#fail('critical arrives', subject, to);
    else if (Math.min(unbrokenS, overdueS) > 120 && [...view.open.values()].every(isFlapping))
      this.#fail('flapping hides nothing', subject, to);
    if (repeatS && Math.min(overdueS, nowS - view.toldS - waitS) > repeatS)
      this.#fail('critical is repeated', subject, to);
    const next = escalation && viewOf(subject, escalation.to);
    if (next && overdueS > escalation.afterS + next.groupS && !knows(next) && !getsCause(escalation.to))
      this.#fail('critical escalates', subject, escalation.to);
  }

  #checkLastMessage(subject: Subject, to: string): void {
    const view = viewOf(subject, to);
    const quietS = this.nowS - Math.max(subject.changedS, view.freeS, this.#blocked.untilS);
    if (view.open.size === 0 || quietS < 60 + lateS + 5 * view.groupS) return;
    for (const { severity, kind } of view.open.values()) {
      const isWrong = kind === 'flapping' || severity !== subject.severity;
      if (isWrong && ((view.told < 2 && !view.groupS) || quietS > 360 + 5 * view.groupS))
        this.#fail('the last message is true', subject, to);
    }
  }

  receive({ to, incident, kind, severity, alerts }: Message): void {
    const { nowS } = this;
    const decidedS = (nowS <= this.#blocked.untilS ? this.#blocked.fromS : nowS) - longS;
    for (const subject of this.#subjects) {
      const view = viewOf(subject, to);
      const alert = alerts.findLast((each) => each.subject === subject.key);
      const known = view.open.get(incident);
      if (known || alert) view.toldS = nowS;
      if (known?.severity === 'critical') view.criticalS = nowS;
      if (kind === 'resolved' || kind === 'steady' || alert?.hasEnded) {
        view.open.delete(incident);
        // It may also say that the problem has a severity that this receiver does not get.
        const isOther = alert?.status === 'warning' || alert?.status === 'critical';
        if (known && !isOther && subject.healthyS < decidedS - 5 * view.groupS)
          this.#fail('no false recovery', subject, to);
      } else if (alert && kind !== 'acknowledged') {
        // The problem of a check stays open for a while after its deregistration.
        const isRestarting = subject.may && subject.removedS >= decidedS;
        if (!known && !isRestarting && view.mayS < decidedS) this.#fail('no needless message', subject, to);
        if (kind === 'flapping' && view.told === 0) this.#fail('flapping hides nothing', subject, to);
        const isTaken = subject.acknowledgedS > subject.changedS && subject.acknowledgedS < decidedS;
        if (kind === 'repeat' && alerts.length === 1 && isTaken)
          this.#fail('acknowledged is quiet', subject, to);
        const isCritical = severity === 'critical' && (kind === 'flapping' || alert.status !== 'warning');
        const lastKind = kind === 'repeat' && known ? known.kind : kind;
        view.open.set(incident, { severity: isCritical ? 'critical' : 'warning', kind: lastKind });
        view.told += Number(kind !== 'repeat');
      }
    }
  }

  #subject(kind: string, node: string, id = '', service = ''): Subject {
    const key = subjectOf(node, id);
    if (!this.#subjects.some((each) => each.key === key))
      this.#subjects.push(newSubject(key, kind, node, service));
    return this.#subjects.find((each) => each.key === key)!;
  }

  #fail(rule: string, { key, severity, changedS }: Subject, to: string): void {
    const text = `for ${to} at ${this.nowS} s; ${key} is ${severity || 'healthy'} since ${changedS} s`;
    if (!this.violations.has(rule)) this.violations.set(rule, text);
  }
}

function viewOf({ views }: Subject, to: string): View {
  return views.get(to) ?? views.set(to, newView()).get(to)!;
}

function selects({ match }: Route, subject: Subject): boolean {
  for (const field in match) {
    const pattern = match[field as keyof typeof match]!;
    const value = subject[field as keyof typeof match];
    const isEqual = pattern.endsWith('*') ? value.startsWith(pattern.slice(0, -1)) : value === pattern;
    if (pattern[0] === '!' ? value === pattern.slice(1) : !isEqual) return false;
  }
  return true;
}
