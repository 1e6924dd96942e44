/**
 * Turns a pending alert into one that the receiver is told of. See `states.ts` for what happens to it then.
 */

import { severitySinceWallMs } from '../../../../proto/schema/problem-json.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import type { Incident, ToldAlert } from '../../../state/fsm/notify/incidents.ts';
import { hostOfProblem, sharedLabels, shortResult } from '../../alert-list.ts';
import type { Alert } from '../../notification.ts';
import type { Pass } from '../reconcile/pass.ts';
import type { AlertGroup } from '../reconcile/pending-queue.ts';
import type { ReceiverInput } from '../reconcile/types.ts';
import { waitMsOf } from '../routing/routing.ts';
import { hasEarlierFailure } from './failure-count.ts';
import type { PendingAlert } from './pending.ts';
import { isNew } from './pending.ts';
import { toldWarning, untoldOf } from './warnings.ts';

/**
 * Returns the alert with which a pending alert is told, and notes in the problem's record that it was told.
 */
export function newAlert(
  pass: Pass,
  receiver: ReceiverInput,
  { kind, scope, incident }: Pick<AlertGroup, 'kind' | 'scope' | 'incident'>,
  pending: PendingAlert,
): ToldAlert {
  const { problem, severity, recipient } = pending;
  const known = isNew(pending) ? undefined : pending.known!.told;
  const record = pass.record(problem.id)!;
  const due = record.due.map((each) =>
    each.receiver === receiver.name ? { ...each, isNotified: true } : each,
  );
  pass.changedRecords.set(problem.id, { ...record, due });
  const warning = severity === 'warning' ? toldWarning(pass, problem, receiver.name, known) : undefined;
  // Alertmanager needs every change, the end of some warnings waits anyway, and an outage must end in time
  // for the next one to be announced.
  const mayFlap =
    recipient.route.flapping && receiver.refreshMs === null && !warning?.endsAfterMs && scope === '';
  const flapping = mayFlap ? pass.flapPhase({ key: problem.key, severity }) : 'no';
  const { earlierHealthyMs, ...start } = alertStart(pass, pending, known);
  const alert = {
    ...alertOf(recipient.instance ? { ...problem, ...recipient.instance } : problem, kind),
    ...start,
  };
  return {
    key: problem.key,
    problem: problem.id,
    number: (incident?.number ?? 0) + 1,
    alert: severity === problem.severity ? alert : { ...alert, status: severity },
    ...(earlierHealthyMs !== 0 && { earlierHealthyMs }),
    severity,
    current: severity,
    changedClusterMs: pass.now.clusterMs - (flapping === 'lasting' ? pass.unchangedMs(problem.id) : 0),
    notifiedClusterMs: pass.now.clusterMs,
    notifiedOffset: pass.offset,
    isAcknowledged: recipient.isInherited === true && pass.isAcknowledged(problem, receiver.name),
    flapping,
    notifiesEnd: recipient.route.resolved,
    ...(warning && { warning }),
  };
}

export function alertOf(problem: Problem, kind: Incident['kind']): Alert {
  const {
    node,
    service,
    serviceName,
    check,
    checkName: name,
    status,
    sinceWallMs,
    offset,
    datacenter,
  } = problem;
  const labels = { ...(kind === 'single' ? problem.labels : sharedLabels(problem.labels)), datacenter };
  return {
    node,
    service,
    serviceName,
    check,
    name,
    status,
    ...shortResult(problem, kind),
    sinceWallMs,
    resolvedWallMs: null,
    healthyMs: problem.healthyMs ?? 0,
    labels,
    offset,
    ...(node === '' && { host: hostOfProblem(problem) }),
  };
}

/**
 * Returns from when the duration in the notification counts. `known` is the receiver's open alert about the
 * same check or node.
 *
 * - Failures that are less than a minute apart are one problem. But if the receiver has heard of the recovery
 *   in between, the alert is about the new failure alone.
 * - A critical problem counts from when it became critical, because a disk can be a warning for weeks before
 *   that.
 * - A warning that has come and gone counts from its first period.
 */
function alertStart(
  pass: Pass,
  { problem, severity, recipient }: PendingAlert,
  known: ToldAlert | undefined,
): { sinceWallMs: number; healthyMs: number; earlierHealthyMs: number } {
  const { now } = pass;
  const { id, reopenedWallMs, healthyMs = 0 } = problem;
  const sinceWallMs = severitySinceWallMs(problem, severity);
  const from = (wallMs: number) => ({ sinceWallMs: wallMs, healthyMs: 0, earlierHealthyMs: -healthyMs });
  const whole = { sinceWallMs, healthyMs, earlierHealthyMs: 0 };
  const { presentMs, sinceMs } = untoldOf(pass, problem, recipient.receiver);
  if (severity === 'warning' && known === undefined && presentMs > problem.failingMs) {
    const goodMs = sinceMs - presentMs;
    return { sinceWallMs: now.wallMs - sinceMs, healthyMs: goodMs, earlierHealthyMs: goodMs - healthyMs };
  }
  if (reopenedWallMs === undefined) return whole;
  if (reopenedWallMs <= sinceWallMs) return from(sinceWallMs);
  if (known?.problem === id) {
    const { earlierHealthyMs = 0, alert } = known;
    return { sinceWallMs: alert.sinceWallMs, healthyMs: healthyMs + earlierHealthyMs, earlierHealthyMs };
  }
  const wasNotified =
    reopenedWallMs - sinceWallMs - healthyMs >= waitMsOf(recipient) + recipient.route.groupWaitMs &&
    (hasEarlierFailure(pass, problem, 'critical') || hasEarlierFailure(pass, problem, severity));
  return wasNotified ? from(reopenedWallMs) : whole;
}
