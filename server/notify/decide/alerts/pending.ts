/**
 * Finds the problems that a receiver must be notified of now: problems that have lasted for the route's delay
 * and that the receiver has not been told about yet. The code calls such a problem "due".
 */

import type { Severity } from '../../../../proto/schema/notify/settings.ts';
import { lastedMs } from '../../../../proto/schema/problem-json.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import { waitOf } from '../../../state/fsm/causes/graph.ts';
import { beforeParentMs } from '../../../state/fsm/causes/parent-kind.ts';
import type { Incident, ToldAlert } from '../../../state/fsm/tables/notify.ts';
import { earliest, never } from '../../now.ts';
import type { PendingRecord, ProblemRecord } from '../../records/problem-records.ts';
import { isBeforeLoss } from '../lost-history.ts';
import type { IndexedAlert, IndexedIncident } from '../reconcile/incident-index.ts';
import type { Pass } from '../reconcile/pass.ts';
import type { ReceiverInput } from '../reconcile/types.ts';
import { activeRecipients, defaultDelayMs, groupOf, type Recipient, waitMsOf } from '../routing/routing.ts';
import { furtherFindingClusterMs, hasFurtherFinding, notePeriod, untoldOf, warningOf } from './warnings.ts';

/** An open incident of the receiver, and the current state of the failure in that incident. */
export interface KnownAlert extends Pick<IndexedAlert, 'incident' | 'told'> {
  readonly indexed: IndexedIncident;
}

/** A failure that the receiver must now be told about. */
export interface PendingAlert {
  readonly problem: Problem;
  /**
   * Severity to report in the notification. It is worse than `problem.severity` if the problem improved
   * before the notification was created.
   */
  readonly severity: Severity;
  readonly recipient: Recipient;
  /** Cluster time at which the notification became due. */
  readonly atClusterMs: number;
  /**
   * Set if the receiver was told about this problem before, but must be notified again because the warning
   * has become critical or has a further finding, or its acknowledgement has ended. Holds the existing incident and the problem's entry
   * in that incident.
   */
  readonly known?: KnownAlert | undefined;
  /**
   * The lane of the incident in which the failure will be notified, unless it is combined with many others.
   */
  readonly lane: string;
}

/**
 * The time at which the notification of a problem became due, or will within 3 s, even if the problem is
 * already notified. `mass-failure.ts` counts these times. A node that is alive again has none.
 */
export type DueTime = Pick<PendingAlert, 'problem' | 'severity' | 'atClusterMs'>;

/** What one receiver must be told about one node, check or service. */
export interface FoundAlerts {
  readonly pending: PendingAlert | undefined;
  readonly times: readonly DueTime[];
}

/**
 * Computes the problem's current notification state, such as whether it is suppressed or acknowledged.
 * Returns null if the problem has ended and an earlier pass has finished handling it.
 */
export function recordOf(pass: Pass, problem: Problem): ProblemRecord | null {
  const before = pass.before.progress.get(problem.id);
  const isOpen = problem.ended === null;
  if (!isOpen && before === undefined && !isUnseen(pass, problem)) return null;
  const suppression = pass.suppression(problem);
  const earlier = before?.suppressedBy ?? (problem.isMarked && isUnseen(pass, problem) ? 'silence' : null);
  const isGone =
    !isOpen || problem.paused === 'deregistered' || (problem.kind !== 'check' && problem.paused !== '');
  // If a problem was suppressed (by a silence, for example) until it ended or its check was deregistered,
  // keep it suppressed, so that it is not notified afterwards. A start period need not be remembered in this
  // way, because `problem.isStarting` stays true after the problem has ended.
  const suppressedBy = suppression?.kind ?? (isGone && earlier !== 'start_period' ? earlier : null);
  const isAcknowledged = pass.acknowledgedBy(problem) !== null;
  const isFree = suppression === null ? suppressedBy === null : suppression.isRechecking === true;
  // The wait after a suppression begins when its reason ends, and not when the check has its new result.
  const isReleased =
    earlier !== null ? before?.releasedClusterMs == null : before?.isAcknowledged && !isAcknowledged;
  const afterRootClusterMs = () => pass.now.clusterMs + waitOf(pass.input.state, problem).recoveryMs;
  const releasedClusterMs = earlier === 'parent' ? afterRootClusterMs() : pass.now.clusterMs;
  // An outage has not waited for what held the warning before it back.
  const same = before?.severity === 'warning' && problem.severity === 'critical' ? undefined : before;
  // The wait gets shorter if a workload turns out to have a fault of its own.
  const releasedBefore =
    same?.releasedClusterMs == null ? null : Math.min(same.releasedClusterMs, afterRootClusterMs());
  const warning = suppressedBy === null ? warningOf(pass, problem, isAcknowledged) : undefined;
  const receivers = pass.named(problem);
  return {
    severity: isOpen ? problem.severity : null,
    suppressedBy,
    isAcknowledged,
    releasedClusterMs: isFree ? (isReleased ? releasedClusterMs : releasedBefore) : null,
    parent: suppressedBy === 'unconfirmed' ? '' : (suppression?.parent?.name ?? same?.parent ?? ''),
    due: [],
    announced: before?.announced ?? null,
    ended: isOpen ? null : withRoutedMeta(pass, problem),
    ...(warning && { warning }),
    ...(receivers.length > 0 && { receivers }),
  };
}

