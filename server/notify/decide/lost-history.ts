/**
 * What is told after the servers have lost history, as in a restore from a backup or a recovery of the
 * quorum. The servers then do not know what anybody has heard last: a check may have recovered and failed
 * again in the lost time. So earlier notifications, events and acknowledgements no longer count, and each
 * problem is told again once it is known to be still real.
 */
import type { Problem } from '../../../proto/schema/rpc/problems.ts';
import type { ToldAlert } from '../../state/fsm/notify/incidents.ts';
import type { State } from '../../state/fsm/state.ts';

/**
 * How long the problems from before the loss wait for their agents. Restored servers find out in about a
 * minute which hosts are gone. A host that was down already is told as soon as those hosts are, because no
 * agent will ever confirm its problem.
 */
export const confirmMs = { ofNode: 60_000, other: 90_000 };

/**
 * Whether something was told before the last loss of history. `offset` was the offset of the newest event at
 * that time.
 */
export function isBeforeLoss({ lostHistory }: Readonly<State>, offset: number): boolean {
  return offset < lostHistory.offset;
}

/**
 * Returns the alerts of an incident that a notification may list as failing. An alert from before the loss
 * may have recovered, so it is left out until it is told again. If all alerts are from before the loss, they
 * are all that is known.
 */
export function confirmedAlerts(state: Readonly<State>, alerts: readonly ToldAlert[]): readonly ToldAlert[] {
  if (state.lostHistory.offset === 0) return alerts;
  const confirmed = alerts.filter(({ notifiedOffset }) => !isBeforeLoss(state, notifiedOffset));
  return confirmed.length > 0 ? confirmed : alerts;
}

/**
 * Whether a problem that began with the event `offset` may have recovered at an unknown time, so that its
 * length is unknown.
 */
export function spansLoss({ lostHistory }: Readonly<State>, { offset }: Pick<Problem, 'offset'>): boolean {
  return lostHistory.offset > 0 && offset <= lostHistory.offset;
}

/**
 * Whether the problem is held back at `clusterMs` unless its agent has synced. A whole service waits through
 * its causes.
 */
export function needsConfirmation(
  { lostHistory }: Readonly<State>,
  problem: Problem,
  clusterMs: number,
): boolean {
  const waitMs = problem.kind === 'node' ? confirmMs.ofNode : confirmMs.other;
  if (lostHistory.offset === 0 || clusterMs >= lostHistory.clusterMs + waitMs) return false;
  return (
    problem.ended === null && problem.causes.length === 0 && problem.severityOffset <= lostHistory.offset
  );
}
