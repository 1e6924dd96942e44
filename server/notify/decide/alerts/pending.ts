/**
 * Finds the pending alerts that are due. An alert is pending until the receiver is told of it, and due once
 * no reason of `reasons/list.ts` is left. It then waits only for others to share its notification.
 */

import type { Severity } from '../../../../proto/schema/notify/config.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import { isOnlyNamed, type ToldAlert } from '../../../state/fsm/notify/incidents.ts';
import type { PendingRecord } from '../../../state/fsm/notify/problem-records.ts';
import { deliveryOf, type ReceiverRecord } from '../../../state/fsm/notify/receipts.ts';
import { never } from '../../now.ts';
import { isBeforeLoss } from '../lost-history.ts';
import { longestWait } from '../reasons/list.ts';
import type { IndexedAlert, IndexedIncident } from '../reconcile/incident-index.ts';
import type { Pass } from '../reconcile/pass.ts';
import { isUnseenAs } from '../reconcile/problem-record.ts';
import type { ReceiverInput } from '../reconcile/types.ts';
import { defaultDelayMs, groupOf, type Recipient } from '../routing/routing.ts';
import { stops } from './acknowledgement.ts';
import { isFailingTarget } from './details.ts';
import { continuesWithNextProblem, isOpen } from './states.ts';
import { hasFurtherFinding, notePeriod } from './warnings.ts';

/** An alert that the receiver was told of, with its open incident. */
export interface KnownAlert extends Pick<IndexedAlert, 'incident' | 'told'> {
  readonly indexed: IndexedIncident;
}

/** A pending alert that is due. Before that, nothing needs to be kept of it. */
export interface PendingAlert {
  readonly problem: Problem;
  /**
   * Severity to report in the notification. It is worse than `problem.severity` if the problem improved
   * before the notification was created.
   */
  readonly severity: Severity;
  readonly recipient: Recipient;
  /** Cluster time at which the alert became due. */
  readonly atClusterMs: number;
  /**
   * Set if the receiver was told about this problem before, but must be notified again because the warning
   * has become critical or has a further finding, a stale target is down, or the acknowledgement has ended.
   */
  readonly known?: KnownAlert | undefined;
  /** The lane of the incident that the alert will join, unless it becomes a part of a mass failure. */
  readonly lane: string;
}

/**
 * The time at which an alert became due, or will within 3 s, even if it has been told since.
 * `mass-failure.ts` counts these times. A node that is alive again has none.
 */
export type DueTime = Pick<PendingAlert, 'problem' | 'severity' | 'atClusterMs'>;

/** What one receiver must be told about one node, check or service. */
export interface FoundAlerts {
  readonly pending: PendingAlert | undefined;
  readonly times: readonly DueTime[];
}

/**
 * Returns the sorted names of the receivers that a route selects for these problems of one check or node, or
 * that have one of the `alerts` about it.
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
 * Finds the receiver's pending alert about one node, check or service. `problems` are its problems that have
 * a `ProblemRecord`, oldest first, and `all` are the receiver's told alerts about it.
 */
export function findPending(
  pass: Pass,
  receiver: ReceiverInput,
  problems: readonly Problem[],
  all: readonly KnownAlert[],
): FoundAlerts {
  let pending: PendingAlert | undefined;
  const times: DueTime[] = [];
  const known = mostSevere(all);
  for (const problem of problems) {
    notePeriod(pass, problem, receiver.name);
    const due = dueOf(pass, problem, receiver, known);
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
    pending = withLane(receiver, { problem, severity, atClusterMs, known, recipient });
  }
  return { pending, times };
}

/**
 * Chooses among a receiver's alerts about one check or node, such as its own and its part of a mass failure.
 */
export function mostSevere(all: readonly KnownAlert[]): KnownAlert | undefined {
  return all.find(({ told }) => told.severity === 'critical') ?? all[0];
}

export function withLane(receiver: ReceiverInput, alert: Omit<PendingAlert, 'lane'>): PendingAlert {
  const { problem, severity, recipient, known } = alert;
  // A warning that becomes critical leaves its group, and is grouped by the route for critical problems.
  if (known !== undefined && (known.incident.kind === 'single' || !isWorse(alert)))
    return { ...alert, lane: known.incident.lane };
  const group = receiver.ungrouped ? null : recipient.route.group;
  const lane = group === null ? problem.key : groupOf(group, recipient.instance ?? problem, severity);
  return { ...alert, lane };
}