/**
 * Leaves out the metadata that no route reads, because Raft would otherwise get all metadata of a node once
 * for each of its checks.
 */
function withRoutedMeta({ input }: Pass, problem: Problem): Problem {
  const all = Object.entries(problem.meta);
  const read = all.filter(([name]) =>
    input.config.routes.some(({ match }) => match.meta?.[name] !== undefined),
  );
  return read.length === all.length ? problem : { ...problem, meta: Object.fromEntries(read) };
}

/** Whether the problem began to fail, or became critical, after the previous pass. */
function isUnseen({ seenOffset }: Pass, { severityOffset }: Problem): boolean {
  return severityOffset > seenOffset;
}

/**
 * Returns the receivers that a route selects for these problems of one key, or that know of the key already,
 * by name.
 */
export function receiversOf(
  pass: Pass,
  problems: readonly Problem[],
  alerts: ReadonlyArray<readonly [IndexedAlert, ToldAlert]>,
): string[] {
  if (problems.length === 0) return [];
  const names = new Set(alerts.map(([{ incident }]) => incident.receiver));
  for (const problem of problems)
    for (const severity of severitiesOf(problem))
      for (const { receiver } of pass.recipients(problem, severity)) names.add(receiver);
  return [...names].sort();
}

/** Returns the severities with which the problem may be notified, the worst first. */
function severitiesOf({ severity, criticalSinceWallMs }: Problem): Severity[] {
  return severity === 'warning' && criticalSinceWallMs !== null ? ['critical', 'warning'] : [severity];
}

/**
 * Finds the failure of one node, check or service that the receiver must be told about now. `problems` are
 * its problems that have a `ProblemRecord`, oldest first, and `all` are the receiver's open incidents that contain
 * it.
 */
export function findPending(
  pass: Pass,
  receiver: ReceiverInput,
  problems: readonly Problem[],
  all: readonly KnownAlert[],
): FoundAlerts {
  let pending: PendingAlert | undefined;
  const times: DueTime[] = [];
  const known = all.find(({ told }) => told.severity === 'critical') ?? all[0];
  for (const problem of problems) {
    notePeriod(pass, problem, receiver.name);
    const due = dueOf(pass, problem, receiver.name, known);
    if (due === null) continue;
    const { severity, atClusterMs } = due;
    if (problem.ended?.status !== 'alive' && pass.hasReached(atClusterMs - defaultDelayMs))
      times.push({ problem, severity, atClusterMs });
    if (!pass.hasReached(atClusterMs)) continue;
    // If a check fails repeatedly while the notification about its first failure is still waiting, drop the
    // later failures that have already ended. Otherwise they would pile up without limit.
    if (pending?.severity === severity && problem.ended !== null && pending.atClusterMs < atClusterMs)
      continue;
    const record = pass.record(problem.id)!;
    pass.changedRecords.set(problem.id, { ...record, due: [...record.due, due] });
    if (due.isNotified || pending !== undefined || isEnding(problem, known)) continue;
    const recipient = pass.recipient(problem, receiver.name, severity)!;
    const group = receiver.ungrouped ? null : recipient.route.group;
    const lane = group === null ? problem.key : groupOf(group, recipient.instance ?? problem, severity);
    // An outage is grouped by its own route, whichever problems shared the message about the warning before it.
    const stays = known !== undefined && (known.incident.kind === 'single' || !isWorse({ severity, known }));
    pending = { problem, severity, atClusterMs, known, recipient, lane: stays ? known.incident.lane : lane };
  }
  return { pending, times };
}

