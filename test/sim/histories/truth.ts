/**
 * The first half of the model. It follows the steps of a history, and works out for each second what is
 * really failing, and whether a silence, maintenance or a start period holds the message back. It knows
 * nothing about routes or messages.
 */
import type { Check, NodeStep } from './history.ts';
import { subjectOf } from './history.ts';
import {
  longBreakS,
  never,
  type Severity,
  Subject,
  type SubjectKind,
  shortBreakS,
  toleranceS,
} from './subject.ts';

/** The defaults of `start_period` and `missing_after`. Histories do not change them. */
const startPeriodS = 60;
const missingAfterS = 600;
/**
 * For this long after its deregistration, the problem of a check stays open and stands in for the problem of
 * its service.
 */
const removedCheckS = 30;

/**
 * A check that has never passed may continue its old start period if it is registered again within this time.
 */
const slowRestartS = 300 + toleranceS;
/**
 * When this many runs in a row are deregistered without having passed, they are a crash loop, however long
 * the pauses are.
 */
const crashLoopRuns = 4;

export class Truth {
  /** Every node, check and service that the history has mentioned so far. */
  readonly subjects: Subject[] = [];
  readonly #byKey = new Map<string, Subject>();
  readonly #hosts = new Map<string, Subject>();

  /** Records something that happened on a host. */
  apply(step: NodeStep, nowS: number): void {
    const host = this.#host(step.node);
    switch (step.kind) {
      case 'maintenance':
        host.isInMaintenance = step.isEnabled;
        return;
      case 'acknowledge': {
        const subject = step.id === '' ? host : this.#subject('check', step.node, step.id, '');
        subject.acknowledgedSeverity ||= subject.severity;
        subject.acknowledgedS = nowS;
        return;
      }
      case 'register':
      case 'status':
      case 'deregister':
        this.#applyToCheck(step.kind, step.node, step, nowS);
        return;
      case 'boot':
      case 'start':
        host.hostState = 'alive';
        for (const check of step.checks) this.#applyToCheck(step.kind, step.node, check, nowS);
        return;
      case 'crash':
      case 'shutdown':
      case 'retire':
        host.hostState = step.kind;
        host.stoppedS = nowS;
        return;
      case 'reap':
        // The end of `reconnect_timeout` must not change any problem.
        return;
    }
  }

  silence(node: string, untilS: number): void {
    const host = this.#host(node);
    host.silencedUntilS = Math.max(host.silencedUntilS, untilS);
  }

  /** Brings every subject up to date. Call it once for each second, after the steps of that second. */
  observe(nowS: number): void {
    // Services come last, because their health follows from that of nodes and checks.
    for (const subject of this.subjects) if (subject.kind !== 'service') this.#observeOnHost(subject, nowS);
    for (const subject of this.subjects) if (subject.kind === 'service') this.#observeService(subject, nowS);
  }

