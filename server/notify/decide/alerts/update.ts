/**
 * Compares an alert that a receiver was told of with its problem, and reports what has changed to
 * `nextAlert`.
 */

import type { Severity } from '../../../../proto/schema/notify/config.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import type { IncidentHead, ToldAlert } from '../../../state/fsm/notify/incidents.ts';
import type { IndexedAlert } from '../reconcile/incident-index.ts';
import type { Pass } from '../reconcile/pass.ts';
import type { ReceiverInput } from '../reconcile/types.ts';
import type { Recipient } from '../routing/routing.ts';
import { currentDetails } from './details.ts';
import { continuesWithNextProblem, isOpen, nextAlert, problemOf } from './states.ts';

/** Returns the same object if nothing has changed. */
export function updatedAlert(
  pass: Pass,
  receiver: ReceiverInput,
  incident: IncidentHead,
  told: ToldAlert,
): ToldAlert {
  const { name, isForPeople, staysAcknowledged } = receiver;
  const problem = followedProblem(pass, incident, told);
  if (problem === undefined && !isOpen(told)) return told;
  const isMoved = problem !== undefined && hasMoved(pass, name, told, problem);
  const current = isMoved ? null : currentSeverity(pass, incident, told, problem);
  const { isSame, ...details } = currentDetails(pass, incident, told, problem, current);
  let next = told;
  if (!isSame || current !== told.current || isMoved)
    next = nextAlert(pass, name, next, { kind: 'problem changed', current, details });
  if (isMoved) next = nextAlert(pass, name, next, { kind: 'moved', isForPeople });
  if (staysAcknowledged && next.isAcknowledged && isOpen(next) && needsAttention(pass, name, next))
    next = nextAlert(pass, name, next, { kind: 'must page again' });
  return next;
}

/** Whether the problem of an open alert is neither suppressed nor acknowledged for its receiver. */
export function needsAttention(pass: Pass, receiver: string, told: ToldAlert): boolean {
  const problem = problemOf(pass, told);
  return pass.suppression(problem) === null && !pass.isAcknowledged(problem, receiver);
}

/**
 * Which problem is the alert about now? That is its own problem, or a later one of the same check or node if
 * the alert continues with that. Returns undefined if the servers have deleted the problem.
 */
function followedProblem(pass: Pass, incident: IncidentHead, told: ToldAlert): Problem | undefined {
  const own = pass.problem(told.problem);
  const newest = pass.newest(told.key);
  const continues = own === undefined || continuesWithNextProblem(incident, told);
  return continues && newest?.ended === null && !newest.isStarting ? newest : own;
}

/** Which severity does the problem have for this receiver? Returns null if it counts as ended. */
function currentSeverity(
  pass: Pass,
  incident: IncidentHead,
  told: ToldAlert,
  problem: Problem | undefined,
): Severity | null {
  if (problem?.ended !== null) return null;
  const { severity } = problem;
  if (severity === told.severity) return severity;
  // A mass failure ends for all its alerts together. A warning that remains of one is told by itself.
  if (severity === 'warning' && incident.kind === 'combined') return null;
  // For example, a receiver that gets only critical problems takes a warning for a recovery.
  // So does a pager that gets warnings for lack of others, or its incident would go on ringing.
  const follows = ({ receiver, route }: Recipient) => receiver === incident.receiver && !route.isLastResort;
  if (!pass.recipients(problem).some(follows)) return null;
  if (severity === 'critical' || told.flapping === 'no') return severity;
  // A check that flaps between critical and a warning is told as a warning only when it is steady.
  return pass.flapPhase(told) === 'no' ? severity : null;
}

/** Whether the receiver has got this warning as a critical problem in another incident. */
function hasMoved(pass: Pass, receiver: string, told: ToldAlert, problem: Problem): boolean {
  const isCritical = (other: IndexedAlert) =>
    other.incident.receiver === receiver && other.told.severity === 'critical' && isOpen(other.told);
  return told.severity === 'warning' && pass.alertsOf(problem).some(isCritical);
}