/** Whether the receiver knows the problem as a warning, and it is critical now. */
export function isWorse({ severity, known }: Pick<PendingAlert, 'severity' | 'known'>): boolean {
  return severity === 'critical' && known?.told.severity === 'warning';
}

/** Whether the receiver has not been told of this failure. An outage is new even if a warning was told. */
export function isNew(pending: Pick<PendingAlert, 'severity' | 'known'>): boolean {
  return pending.known === undefined || isWorse(pending);
}

/**
 * Whether `problem` needs a new incident although the receiver still has an open incident (`known`) about the
 * same check or node. That is the case if the open incident is about an earlier failure that has recovered,
 * and is about to be resolved.
 */
function isEnding(problem: Problem, known: KnownAlert | undefined): boolean {
  if (known === undefined || known.told.current !== null) return false;
  return !continuesWithNextProblem(known.incident, known.told) && known.told.problem !== problem.id;
}

/**
 * Whether a check or node that fails again before its recovery was told continues as the same member. That is
 * so in a group, while it is flapping, and while the end of its warning waits.
 */
export function continuesWithNextProblem({ kind }: Pick<Incident, 'kind'>, told: ToldAlert): boolean {
  return kind !== 'single' || told.flapping !== 'no' || (told.warning?.endsAfterMs ?? 0) > 0;
}

/**
 * Determines when, and with which severity, this receiver should be notified of the problem. A problem that
 * was critical long enough to be notified is reported as critical, even if it is only a warning by now.
 * Otherwise the result has the current severity, and its time may be in the future. Returns null if waiting
 * alone will not lead to a notification, for example during a silence.
 */
function dueOf(
  pass: Pass,
  problem: Problem,
  receiver: string,
  known: KnownAlert | undefined,
): PendingRecord | null {
  const { clusterMs } = pass.now;
  const { severityOffset } = problem;
  const record = pass.before.progress.get(problem.id);
  const before = record?.due.find((due) => due.receiver === receiver);
  for (const severity of severitiesOf(problem)) {
    const isCurrent = problem.ended === null && severity === problem.severity;
    const same = before?.severity === severity ? before : undefined;
    const isWaiting = same?.isNotified === false;
    const wasNotified = same?.isNotified === true && same.severityOffset === severityOffset;
    // A failure can end between two passes, for example while there is no leader. It must still be
    // notified if it lasted long enough.
    const isMissed = !wasNotified && (record?.severity === severity || isUnseenAs(pass, problem, severity));
    if (!isCurrent && !isWaiting && !isMissed) continue;
    if (knows(pass, problem, severity, known))
      return { receiver, severity, severityOffset, atClusterMs: same?.atClusterMs ?? -1, isNotified: true };
    // What held an outage back until it improved to a warning keeps it untold, as after a recovery.
    const wasHeld = record?.suppressedBy || (record?.severity === severity && record.isAcknowledged);
    if (severity !== problem.severity && wasHeld) continue;
    const readyClusterMs = readyClusterMsOf(pass, problem, receiver, severity);
    if (readyClusterMs === never || (!isCurrent && readyClusterMs > clusterMs)) continue;
    const atClusterMs =
      isWaiting && readyClusterMs <= clusterMs ? same.atClusterMs : Math.max(readyClusterMs, clusterMs);
    return { receiver, severity, severityOffset, atClusterMs, isNotified: false };
  }
  return null;
}

/** Whether the problem has reached this severity since the previous pass. */
export function isUnseenAs(pass: Pass, problem: Problem, severity: Severity): boolean {
  if (!isUnseen(pass, problem)) return false;
  if (severity === problem.severity) return true;
  // The problem is a warning now, but was critical at some earlier time. Decide whether that critical phase
  // fell between the previous pass and this pass, and so still has to be notified. Assume so
  // only if the problem is new or was a warning at the previous pass. Otherwise the critical phase may belong
  // to a failure long ago, because a reopened problem keeps its `criticalSinceWallMs`.
  return problem.offset > pass.seenOffset || pass.before.progress.get(problem.id)?.severity === 'warning';
}

function knows(pass: Pass, problem: Problem, severity: Severity, known: KnownAlert | undefined): boolean {
  if (known === undefined || isEnding(problem, known)) return false;
  const { told } = known;
  // After a loss of history the receiver is told again, as soon as the check has a result.
  if (problem.ended === null && isBeforeLoss(pass.input.state, told.notifiedOffset))
    return problem.paused !== '';
  // The message about the end of an outage tells of the warning that remains.
  if (told.severity !== severity) return severity === 'warning';
  if (told.isAcknowledged && problem.ended === null && pass.acknowledgedBy(problem) === null) return false;
  return !hasFurtherFinding(pass.record(problem.id)?.warning, told);
}