  #applyToCheck(kind: NodeStep['kind'], node: string, { id, service, status }: Check, nowS: number): void {
    const check = this.#subject('check', node, id, service);
    if (service !== '') {
      const wholeService = this.#subject('service', '', service, service);
      // A host that returns is in service discovery with its old results until it reports new results.
      if (kind === 'boot') wholeService.lastHealthyS = nowS;
      if (kind === 'boot' && wholeService.removal !== null) wholeService.removal.isCertain = false;
      if (kind === 'deregister' && id === check.checkId) {
        countFailedStart(wholeService, check, nowS);
        this.#noteRemoval(wholeService, check, nowS);
      }
      const hasStartedInTime =
        kind === 'status' && status === 'passing' && nowS < check.startPeriodEarliestEndS;
      if (hasStartedInTime && id === check.checkId) wholeService.failedStarts = 0;
    }
    if (kind === 'register' || kind === 'boot' || kind === 'start') {
      beginStartPeriod(check, kind, nowS);
      check.checkId = id;
    }
    if (kind === 'deregister' && nowS - check.lastFailingS <= longBreakS) check.removedAfterFailureS = nowS;
    // A step with an older id stops the instance that a canary has replaced. The subject follows the canary.
    if (id !== check.checkId) return;
    check.status = kind === 'deregister' ? 'gone' : status;
    if (check.status === 'passing') endStartPeriod(check, nowS);
  }

  /** Removing a failed instance does not repair its service. Call this before the check is marked as gone. */
  #noteRemoval(service: Subject, check: Subject, nowS: number): void {
    // The critical times of a problem add up. So a warning that becomes critical again in the second of its
    // removal may count too.
    const isCriticalAgain =
      check.status === 'critical' && check.severity === 'warning' && nowS - check.lastCriticalS <= longBreakS;
    const isFailing = isCritical(service) && this.#failuresOf(check).length > 0;
    if (!isFailing && !isCriticalAgain) return;
    const hasLasted = (subject: Subject) =>
      isCritical(subject) && nowS - Math.max(subject.changedS, subject.lastHealthyS) > startPeriodS;
    const isBroken = (hasLasted(service) && hasLasted(check)) || isSlowCrashLoop(service, check);
    const isCertain = isBroken && this.#counts(check);
    service.removal = { check, atS: nowS, isCertain: isCertain || service.removal?.isCertain === true };
  }

  /** Updates a node or a check. */
  #observeOnHost(subject: Subject, nowS: number): void {
    const host = this.#host(subject.node);
    const isHost = subject === host;
    setSeverity(subject, isHost ? severityOfHost(host, nowS) : severityOfCheck(subject, host), nowS);
    // A status lasts until the next second begins, and rollcall may notify it in that instant.
    const isHeldBack = nowS + 1 < Math.max(host.silencedUntilS, subject.startPeriodEarliestEndS);
    subject.mayNotify = !host.isInMaintenance && !isHeldBack;
    // The checks of a host that is down have no current result, so they need not be notified.
    const hasResult = isHost || host.hostState === 'alive';
    subject.mustNotify = subject.mayNotify && hasResult && nowS >= subject.startPeriodLatestEndS;
  }

  #observeService(service: Subject, nowS: number): void {
    const instances = this.subjects.filter(
      (check) =>
        check.service === service.service &&
        check.status !== 'gone' &&
        this.#host(check.node).hostState !== 'retire',
    );
    const failures = instances.filter((check) => this.#counts(check)).map((check) => this.#failuresOf(check));
    if (failures.some((ofInstance) => ofInstance.length === 0)) service.removal = null;
    const { removal } = service;
    // An instance in maintenance may have replaced the removed one, which pauses the problem.
    if (removal !== null && instances.some(({ node }) => this.#host(node).isInMaintenance))
      removal.isCertain = false;
    const isDown = instances.length > 0 && failures.every((ofInstance) => ofInstance.length > 0);
    const causes = isDown ? failures.flat() : [];
    service.causes = causes;
    setSeverity(service, isDown || removal !== null ? 'critical' : '', nowS);
    // If all instances are stopped or in maintenance, rollcall may keep the problem open or end it.
    if (causes.length === 0 && !removal?.isCertain) service.lastHealthyS = nowS;
    service.mayNotify = causes.some(
      (cause) => cause.mayNotify || (!cause.hasPassed && this.#mayBeCrashLoop(service)),
    );
    service.mustNotify =
      service.mayNotify && causes.every((cause) => cause.mustNotify && cause.acknowledgedSeverity === '');
    if (removal === null) return;
    service.mayNotify = true;
    // What held back the message about the removed instance also holds back that about its service.
    const { check, atS, isCertain } = removal;
    // A failing check of its host remains a cause, which the receiver may have been told about instead.
    if (causes.length === 0) service.causes = this.#failuresOf(check);
    const isHeldBack =
      !check.mayNotify ||
      this.subjects.some((other) => other.node === check.node && other.acknowledgedS !== never);
    if (isHeldBack) service.mustNotify = false;
    else if (causes.length === 0) service.mustNotify = isCertain && nowS > atS + removedCheckS;
  }

  /**
   * Whether the instance of this check counts for its service. After a shutdown it counts again once the host
   * is missing.
   */
  #counts(check: Subject): boolean {
    const host = this.#host(check.node);
    return !host.isInMaintenance && (host.hostState !== 'shutdown' || isCritical(host));
  }

  /**
   * What keeps the instance of this check out of service discovery: its host, checks of its host, or the
   * check itself.
   */
  #failuresOf(check: Subject): Subject[] {
    const host = this.#host(check.node);
    if (host.hostState === 'shutdown') return [host];
    return this.subjects.filter(
      (other) => isCritical(other) && other.node === check.node && (other.service === '' || other === check),
    );
  }

  /**
   * Whether a failing instance of the service was removed recently, on any host. A new instance may then be
   * the next run of a crash loop that moves from host to host, and the service need not wait for the start
   * period of that instance.
   */
  #mayBeCrashLoop({ service, changedS }: Subject): boolean {
    return this.subjects.some(
      (check) => check.service === service && check.removedAfterFailureS >= changedS - slowRestartS,
    );
  }

  #host(node: string): Subject {
    if (!this.#hosts.has(node)) this.#hosts.set(node, this.#subject('node', node, '', ''));
    return this.#hosts.get(node)!;
  }

  /** Finds the subject, or creates it when the history mentions it for the first time. */
  #subject(kind: SubjectKind, node: string, id: string, service: string): Subject {
    const known = this.#byKey.get(subjectOf(node, id));
    if (known !== undefined) return known;
    const subject = new Subject(kind, node, id, service);
    this.#byKey.set(subject.key, subject);
    this.subjects.push(subject);
    return subject;
  }
}

