/** Converts problems for the HTTP API. */

import { isoTime } from '../time/iso-time.ts';
import { notificationsJson } from '../wording/problem-summary.ts';
import type { ApiProblem } from './api/problem.ts';
import type { ListedProblem, Problem } from './rpc/problems.ts';

/** Converts a problem to JSON. `causes` are the ids of the problems that cause it. */
export function problemJson(problem: ListedProblem, causes: readonly string[]): ApiProblem {
  const severityWallMs = severitySinceWallMs(problem);
  return {
    ID: problem.id,
    Kind: problem.kind,
    Severity: problem.severity,
    Status: problem.status,
    Node: problem.node,
    ...(problem.nodeTitle !== undefined && { NodeTitle: problem.nodeTitle }),
    ServiceID: problem.kind === 'service' ? '' : problem.service,
    ServiceName: problem.serviceName,
    CheckID: problem.check,
    CheckName: problem.checkName,
    Labels: problem.labels,
    Since: isoTime(problem.sinceWallMs),
    ...(problem.isSinceEstimated && { SinceEstimated: true }),
    ...(severityWallMs > problem.sinceWallMs && { CriticalSince: isoTime(severityWallMs) }),
    ...(problem.healthyMs ? { HealthySeconds: Math.round(problem.healthyMs / 1_000) } : {}),
    ...(problem.title !== undefined && { Title: problem.title }),
    ...(problem.isFlapping && { Flapping: true }),
    ...(problem.isPassing && { Passing: true }),
    Output: problem.output,
    ...(problem.notes !== undefined && { Notes: problem.notes }),
    Causes: causes,
    Paused: problem.paused,
    Expected: problem.isExpected,
    Opened: problem.openedOffset,
    Suppressed: problem.suppressed,
    ...notificationsJson(problem),
  };
}

/** Returns since when, in Unix milliseconds, a problem has had this severity or a worse one. */
export function severitySinceWallMs(problem: Problem, severity = problem.severity): number {
  // Only a check can have been a warning before.
  const isCriticalCheck = severity === 'critical' && problem.kind === 'check';
  return (isCriticalCheck ? problem.criticalSinceWallMs : null) ?? problem.sinceWallMs;
}

/**
 * Returns for how many milliseconds a problem has had this severity or a worse one. All waits and limits read
 * this time, so that a warning before an outage shortens none of them.
 */
export function lastedMs(
  problem: Pick<Problem, 'severity' | 'failingMs' | 'criticalMs'>,
  severity = problem.severity,
): number {
  return severity === 'critical' ? problem.criticalMs : problem.failingMs;
}

/** Whether a silence or maintenance applied when the newest failure of this problem was recorded. */
export function failedInSilenceOrMaintenance(problem: Pick<Problem, 'isMarked'>): boolean {
  return problem.isMarked;
}