/**
 * Returns the cluster time at which the receiver should be notified of the problem with this severity.
 * Returns `never` (infinity) if waiting alone will not lead to a notification, for example while the problem
 * is silenced or acknowledged.
 */
export function readyClusterMsOf(pass: Pass, problem: Problem, receiver: string, severity: Severity): number {
  const recipient = pass.recipient(problem, receiver, severity);
  const record = pass.record(problem.id);
  if (recipient === undefined || record?.suppressedBy !== null) return never;
  const furtherClusterMs = severity === 'warning' ? furtherFindingClusterMs(pass, problem, recipient) : null;
  if (furtherClusterMs !== null) return furtherClusterMs;
  const isAcknowledged = severity === problem.severity && pass.acknowledgedBy(problem) !== null;
  if (isAcknowledged || notifiedCause(pass, problem, recipient) !== undefined) return never;
  // Do not notify the problem of a whole service while it is paused, that is, while the service's instances
  // are gone or in maintenance. If something is still wrong with an instance, that instance has a problem of
  // its own.
  if (problem.kind === 'service' && problem.paused !== '') return never;
  const { route, escalatesAfterMs } = recipient;
  const isCurrent = problem.ended === null && severity === problem.severity;
  // Do not escalate a failure that ended before it was notified, because nobody had a chance to acknowledge
  // it.
  if (escalatesAfterMs > 0 && !isCurrent && !wasDue(pass, problem, receiver)) return never;
  const leftMs = Math.max(
    delayLeftMs(pass, problem, recipient, severity) + (isCurrent ? 0 : route.groupWaitMs),
    stoppingLeftMs(pass, problem, recipient),
  );
  const lastedClusterMs = leftMs > 0 && problem.paused !== '' ? never : pass.now.clusterMs + leftMs;
  // Also escalate once the escalation time has passed since the route's direct receivers were notified. This
  // way an incident that stays open escalates even if it consists of many short failures.
  const openedClusterMs = earliest(
    escalatesAfterMs > 0 ? pass.alertsOf(problem) : [],
    ({ incident, told }) =>
      told.severity === severity && route.receivers.includes(incident.receiver)
        ? told.notifiedClusterMs
        : never,
  );
  const releasedClusterMs = record.releasedClusterMs ?? -never;
  return Math.max(
    Math.min(lastedClusterMs, openedClusterMs + escalatesAfterMs),
    releasedClusterMs + escalatesAfterMs,
  );
}

/**
 * Returns how much longer a check or service that has failed again after a recovery must keep failing before
 * it is notified. Its earlier failures may already add up to the route's `delay`. The newest failure must
 * still last for up to 3 s by itself, because it may only mean that the service instance is being stopped.
 */
function stoppingLeftMs(pass: Pass, problem: Problem, { receiver, delayMs }: Recipient): number {
  const { failingMs, earlierMs } = problem;
  if (earlierMs === 0 || wasDue(pass, problem, receiver)) return -never;
  return Math.min(delayMs, defaultDelayMs) - (failingMs - earlierMs);
}

function wasDue({ before }: Pass, { id }: Problem, receiver: string): boolean {
  return before.progress.get(id)?.due.some((due) => due.receiver === receiver && !due.isNotified) === true;
}

/**
 * Returns how much longer the problem must last until the route's `delay` is over. Time as critical counts
 * toward the wait of a warning. The reverse holds only for the `delay` of a route that matches both.
 */
function delayLeftMs(pass: Pass, problem: Problem, recipient: Recipient, severity: Severity): number {
  const { route, delayMs, receiver } = recipient;
  const { failingMs, criticalMs } = problem;
  const waitMs = waitMsOf(recipient);
  const parentLeftMs = parentWaitMs(pass, problem, severity) - lastedMs(problem, severity);
  if (severity === 'warning') {
    // A short warning that is over must not tell of the outage before it.
    const isOver = problem.ended !== null && route.match.severity !== undefined;
    const ownMs = isOver ? failingMs - criticalMs : failingMs;
    return Math.max(parentLeftMs, waitMs - Math.max(ownMs, untoldOf(pass, problem, receiver).presentMs));
  }
  const selectsWarnings = route.match.severity?.includes('warning') ?? true;
  const criticalMinMs = selectsWarnings ? Math.min(delayMs, defaultDelayMs) : waitMs;
  return Math.max(parentLeftMs, waitMs - failingMs, criticalMinMs - criticalMs);
}