/**
 * Sets the range in which the start period may end, when a check is registered, its host boots, or its agent
 * starts.
 */
function beginStartPeriod(check: Subject, kind: 'register' | 'boot' | 'start', nowS: number): void {
  const breakS = nowS - check.lastFailingS;
  // In a crash loop the old start period has to continue. Otherwise runs of 15 s each would never be
  // notified.
  const isCrashLoop = kind === 'register' && !check.hasPassed && breakS <= shortBreakS;
  if (!isCrashLoop) check.startPeriodLatestEndS = nowS + startPeriodS;
  // A whole start period is guaranteed only if the check cannot be continuing an earlier problem.
  const isFreshStart = kind !== 'start' && breakS > longestBreakS(check);
  if (isFreshStart) check.startPeriodEarliestEndS = nowS + startPeriodS;
  if (!isFreshStart) check.slowFailedStarts = 0;
  check.hasPassed = false;
}

/**
 * Counts a run that is deregistered without having passed. From the fourth in a row on, its start period may
 * end with its removal.
 */
function countFailedStart(service: Subject, check: Subject, nowS: number): void {
  if (check.hasPassed) return;
  service.failedStarts += 1;
  check.slowFailedStarts += 1;
  if (service.failedStarts >= crashLoopRuns)
    check.startPeriodEarliestEndS = Math.min(check.startPeriodEarliestEndS, nowS);
}

/**
 * Whether the run that is being removed is the fourth of a crash loop with long pauses, and the service has
 * had no other runs.
 */
function isSlowCrashLoop(service: Subject, check: Subject): boolean {
  return check.slowFailedStarts === crashLoopRuns && service.failedStarts === crashLoopRuns;
}

/** A passing result ends the start period. */
function endStartPeriod(check: Subject, nowS: number): void {
  // The check has started in time, so its critical results until now were no failure.
  if (nowS < check.startPeriodEarliestEndS) {
    check.lastFailingS = never;
    check.failingForS = 0;
  }
  check.hasPassed = true;
  check.slowFailedStarts = 0;
  check.startPeriodEarliestEndS = 0;
  check.startPeriodLatestEndS = 0;
}

/** The longest break after which the next failure may still belong to the same problem. */
function longestBreakS({ hasPassed }: Subject): number {
  return hasPassed ? longBreakS : slowRestartS;
}

function severityOfHost({ hostState, stoppedS }: Subject, nowS: number): Severity {
  const isMissing = hostState === 'shutdown' && nowS >= stoppedS + missingAfterS;
  return hostState === 'crash' || isMissing ? 'critical' : '';
}

function severityOfCheck({ status }: Subject, host: Subject): Severity {
  if (host.hostState === 'retire') return '';
  return status === 'warning' || status === 'critical' ? status : '';
}

/** Records the severity of the subject in this second. */
function setSeverity(subject: Subject, severity: Severity, nowS: number): void {
  if (severity !== subject.severity) subject.changedS = nowS;
  subject.severity = severity;
  if (severity === 'critical') subject.lastCriticalS = nowS;
  if (nowS - subject.lastFailingS > longestBreakS(subject)) subject.failingForS = 0;
  // An acknowledgement ends with its problem, and when an acknowledged warning becomes critical.
  const isWorse = severity === 'critical' && subject.acknowledgedSeverity === 'warning';
  if (subject.failingForS === 0 || isWorse) subject.acknowledgedSeverity = '';
  if (severity === '') {
    subject.lastHealthyS = nowS;
  } else {
    subject.lastFailingS = nowS;
    subject.failingForS += 1;
  }
}

function isCritical({ severity }: Subject): boolean {
  return severity === 'critical';
}
