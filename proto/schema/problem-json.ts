/** Converts problems for the HTTP API. */

import { isoTime } from '../text/iso-time.ts';
import { notificationsJson } from '../text/problem-summary.ts';
import type { ApiProblem } from './api/problem.ts';
import type { ListedProblem } from './rpc/problems.ts';

/** Converts a problem to JSON. `causes` are the ids of the problems that cause it. */
export function problemJson(problem: ListedProblem, causes: readonly string[]): ApiProblem {
  return {
    ID: problem.id,
    Kind: problem.kind,
    Severity: problem.severity,
    Status: problem.status,
    Node: problem.node,
    ServiceID: problem.kind === 'service' ? '' : problem.service,
    ServiceName: problem.serviceName,
    CheckID: problem.check,
    CheckName: problem.checkName,
    Labels: problem.labels,
    Since: isoTime(problem.sinceWallMs),
    ...(problem.healthyMs ? { HealthySeconds: Math.round(problem.healthyMs / 1_000) } : {}),
    ...(problem.title !== undefined && { Title: problem.title }),
    Output: problem.output,
    Causes: causes,
    Paused: problem.paused,
    Expected: problem.isExpected,
    Opened: problem.openedOffset,
    Suppressed: problem.suppressed,
    ...notificationsJson(problem),
  };
}
