/**
 * Decides from when the duration in a notification counts. Failures that are less than a minute apart are one
 * problem. But if a receiver has heard of the recovery in between, the next notification is about the new
 * failure alone. A critical problem counts from the time when it became critical, because a disk can be a
 * warning for weeks before that. A warning that has come and gone counts from its first period.
 */
import type { Severity } from '../../../../proto/schema/notify/settings.ts';
import { severitySinceWallMs } from '../../../../proto/schema/problem-json.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import type { ToldAlert } from '../../../state/fsm/tables/notify.ts';
import type { Pass } from '../reconcile/pass.ts';
import { flapName } from './flapping.ts';
import { untoldOf } from './warnings.ts';

/**
 * Returns the times for a new member of an incident. `known` is the receiver's open member for the same node,
 * check or service.
 */
export function alertStart(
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