/** Whether the receiver knows the problem as a warning, and it is critical now. */
export function isWorse({ severity, known }: Pick<PendingAlert, 'severity' | 'known'>): boolean {
  return severity === 'critical' && known?.told.severity === 'warning';
}

/**
 * Whether the receiver has not been told of this failure. A critical problem is new even if it was told as a
 * warning.
 */
export function isNew(pending: Pick<PendingAlert, 'severity' | 'known'>): boolean {
  return pending.known === undefined || isWorse(pending);
}

/**
 * Whether `problem` needs a new incident although the receiver still has an open incident (`known`) about the
 * same check or node. That is the case if the open incident is about an earlier failure that has recovered,
 * and is about to be resolved.
 */
function isEnding(problem: Problem, known: KnownAlert | undefined): boolean {
  if (known === undefined || isOpen(known.told)) return false;
  return !continuesWithNextProblem(known.incident, known.told) && known.told.problem !== problem.id;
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
  { name: receiver, record: receiverRecord }: ReceiverInput,
  known: KnownAlert | undefined,
): PendingRecord | null {
  const { clusterMs } = pass.now;
  const { severityOffset } = problem;
  const record = pass.before.records.get(problem.id);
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
    if (knows(pass, problem, severity, known) && !mustSendElsewhere(pass, problem, known!, receiverRecord))
      return { receiver, severity, severityOffset, atClusterMs: same?.atClusterMs ?? -1, isNotified: true };
    const recipient = pass.recipient(problem, receiver, severity);
    // A problem that was critical only while it was suppressed or acknowledged is not told as critical
    // afterwards.
    const wasAcknowledged =
      record?.isAcknowledged ||
      record?.limited?.some((each) => each.releasedClusterMs === null && recipient && stops(each, recipient));
    const wasHeld = record?.suppressedBy || (record?.severity === severity && wasAcknowledged);
    if (severity !== problem.severity && wasHeld) continue;
    const readyClusterMs = longestWait(pass, problem, severity, recipient).untilClusterMs;
    if (readyClusterMs === never || (!isCurrent && readyClusterMs > clusterMs)) continue;
    const atClusterMs =
      isWaiting && readyClusterMs <= clusterMs ? same.atClusterMs : Math.max(readyClusterMs, clusterMs);
    return { receiver, severity, severityOffset, atClusterMs, isNotified: false };
  }
  return null;
}

/** Whether `known` has told the receiver all that a new alert with this severity would. */
export function knows(
  pass: Pass,
  problem: Problem,
  severity: Severity,
  known: KnownAlert | undefined,
): boolean {
  if (known === undefined || isEnding(problem, known) || isOnlyNamed(known.incident)) return false;
  const { told } = known;
  // After a loss of history the receiver is told again, as soon as the check has a result.
  if (problem.ended === null && isBeforeLoss(pass.input.state, told.notifiedOffset))
    return problem.paused !== '';
  // A warning that has become critical is new. A critical problem that has improved gets a follow-up instead.
  if (told.severity !== severity) return severity === 'warning';
  // A lack of results is put down to the failed agents, so the target's own failure is news.
  const hasResult = problem.ended === null && problem.status === 'critical';
  if (told.alert.status === 'stale' && hasResult && isFailingTarget(pass, told)) return false;
  // The receiver believes that somebody is working on the problem, which is no longer so.
  if (told.isAcknowledged && problem.ended === null && !pass.isAcknowledged(problem, known.incident.receiver))
    return false;
  return !hasFurtherFinding(pass.record(problem.id)?.warning, told);
}

/** A new destination must stay this long, so that a series of changes does not repeat all problems each time. */
export const settleMs = 3_000;

/** Whether the alert went to an earlier destination of the receiver, and must now go to the present one. */
function mustSendElsewhere(
  pass: Pass,
  problem: Problem,
  { incident, told }: KnownAlert,
  receiver: ReceiverRecord | undefined,
): boolean {
  if (problem.ended !== null || deliveryOf(incident, told, receiver) !== 'elsewhere') return false;
  return pass.hasReached((receiver?.changedClusterMs ?? -never) + settleMs);
}
