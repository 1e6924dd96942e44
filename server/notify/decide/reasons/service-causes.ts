/**
 * Decides whether a receiver hears that a whole service is down, or only of the check or host that has caused
 * it.
 */

import { lastedMs } from '../../../../proto/schema/problem-json.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import { beforeParentMs } from '../../../state/fsm/causes/parent-kind.ts';
import type { IndexedAlert } from '../reconcile/incident-index.ts';
import type { Pass } from '../reconcile/pass.ts';
import type { Recipient } from '../routing/routing.ts';
import { activeRecipients, defaultDelayMs, waitMsOf } from '../routing/routing.ts';
import { delayLeftMs, verdictLeftMs } from './delays.ts';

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
    const ownLeftMs = Math.max(0, leftMs(pass, problem, recipient));
    const causeLeftMs = leftMs(pass, cause, other);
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

function leftMs(pass: Pass, problem: Problem, recipient: Recipient): number {
  return Math.max(delayLeftMs(pass, problem, recipient, problem.severity), verdictLeftMs(pass, problem));
}
