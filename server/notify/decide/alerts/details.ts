/** Computes the status, the output and the times that notifications show of an alert. */

import type { Severity } from '../../../../proto/schema/notify/config.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import type { IncidentHead, ToldAlert } from '../../../state/fsm/notify/incidents.ts';
import { withResult } from '../../alert-list.ts';
import { never } from '../../now.ts';
import type { Pass } from '../reconcile/pass.ts';
import type { AlertDetails } from './states.ts';
import { isOver } from './states.ts';

/**
 * What does the next notification show of the alert? `current` is the severity that `problem` now has for the
 * receiver. `isSame` is true if only the output may have changed, which is not worth a Raft entry.
 */
export function currentDetails(
  pass: Pass,
  { kind }: IncidentHead,
  told: ToldAlert,
  problem: Problem | undefined,
  current: Severity | null,
): AlertDetails & { readonly isSame: boolean } {
  const { alert, severity } = told;
  const isNowOver = isOver({ severity, current });
  // A notification about other alerts of the group must not reveal what happens to a suppressed problem.
  const isHidden = problem === undefined || (!isNowOver && pass.suppression(problem) !== null);
  const staysWarning = isHidden && severity === 'warning' && current === 'critical';
  // `knows` must see whether the receiver was told that a target is down, or only that it has no results.
  const staysAsTold = !isOver(told) && !isNowOver && isFailingTarget(pass, told);
  const newStatus = staysWarning ? 'warning' : (problem?.ended?.status ?? problem?.status ?? '');
  const status = staysAsTold ? alert.status : newStatus;
  const { endWallMs, healthyMs, earlierHealthyMs } = timesOf(pass, told, problem, isNowOver);
  // A host that returns may report that it went away earlier than the servers had noticed. That moves the
  // start of its problem, or makes the healthy time negative if the host has failed more than once.
  const unnoticedMs = Math.max(0, -healthyMs);
  const reportedWallMs = status === 'alive' && earlierHealthyMs >= 0 ? problem!.sinceWallMs : never;
  return {
    isSame: problem?.id === told.problem && status === alert.status && healthyMs === (alert.healthyMs ?? 0),
    problem: problem?.id ?? told.problem,
    alert: {
      ...(isHidden
        ? alert
        : withResult(alert, { output: currentOutput(problem), resultCause: problem.resultCause }, kind)),
      status,
      sinceWallMs: Math.min(alert.sinceWallMs - unnoticedMs, reportedWallMs),
      resolvedWallMs: current === null ? Math.max(endWallMs, alert.sinceWallMs) : null,
      healthyMs: healthyMs + unnoticedMs,
    },
    earlierHealthyMs: earlierHealthyMs + unnoticedMs,
  };
}

/** Whether the alert is about a critical or stale check of a target, and not about its flapping. */
export function isFailingTarget({ input }: Pass, { severity, flapping, alert }: ToldAlert): boolean {
  return severity === 'critical' && flapping === 'no' && input.state.applied.targets.has(alert.node);
}

/**
 * Returns when the failure ended, if it has, and for how many milliseconds the check or node was healthy
 * since the alert began. `earlierHealthyMs` is the part of that time that `problem` does not count itself.
 */
function timesOf(pass: Pass, told: ToldAlert, problem: Problem | undefined, isNowOver: boolean) {
  const { healthyMs = 0, resolvedWallMs } = told.alert;
  const { earlierHealthyMs = 0 } = told;
  if (problem === undefined) return { endWallMs: pass.now.wallMs, healthyMs, earlierHealthyMs };
  const ownMs = problem.healthyMs ?? 0;
  // The times of a problem include its warnings. If a disk was critical for 5 minutes and then a warning for
  // a day, the critical failure must still be told as one of 5 minutes. So the day counts as healthy.
  const hadWarning = problem.severity === 'warning' || problem.failingMs > problem.criticalMs;
  if (hadWarning && told.severity === 'critical' && isOver(told)) {
    const totalMs = healthyMs + (isNowOver ? 0 : pass.now.clusterMs - told.changedClusterMs);
    return { endWallMs: changedWallMsOf(pass, told), healthyMs: totalMs, earlierHealthyMs: totalMs - ownMs };
  }
  const endWallMs = problem.ended?.atWallMs ?? pass.now.wallMs;
  if (problem.id === told.problem)
    return { endWallMs, healthyMs: earlierHealthyMs + ownMs, earlierHealthyMs };
  // The alert continues with another problem, and the check or node was healthy between the two.
  const recoveredWallMs =
    resolvedWallMs ?? pass.problem(told.problem)?.ended?.atWallMs ?? problem.sinceWallMs;
  const beforeMs = healthyMs + Math.max(0, problem.sinceWallMs - recoveredWallMs);
  return { endWallMs, healthyMs: beforeMs + ownMs, earlierHealthyMs: beforeMs };
}

/**
 * Returns the check output to show in a notification about a problem. If the problem has ended without a new
 * output, returns the last failure text with the prefix "Before:", so that nobody mistakes that text for the
 * current state. For a node that was missing, the old text is left out, because its advice on retiring the
 * node no longer applies.
 */
function currentOutput({ ended, output, status }: Problem): string {
  if (ended === null) return output;
  if (ended.output !== '' || ended.status === 'passing') return ended.output;
  return output === '' || status === 'missing' ? '' : `Before: ${output}`;
}

/** Returns when the alert got its current severity, in Unix milliseconds. */
export function changedWallMsOf({ now }: Pass, { changedClusterMs }: ToldAlert): number {
  return now.wallMs - (now.clusterMs - changedClusterMs);
}
