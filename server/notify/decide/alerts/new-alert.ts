/**
 * Turns a pending alert into one that the receiver is told of. See `states.ts` for what happens to it then.
 */

import type { Severity } from '../../../../proto/schema/notify/settings.ts';
import { severitySinceWallMs } from '../../../../proto/schema/problem-json.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import type { Incident, ToldAlert } from '../../../state/fsm/notify/table.ts';
import { hostOfProblem, sharedLabels, shortOutput } from '../../alert-list.ts';
import type { Alert } from '../../notification.ts';
import type { Pass } from '../reconcile/pass.ts';
import type { ReceiverInput } from '../reconcile/types.ts';
import { flapName, lastingMs } from './flapping.ts';
import type { PendingAlert } from './pending.ts';
import { isNew } from './pending.ts';
import { toldWarning, untoldOf } from './warnings.ts';

/**
 * Returns the alert with which a pending alert is told, and notes in the problem's record that it was told.
 */
export function newAlert(
  pass: Pass,
  receiver: ReceiverInput,
  { kind }: Pick<Incident, 'kind'>,
  pending: PendingAlert,
): ToldAlert {
  const { problem, severity, recipient } = pending;
  const known = isNew(pending) ? undefined : pending.known!.told;
  const record = pass.record(problem.id)!;
  const due = record.due.map((each) =>
    each.receiver === receiver.name ? { ...each, isNotified: true } : each,
  );
  pass.changedRecords.set(problem.id, { ...record, due });
  const isFlapping =
    known === undefined ? pass.countChange(receiver.name, problem.key, severity) : known.flapping !== 'no';
  const warning = severity === 'warning' ? toldWarning(pass, problem, receiver.name, known) : undefined;
  // Flap detection is off for warnings whose end waits, for Alertmanager, for mass failures and for missing
  // hosts.
  const mayFlap =
    recipient.route.flapping &&
    !warning?.endsAfterMs &&
    receiver.refreshMs === null &&
    kind !== 'combined' &&
    problem.status !== 'missing';
  // The end of a flapping check waits, so the receiver must have read that it flaps. A failure that has
  // lasted a minute or outlasted its start period is an ordinary one, unless the check has flapped before it.
  const lastedMs = pass.unchangedMs(problem.id);
  const isLasting = lastedMs >= lastingMs;
  const hasFlapped = pass.before.flap.get(flapName(receiver.name, problem.key, severity))?.flapping;
  const wasStarting = severitySinceWallMs(problem, severity) < (problem.startPeriodUntilWallMs ?? -Infinity);
  const isOrdinary = known === undefined && !hasFlapped && (isLasting || wasStarting);
  const phase = known !== undefined && isLasting ? 'lasting' : 'yes';
  const flapping = isFlapping && mayFlap && !isOrdinary ? phase : 'no';
  const { earlierHealthyMs, ...start } = alertStart(pass, receiver.name, problem, severity, known);
  const alert = {
    ...alertOf(recipient.instance ? { ...problem, ...recipient.instance } : problem, kind),
    ...start,
  };
  return {
    key: problem.key,
    problem: problem.id,
    alert: severity === problem.severity ? alert : { ...alert, status: severity },
    ...(earlierHealthyMs !== 0 && { earlierHealthyMs }),
    severity,
    current: severity,
    changedClusterMs: pass.now.clusterMs - (flapping === 'lasting' ? lastedMs : 0),
    notifiedClusterMs: pass.now.clusterMs,
    notifiedOffset: pass.offset,
    isAcknowledged: recipient.isInherited === true && pass.acknowledgedBy(problem) !== null,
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
  const output = shortOutput(problem.output, kind);
  return {
    node,
    service,
    serviceName,
    check,
    name,
    status,
    output,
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
  receiver: string,
  problem: Problem,
  severity: Severity,
  known: ToldAlert | undefined,
): { sinceWallMs: number; healthyMs: number; earlierHealthyMs: number } {
  const { before, now } = pass;
  const { id, key, reopenedWallMs, healthyMs = 0 } = problem;
  const sinceWallMs = severitySinceWallMs(problem, severity);
  const from = (wallMs: number) => ({ sinceWallMs: wallMs, healthyMs: 0, earlierHealthyMs: -healthyMs });
  const whole = { sinceWallMs, healthyMs, earlierHealthyMs: 0 };
  const { presentMs, sinceMs } = untoldOf(pass, problem, receiver);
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
  // Flap detection has the time of the last failure or recovery that concerned this receiver.
  const wasNotified = (['critical', severity] as const).some((each) => {
    const flap = before.flap.get(flapName(receiver, key, each));
    return flap !== undefined && now.clusterMs - flap.atClusterMs <= now.wallMs - sinceWallMs;
  });
  return wasNotified ? from(reopenedWallMs) : whole;
}
