/** Says for the state of one alert when its incident needs a follow-up. `follow-up.ts` sends these. */

import { isRemoteHost } from '../../../../proto/schema/catalog.ts';
import { lastingClusterMsOf } from '../../../state/fsm/notify/flaps.ts';
import type { IncidentHead, ToldAlert } from '../../../state/fsm/notify/incidents.ts';
import { isOnlyElsewhere } from '../../../state/fsm/notify/receipts.ts';
import { alertBytes } from '../../alert-list.ts';
import { never } from '../../now.ts';
import { isOpen, problemOf, stateOf } from '../alerts/states.ts';
import { needsAttention } from '../alerts/update.ts';
import type { AlertSummary } from '../reconcile/alert-summary.ts';
import { groupingFactsOf, noAlerts } from '../reconcile/alert-summary.ts';
import type { Pass } from '../reconcile/pass.ts';
import { activeRecipients, reminderMsOf, soonestOf } from '../routing/routing.ts';

/**
 * The least time between a correction and the notification before it. Critical problems that share an
 * incident and improve to warnings also wait this long for each other.
 */
export const correctionMs = 30_000;
/**
 * How long recoveries are collected for `partly_resolved` if no `group_interval` applies, as in a mass
 * failure.
 */
const combinedIntervalMs = 60_000;
/**
 * The recovery of a remote host waits this long for the host's journal, so that it can list ended failures.
 */
const journalMs = 5_000;

export function summaryOf(pass: Pass, incident: IncidentHead, told: ToldAlert): AlertSummary {
  const summary = {
    ...noAlerts,
    ...groupingFactsOf(told),
    addedClusterMs: told.notifiedClusterMs,
    bytes: incident.kind === 'single' ? 0 : alertBytes(told),
  };
  if (!isOpen(told)) {
    if (!mayTellEnd(pass, told)) return summary;
    const endClusterMs = told.changedClusterMs + endWaitMs(told);
    return {
      ...summary,
      recovered: 1,
      firstRecoveryClusterMs: endClusterMs,
      lastRecoveryClusterMs: endClusterMs,
    };
  }
  const state = stateOf(told);
  const problem = problemOf(pass, told);
  const active = activeRecipients(pass.recipients(problem), incident.receiver, pass.now.wallMs);
  const isUnattended = needsAttention(pass, incident.receiver, told);
  const mayBeAcknowledged = state === 'firing' || (state === 'flapping' && !told.isAcknowledged);
  // People acknowledge first, and add what they have found later.
  const hasNewComment = told.isAcknowledged && pass.commentsFor(problem, incident.receiver, told).length > 0;
  return {
    ...summary,
    recoveryIntervalMs:
      (incident.kind === 'group' && soonestOf(active)?.route.groupIntervalMs) || combinedIntervalMs,
    needsAttention: isUnattended,
    hasNewAcknowledgement:
      hasNewComment || (mayBeAcknowledged && pass.isAcknowledged(problem, incident.receiver)),
    outdatedClusterMs: outdatedClusterMsOf(pass, incident, told),
    // A warning that has become critical waits for its first message, which must not be a reminder.
    repeatMs: isUnattended && state !== 'worsened' ? reminderMsOf(active, problem.severity) : never,
  };
}

/** Whether nothing is left for which the end of a `recovered` or `replaced` alert waits. */
function mayTellEnd(pass: Pass, told: ToldAlert): boolean {
  const hasLasted = (waitMs: number) => waitMs === 0 || pass.hasReached(told.changedClusterMs + waitMs);
  return (
    hasLasted(endWaitMs(told)) &&
    (!isRemoteReturn(pass, told.alert) || hasLasted(journalMs)) &&
    (told.flapping === 'no' || pass.flapPhase(told) === 'no')
  );
}

/**
 * Returns for how many milliseconds the end of a warning waits, by default 15 minutes. Many critical problems
 * end through a short warning, so such a warning waits no longer than it has lasted.
 */
export function endWaitMs(told: ToldAlert): number {
  const { warning, alert, changedClusterMs } = told;
  if (warning === undefined || alert.status !== 'passing' || stateOf(told) === 'replaced') return 0;
  return Math.min(warning.endsAfterMs, changedClusterMs - (warning.improvedClusterMs ?? -never));
}

export function isRemoteReturn({ input }: Pass, { node, status }: ToldAlert['alert']): boolean {
  return status === 'alive' && isRemoteHost(input.state.catalog.node(node));
}

/** Returns from when on the last notification must be corrected; `never` if it is still true. */
function outdatedClusterMsOf(pass: Pass, incident: IncidentHead, told: ToldAlert): number {
  const { receiver } = incident;
  const state = stateOf(told);
  if (state === 'improved') return told.changedClusterMs + correctionMs;
  if (state !== 'flapping') return never;
  const problem = problemOf(pass, told);
  const hasRoute = pass.recipients(problem).some((each) => each.receiver === receiver);
  const isOutsideHours = hasRoute && pass.recipient(problem, receiver) === undefined;
  // At a new destination, the correction would be the first message, which only a route may send.
  const record = pass.input.receivers.find(({ name }) => name === receiver)?.record;
  if (!hasRoute && isOnlyElsewhere(incident, told, record)) return never;
  return isOutsideHours || !needsAttention(pass, receiver, told)
    ? never
    : lastingClusterMsOf(pass.failures(told));
}
