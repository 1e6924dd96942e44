/**
 * Decides when `alert.opened`, `alert.changed` and `alert.resolved` are written. These events have no rules
 * of their own: the event log is one more receiver, with the default routes that send at once, and each of
 * its incidents is one alert.
 */

import type { ProblemEvidence } from '../../../../proto/schema/event.ts';
import { alertRoutesTo } from '../../../../proto/schema/notify/default-routes.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import type { Incident } from '../../../state/fsm/notify/incidents.ts';
import { canGrow, type SubscriberUpdate } from '../../../state/fsm/notify/subscriber-updates.ts';
import type { NotificationKind } from '../../notification.ts';
import { eventLogReceiver } from '../../notification.ts';
import { downMsOf } from '../../word/message-text.ts';
import { plainTitle } from '../../word/render.ts';
import { contentOf, endKindOf, newNotificationOf } from '../incidents/content.ts';
import { notifiedCause } from '../reasons/service-causes.ts';
import type { Pass } from '../reconcile/pass.ts';
import { affectedBy } from './affected.ts';
import { endOf, endWithoutProblem, subscriberUpdateOf } from './event-content.ts';

export const eventLogRoutes = alertRoutesTo([eventLogReceiver]);

/** Announces an incident of `eventLogReceiver`, or its end. */
export function alertUpdate(
  pass: Pass,
  incident: Incident,
  isEnd: boolean,
  heldKeys: Iterable<string>,
): SubscriberUpdate {
  const { problem: problemId, severity, alert } = incident.alerts[0]!;
  const name = `alert ${incident.id}`;
  const problem = pass.problem(problemId);
  if (problem === undefined) return endWithoutProblem(name);
  const Title = titleOfStep(pass, incident, isEnd);
  if (isEnd) return { ...endOf(pass, name, problem, alert), Title };
  const update = subscriberUpdateOf(name, { ...problem, status: alert.status }, severity);
  Object.assign(
    update.subject!.Evidence,
    affectedBy(pass, problem, heldKeys, listedIn(pass, name, problem)?.Affects),
  );
  return { ...update, Title };
}

/** Returns the title that a receiver with the default routes gets for the same step. */
function titleOfStep(pass: Pass, incident: Incident, isEnd: boolean): string {
  let told = incident.alerts[0]!;
  let kind: NotificationKind = told.flapping === 'yes' ? 'flapping' : 'firing';
  if (isEnd && told.severity === 'critical' && told.alert.status === 'warning') {
    // For such a receiver, the problem continues as a warning.
    const criticalMs = downMsOf(told.alert, pass.now.wallMs);
    const alert = { ...told.alert, resolvedWallMs: null, criticalMs };
    [kind, told] = ['firing', { ...told, alert }];
  } else if (isEnd) kind = endKindOf([told]);
  return plainTitle(pass.input.state.catalog, newNotificationOf(pass, incident, contentOf(kind, [told])));
}

/** Returns the update for an open alert whose problem now affects more than the event lists, or else null. */
export function additionTo(
  pass: Pass,
  incident: Incident,
  heldKeys: Iterable<string>,
): SubscriberUpdate | null {
  const problem = pass.problem(incident.alerts[0]!.problem);
  if (problem?.ended !== null || incident.alerts[0]!.severity !== 'critical') return null;
  const listed = listedIn(pass, `alert ${incident.id}`, problem);
  if (listed === undefined || !canGrow(listed)) return null;
  if (pass.suppression(problem) !== null) return null;
  const { Affects } = affectedBy(pass, problem, heldKeys, listed.Affects);
  return Affects?.length ? alertUpdate(pass, incident, false, heldKeys) : null;
}

/** Returns the evidence of the open alert, unless the next update would open the alert anew. */
function listedIn({ input: { state } }: Pass, name: string, problem: Problem): ProblemEvidence | undefined {
  const known = state.announced.get(name);
  if (known?.ServiceName !== problem.serviceName || known.Offset <= state.lostHistory.offset)
    return undefined;
  return known.Evidence as ProblemEvidence;
}

/**
 * Returns the key of the problem whose alert stands for this problem: its failed parent, or the check or host
 * that has taken a whole service down.
 */
export function standInOf(pass: Pass, problem: Problem): string | undefined {
  const { ended, paused, isStarting, severity, kind } = problem;
  if (ended !== null || paused !== '' || isStarting || severity !== 'critical') return undefined;
  const suppression = pass.suppression(problem);
  const parent = suppression?.parent;
  if (parent === undefined && (suppression !== null || kind !== 'service')) return undefined;
  const recipient = pass.recipient(problem, eventLogReceiver);
  if (recipient === undefined) return undefined;
  if (parent === undefined) {
    const hasAlert = pass.alertsOf(problem).some(({ incident }) => incident.receiver === eventLogReceiver);
    return hasAlert ? undefined : notifiedCause(pass, problem, recipient)?.key;
  }
  const isDue = pass.hasReached(pass.now.clusterMs + recipient.delayMs - problem.criticalMs);
  return isDue ? pass.input.state.problems.get(parent.node)?.get(parent.check)?.key : undefined;
}
