/** Computes for how many more milliseconds a problem must last before it is told. */

import type { Severity } from '../../../../proto/schema/notify/config.ts';
import { failedInSilenceOrMaintenance, lastedMs } from '../../../../proto/schema/problem-json.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import { waitOf } from '../../../state/fsm/causes/graph.ts';
import { beforeParentMs } from '../../../state/fsm/causes/parent-kind.ts';
import { earliest, never } from '../../now.ts';
import { countedMsMax, untoldOf } from '../alerts/warnings.ts';
import { inputOf } from '../reconcile/inputs.ts';
import type { Pass } from '../reconcile/pass.ts';
import type { Recipient } from '../routing/routing.ts';
import { defaultDelayMs, waitMsOf } from '../routing/routing.ts';

/**
 * Returns how much of the route's `delay` and `escalate_after` is left.
 *
 * - For a warning, all time as a warning or critical counts, and so do earlier untold periods.
 *   `warnings.ts` has these, and the exceptions.
 * - For a critical problem, the time as a warning counts only if the route also selects warnings. With
 *   `delay: 5m`, a disk that was a warning for an hour is then told after it has been critical for 3 s.
 */
export function delayLeftMs(pass: Pass, problem: Problem, recipient: Recipient, severity: Severity): number {
  const { route, delayMs, receiver } = recipient;
  const { failingMs, criticalMs } = problem;
  const waitMs = waitMsOf(recipient);
  if (severity === 'warning') {
    // Otherwise a route for warnings would tell of each critical problem that ends through a short warning.
    const isOver = problem.ended !== null && route.match.severity !== undefined;
    const ownMs = Math.min(
      isOver ? failingMs - criticalMs : failingMs,
      countedMsMax(pass, problem, recipient),
    );
    return waitMs - Math.max(ownMs, untoldOf(pass, problem, receiver).presentMs);
  }
  const selectsWarnings = route.match.severity?.includes('warning') ?? true;
  const criticalMinMs = selectsWarnings ? Math.min(delayMs, defaultDelayMs) : waitMs;
  return Math.max(waitMs - failingMs, criticalMinMs - criticalMs);
}

/**
 * Returns how much longer the problem must last before it is clear that none of its parents has failed too.
 */
export function verdictLeftMs(pass: Pass, problem: Problem, severity = problem.severity): number {
  return parentWaitMs(pass, problem, severity) - lastedMs(problem, severity);
}

function parentWaitMs(pass: Pass, problem: Problem, severity = problem.severity): number {
  if (problem.paused !== '') return 0;
  if (problem.kind === 'service') {
    // A whole service is held back if all its causes are, so it waits with them for a slow verdict.
    const waitMs = earliest(pass.causes(problem), (cause) => parentWaitMs(pass, cause));
    return waitMs > beforeParentMs && waitMs !== never ? waitMs : 0;
  }
  const { verdictMs, contactMs } = waitOf(pass.input.state, problem);
  if (verdictMs > contactMs) pass.inputs.add(inputOf('definitions', ''));
  if (problem.ended === null && severity === problem.severity) return verdictMs;
  // If the link of a site is down for 20 s, the checks there fail, but the site never counts as failed. So a
  // failure of a check that ends before such a slow verdict is told only if it keeps happening.
  const mayBeOutage = problem.kind === 'check' && contactMs > beforeParentMs;
  return mayBeOutage && !keepsFailing(pass, problem, contactMs) ? contactMs : 0;
}

/** This many short failures are notified, even if each of them may only show an outage of a link. */
const shortFailuresMin = 3;

/** Whether the short failures that are still stored, those of the last 10 minutes, add up to `waitMs`. */
function keepsFailing(pass: Pass, { key, offset }: Problem, waitMs: number): boolean {
  const short = pass
    .problemsWithKey(key)
    .filter(
      (each) =>
        each.offset <= offset &&
        each.failingMs < waitMs &&
        !failedInSilenceOrMaintenance(each) &&
        !each.isStarting,
    );
  return short.length >= shortFailuresMin && short.reduce((sum, each) => sum + each.failingMs, 0) >= waitMs;
}