/** Returns how long the problem must last before it is clear that none of its parents has failed too. */
export function parentWaitMs(pass: Pass, problem: Problem, severity = problem.severity): number {
  if (problem.paused !== '') return 0;
  if (problem.kind === 'service') {
    // A whole service is held back if all its causes are, so it waits with them for a slow verdict.
    const waitMs = earliest(pass.causes(problem), (cause) => parentWaitMs(pass, cause));
    return waitMs > beforeParentMs && waitMs !== never ? waitMs : 0;
  }
  const { verdictMs } = waitOf(pass.input.state, problem);
  if (problem.ended === null && severity === problem.severity) return verdictMs;
  // A link that returns before its verdict leaves no trace, so a shorter failure of a check may only show that
  // outage.
  const mayBeOutage = problem.kind === 'check' && verdictMs > beforeParentMs;
  return mayBeOutage && !keepsFailing(pass, problem, verdictMs) ? verdictMs : 0;
}

/** This many short failures are notified, even if each of them may only show an outage of a link. */
const shortFailuresMin = 3;

/** Whether the short failures that are still stored, those of the last 10 minutes, add up to `waitMs`. */
function keepsFailing(pass: Pass, { key, offset }: Problem, waitMs: number): boolean {
  const short = pass
    .problemsWithKey(key)
    .filter((each) => each.offset <= offset && each.failingMs < waitMs && !each.isMarked && !each.isStarting);
  return short.length >= shortFailuresMin && short.reduce((sum, each) => sum + each.failingMs, 0) >= waitMs;
}

/**
 * Avoids two notifications about one failure: a receiver is not told that a service is down if it is told at
 * least as early about the check or node that took the service down. Returns the problem of that check or
 * node, or undefined if the service must be notified. If a route to the receiver matches on `kind`, the
 * receiver is told about both, and the result is always undefined.
 */
export function notifiedCause(pass: Pass, problem: Problem, recipient: Recipient): Problem | undefined {
  if (problem.causes.length === 0) return undefined;
  const recipients = activeRecipients(pass.recipients(problem), recipient.receiver, pass.now.wallMs);
  if (recipients.some(({ route }) => route.match.kind !== undefined)) return undefined;
  return decisiveCauses(pass, problem).find((cause) => {
    const isOver = problem.ended !== null;
    const other = pass.recipient(cause, recipient.receiver, isOver ? 'critical' : cause.severity);
    if (other === undefined || waitMsOf(other) > waitMsOf(recipient)) return false;
    const isTold = ({ incident, told }: IndexedAlert) =>
      incident.receiver === recipient.receiver && told.severity === 'critical';
    if (isOver || pass.alertsOf(cause).some(isTold)) return true;
    if (cause.ended !== null || cause.paused !== '' || pass.suppression(cause) !== null) return false;
    // If the check or node that causes the service's problem has been failing for only a few seconds, an
    // instance may merely be stopping. Hold the service's notification back until that is clear.
    if (!pass.hasReached(pass.now.clusterMs + defaultDelayMs - lastedMs(cause))) return true;
    // Skip the service's notification only if the failed check or node will itself be notified soon.
    // Otherwise a series of check failures, each too short to be notified, would keep the service from ever
    // being notified.
    const ownLeftMs = Math.max(0, delayLeftMs(pass, problem, recipient, 'critical'));
    const causeLeftMs = delayLeftMs(pass, cause, other, cause.severity);
    return (
      pass.hasReached(pass.now.clusterMs + causeLeftMs - beforeParentMs) ||
      causeLeftMs <= ownLeftMs + beforeParentMs
    );
  });
}

/**
 * Returns the check or node failure that finally took the service down, and the failures after it. Earlier
 * failures are left out, because the service was still up then, so their notifications did not tell the
 * receiver that it went down.
 */
export function decisiveCauses(pass: Pass, problem: Problem): Problem[] {
  const causes = pass.causes(problem);
  const sinceWallMs = (cause: Problem) => cause.criticalSinceWallMs ?? cause.sinceWallMs;
  const earlier = causes.filter(
    (cause) => cause.severityOffset <= problem.severityOffset && pass.suppression(cause) === null,
  );
  const fromWallMs = Math.max(...earlier.map(sinceWallMs)) - defaultDelayMs;
  return causes.filter((cause) => sinceWallMs(cause) >= fromWallMs);
}
