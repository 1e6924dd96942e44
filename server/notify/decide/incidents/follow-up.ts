/**
 * Creates the follow-up notifications for problems that a receiver already knows: recoveries,
 * acknowledgements and reminders. Times are cluster time.
 */

import { isRemoteHost } from '../../../../proto/schema/catalog.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import { rowsOf } from '../../../state/fsm/problems/state.ts';
import { endedChecksText } from '../../../state/fsm/sites/texts.ts';
import type { Incident, ToldAlert } from '../../../state/fsm/tables/notify.ts';
import { alertBytes, shortOutput } from '../../alert-list.ts';
import { never } from '../../now.ts';
import { stillFailingText } from '../../word/context-text.ts';
import { downMsOf } from '../../word/message-text.ts';
import { lastingMs } from '../alerts/flapping.ts';
import { continuesWithNextProblem } from '../alerts/pending.ts';
import { endWaitMs, toldWarning } from '../alerts/warnings.ts';
import { confirmedAlerts } from '../lost-history.ts';
import type { AlertSummary } from '../reconcile/alert-summary.ts';
import { groupingFactsOf } from '../reconcile/alert-summary.ts';
import type { IndexedIncident } from '../reconcile/incident-index.ts';
import { inputOf } from '../reconcile/inputs.ts';
import type { Pass } from '../reconcile/pass.ts';
import type { ReceiverInput } from '../reconcile/types.ts';
import { activeRecipients, reminderMsOf } from '../routing/routing.ts';
import {
  alertOf,
  asListed,
  changedWallMsOf,
  contentOf,
  contentWithCauses,
  endKindOf,
  failingContent,
  hasImproved,
  newNotificationOf,
  notify,
} from './content.ts';

/** Time without a status change after which a check or node stops counting as flapping. */
const steadyMs = 300_000;
/**
 * The least time between a correction and the notification before it. Outages that share an incident and
 * improve to warnings also wait this long for each other.
 */
const correctionMs = 30_000;
/**
 * How long to collect recoveries before sending `partly_resolved` for an incident that combines problems from
 * several routes. Other incidents use the `group_interval` of their route.
 */
const combinedIntervalMs = 60_000;
/**
 * Limits how long the `partly_resolved` notification is postponed while more nodes or checks of an incident
 * keep recovering. The limit is a multiple of `group_interval`: with an interval of one minute, the
 * notification is sent at most 5 minutes after the first recovery.
 */
const recoveryIntervalsMax = 5;
/** The recovery of a remote host waits this long for the host's journal, so that it can list ended failures. */
const journalMs = 5_000;

type Head = Omit<Incident, 'members'>;

/**
 * Brings the stored state of a node, check or service in an open incident (its `current` and `alert` fields)
 * up to date with the current problems. Returns the same object if nothing has changed.
 */
export function updatedAlert(
  pass: Pass,
  receiver: ReceiverInput,
  incident: Head,
  told: ToldAlert,
): ToldAlert {
  const current = withWarning(pass, receiver, withCurrentProblem(pass, receiver, incident, told));
  return receiver.staysAcknowledged ? withoutEndedAcknowledgement(pass, current) : current;
}

/** Completes a warning that was told before the upgrade to 1.4. A backup of 1.4 can still hold one. */
function withWarning(pass: Pass, { name }: ReceiverInput, told: ToldAlert): ToldAlert {
  if (told.severity !== 'warning' || told.current !== 'warning' || told.warning) return told;
  return { ...told, warning: toldWarning(pass, problemOf(pass, told), name) };
}

/**
 * Makes PagerDuty page again after an acknowledgement has expired. PagerDuty never pages again for an
 * incident that was acknowledged, so this function marks the failure as ended in the old incident and removes
 * its link to the problem. The problem then opens a new incident.
 */
function withoutEndedAcknowledgement(pass: Pass, told: ToldAlert): ToldAlert {
  if (!told.isAcknowledged || told.current === null) return told;
  const problem = problemOf(pass, told);
  if (pass.acknowledgedBy(problem) !== null || pass.suppression(problem) !== null) return told;
  const alert = { ...told.alert, resolvedWallMs: pass.now.wallMs };
  return { ...told, key: '', problem: '', current: null, flapping: 'no', alert };
}

/** Whether a warning has left its incident, because the receiver got it as critical in another incident. */
function hasMoved(pass: Pass, incident: Head, told: ToldAlert, problem: Problem): boolean {
  if (told.severity !== 'warning') return false;
  return pass
    .alertsOf(problem)
    .some(
      (other) =>
        other.incident.receiver === incident.receiver &&
        other.told.severity === 'critical' &&
        other.told.current !== null,
    );
}

/** Whether the failure that the receiver was told of has ended. An outage also ends with a warning. */
function isOver(told: Pick<ToldAlert, 'severity' | 'current'>): boolean {
  return told.current === null || hasImproved(told);
}

function withCurrentProblem(
  pass: Pass,
  { isForPeople }: ReceiverInput,
  incident: Head,
  told: ToldAlert,
): ToldAlert {
  const { receiver, kind } = incident;
  const { clusterMs, wallMs } = pass.now;
  const own = pass.problem(told.problem);
  const newest = pass.newest(told.key);
  const continues = own === undefined || continuesWithNextProblem(incident, told);
  const problem = continues && newest?.ended === null && !newest.isStarting ? newest : own;
  // An open problem counts as ended for this receiver if no route selects its new severity. For example, the
  // problem is now a warning and the receiver gets only critical problems. A mass failure must end for all
  // its members together, so a warning that remains of it is told by itself.
  const isSelected = (open: Problem) =>
    open.severity === told.severity ||
    ((kind !== 'combined' || open.severity === 'critical') &&
      pass.recipients(open).some((recipient) => recipient.receiver === receiver));
  // While an outage is flapping, the warnings in between are recoveries that are not told yet.
  const isBetweenOutages = (open: Problem) =>
    told.flapping !== 'no' &&
    hasImproved({ severity: told.severity, current: open.severity }) &&
    (told.current === 'critical' || !pass.hasReached(told.changedClusterMs + steadyMs));
  const isMoved = problem !== undefined && hasMoved(pass, incident, told, problem);
  const isOpen = problem?.ended === null && !isMoved && isSelected(problem) && !isBetweenOutages(problem);
  const current = isOpen ? problem.severity : null;
  if (current === told.current && problem === undefined) return told;
  const isNowOver = isOver({ severity: told.severity, current });
  const isHidden = problem === undefined || (!isNowOver && pass.suppression(problem) !== null);
  // A message about other warnings of the group must not tell of an outage that is suppressed.
  const staysWarning = isHidden && told.severity === 'warning' && current === 'critical';
  const status = staysWarning ? 'warning' : (problem?.ended?.status ?? problem?.status ?? '');
  const isSame =
    current === told.current && status === told.alert.status && problem?.id === told.problem && !isMoved;
  const hasTurned = isNowOver !== isOver(told);
  // The times of the problem include its warnings, which must not lengthen an outage that is over.
  const hadWarning = problem?.severity === 'warning' || (problem && problem.failingMs > problem.criticalMs);
  const keepsTimes = hadWarning && told.severity === 'critical' && isOver(told);
  const goodMs = (told.alert.healthyMs ?? 0) + (hasTurned ? clusterMs - told.changedClusterMs : 0);
  const earlierHealthyMs = keepsTimes
    ? goodMs - (problem.healthyMs ?? 0)
    : healthyMsBefore(problem, told, own);
  const healthyMs = problem ? earlierHealthyMs + (problem.healthyMs ?? 0) : (told.alert.healthyMs ?? 0);
  if (isSame && healthyMs === (told.alert.healthyMs ?? 0)) return told;
  if (hasTurned) pass.countChange(receiver, told.key, told.severity);
  const output = isHidden ? told.alert.output : shortOutput(currentOutput(problem), kind);
  const endWallMs = keepsTimes ? changedWallMsOf(pass, told) : (problem?.ended?.atWallMs ?? wallMs);
  const resolvedWallMs = current === null ? Math.max(endWallMs, told.alert.sinceWallMs) : null;
  // Correct the start time in the alert when a host returns, because its agent may report that the host went
  // away earlier than the servers had noticed. For a reopened problem, that correction has reduced its
  // healthy time.
  const unnoticedMs = Math.max(0, -healthyMs);
  const realStartWallMs =
    status === 'alive' && earlierHealthyMs >= 0 ? problem!.sinceWallMs : Number.POSITIVE_INFINITY;
  const sinceWallMs = Math.min(told.alert.sinceWallMs - unnoticedMs, realStartWallMs);
  const isSteady =
    clusterMs - told.changedClusterMs >= steadyMs ||
    status === '' ||
    status === 'left' ||
    told.alert.status === 'missing';
  return {
    ...told,
    problem: problem?.id ?? told.problem,
    alert: {
      ...told.alert,
      status,
      output,
      sinceWallMs,
      resolvedWallMs,
      healthyMs: healthyMs + unnoticedMs,
    },
    earlierHealthyMs: earlierHealthyMs + unnoticedMs,
    current,
    changedClusterMs: hasTurned ? clusterMs : told.changedClusterMs,
    flapping: isSteady ? 'no' : told.flapping,
    // A program must close the warning that has moved. A person would take that message, which a chat shows
    // in green right after the critical one, for a recovery. The critical incident reports the real end. The
    // member loses its link to the check, so that the next warning of that check is notified as a new one.
    ...(isMoved && { notifiesEnd: told.notifiesEnd && !isForPeople, key: '', problem: '' }),
  };
}

/**
 * Returns for how many milliseconds a member of an incident was healthy before `problem` began. That is more
 * than zero only if the member had other problems before. `previous` is the problem that the member has
 * referred to until now.
 */
function healthyMsBefore(
  problem: Problem | undefined,
  told: ToldAlert,
  previous: Problem | undefined,
): number {
  if (problem === undefined || problem.id === told.problem) return told.earlierHealthyMs ?? 0;
  const endWallMs = told.alert.resolvedWallMs ?? previous?.ended?.atWallMs ?? problem.sinceWallMs;
  return (told.alert.healthyMs ?? 0) + Math.max(0, problem.sinceWallMs - endWallMs);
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

/**
 * Returns the problem that an entry of an incident refers to. Call it only for an entry that is still
 * failing, because only then does the problem always exist.
 */
function problemOf(pass: Pass, told: ToldAlert): Problem {
  return pass.problem(told.problem)!;
}

/** Returns what one member, in its current state, means for the follow-up notifications of its incident. */
export function summaryOf(pass: Pass, incident: Head, told: ToldAlert): AlertSummary {
  const { severity, current, flapping, changedClusterMs, alert, isAcknowledged } = told;
  const isFailing = current !== null;
  const endClusterMs = changedClusterMs + endWaitMs(told);
  const isRecovered =
    !isFailing &&
    (endClusterMs === changedClusterMs || pass.hasReached(endClusterMs)) &&
    (!isRemoteReturn(pass, alert) || pass.hasReached(changedClusterMs + journalMs)) &&
    (flapping === 'no' || isDeregistered(pass, alert) || pass.hasReached(changedClusterMs + steadyMs));
  return {
    recovered: isRecovered ? 1 : 0,
    firstRecoveryClusterMs: isRecovered ? endClusterMs : never,
    lastRecoveryClusterMs: isRecovered ? endClusterMs : -never,
    recoveryIntervalMs: isFailing ? recoveryIntervalMsOf(pass, incident, told) : null,
    needsAttention: isFailing && needsAttention(pass, told),
    ...groupingFactsOf(told),
    hasNewAcknowledgement:
      severity === current && !isAcknowledged && pass.acknowledgedBy(problemOf(pass, told)) !== null,
    outdatedClusterMs: isFailing ? outdatedClusterMsOf(pass, incident, told) : never,
    repeatMs: isFailing ? repeatMsOf(pass, incident, told) : never,
    addedClusterMs: told.notifiedClusterMs,
    bytes: incident.kind === 'single' ? 0 : alertBytes(told),
  };
}

function recoveryIntervalMsOf(pass: Pass, { kind, receiver }: Head, told: ToldAlert): number {
  const route = kind === 'group' ? pass.recipient(problemOf(pass, told), receiver)?.route : undefined;
  return route?.groupIntervalMs || combinedIntervalMs;
}

/** Returns the members for whose summary `fits` is true. Call it only when a notification is due. */
function alertsWith(
  { incident, summaries }: IndexedIncident,
  fits: (summary: AlertSummary) => boolean,
): ToldAlert[] {
  return incident.members.filter((_, position) => fits(summaries.get(position)));
}

function failingOf({ members: alerts }: Incident): ToldAlert[] {
  return alerts.filter(({ current }) => current !== null);
}

/**
 * Creates at most one follow-up notification for the incident. Returns the updated incident, or null if the
 * incident can be deleted.
 */
export function followUp(pass: Pass, receiver: ReceiverInput, indexed: IndexedIncident): Incident | null {
  const { incident, summary } = indexed;
  const isWaiting = receiver.outbox.isWaiting(incident.lane);
  if (incident.hasEnded) {
    if (!isWaiting) refresh(pass, receiver, incident);
    return pass.hasReached(incident.notifiedClusterMs + receiver.refreshResolvedMs) ? null : incident;
  }
  // Create no further notification for an incident that combines many problems while its previous
  // notification is still queued. This keeps the queue short when the receiver is down.
  if (isWaiting && incident.kind === 'combined') return incident;
  if (summary.recovered === incident.members.length) return resolve(pass, receiver, incident);
  // The end of an outage is told at once, whether the check is passing or a warning afterwards.
  if (incident.kind === 'single' && hasImproved(incident.members[0]!)) return correct(pass, indexed);
  const next = acknowledge(pass, indexed);
  if (next !== null || isWaiting) return next ?? incident;
  const correctsClusterMs = Math.max(summary.outdatedClusterMs, incident.notifiedClusterMs + correctionMs);
  const changed =
    resolvePartly(pass, indexed) ??
    (pass.hasReached(correctsClusterMs) ? correct(pass, indexed) : repeat(pass, indexed));
  if (changed === null) refresh(pass, receiver, incident);
  return changed ?? incident;
}

/**
 * Whether the service instance of this alert was deregistered. The incident of a flapping check then ends at
 * once, without the usual 5 minutes of waiting for the flapping to stop. A later message that the check is
 * steady again would seem to be about the instance that replaced the deregistered instance.
 */
function isDeregistered({ input, inputs }: Pass, { node, service }: ToldAlert['alert']): boolean {
  if (node !== '') inputs.add(inputOf('nodeSettings', node));
  const { catalog } = input.state;
  return (
    service !== '' && catalog.node(node)?.state === 'alive' && catalog.service(node, service) === undefined
  );
}

function isRemoteReturn({ input }: Pass, { node, status }: ToldAlert['alert']): boolean {
  return status === 'alive' && isRemoteHost(input.state.catalog.node(node));
}

/** Adds the checks that failed and recovered while a remote host was unreachable to the text of its recovery. */
function withEndedChecks(pass: Pass, { kind }: Head, told: ToldAlert): ToldAlert {
  const { alert } = told;
  if (!isRemoteReturn(pass, alert)) return told;
  const offset = pass.problem(told.problem)?.severityOffset ?? alert.offset;
  const output = `${alert.output}\n${endedChecksText(rowsOf(pass.input.state, alert.node), offset)}`;
  return { ...told, alert: { ...alert, output: shortOutput(output.trim(), kind) } };
}

function resolve(pass: Pass, receiver: ReceiverInput, incident: Incident): Incident | null {
  const alerts = incident.members
    .filter(({ notifiesEnd }) => notifiesEnd)
    .map((told) => withEndedChecks(pass, incident, told));
  if (alerts.length === 0) return null;
  const content = contentOf(endKindOf(alerts), alerts);
  const ended = notify(pass, { ...incident, members: alerts, hasEnded: true }, content);
  return receiver.refreshResolvedMs > 0 ? ended : null;
}

/**
 * Sends `partly_resolved` when some nodes or checks of an incident have recovered while others still fail.
 * Without this notification, one host that stays down would hide the recovery of all other hosts.
 */
function resolvePartly(pass: Pass, indexed: IndexedIncident): Incident | null {
  const { incident, summary } = indexed;
  const intervalMs = summary.recoveryIntervalMs;
  if (intervalMs === null || summary.recovered === 0) return null;
  const dueClusterMs = Math.min(
    summary.lastRecoveryClusterMs + intervalMs,
    summary.firstRecoveryClusterMs + recoveryIntervalsMax * intervalMs,
  );
  if (!pass.hasReached(dueClusterMs)) return null;
  const recovered = alertsWith(indexed, (each) => each.recovered > 0);
  const failing = confirmedAlerts(pass.input.state, failingOf(incident));
  const gone = new Set(recovered);
  const next = { ...incident, members: incident.members.filter((told) => !gone.has(told)) };
  const listed = recovered.filter(({ notifiesEnd }) => notifiesEnd);
  if (listed.length === 0) return next;
  const { severity, alerts, total } = contentOf('firing', failing);
  return notify(pass, next, {
    ...contentOf('partly_resolved', listed),
    severity: 'info',
    context: stillFailingText(
      pass.input.state.catalog,
      failing.map(({ alert }) => alert),
    ),
    open: { severity, alerts, total },
  });
}

/**
 * Tells the receiver that someone has acknowledged the incident. Sends nothing while any failure in the
 * incident is neither acknowledged nor suppressed.
 */
function acknowledge(pass: Pass, indexed: IndexedIncident): Incident | null {
  const { incident, summary } = indexed;
  if (!summary.hasNewAcknowledgement || summary.needsAttention) return null;
  const added = new Set(alertsWith(indexed, (each) => each.hasNewAcknowledgement));
  const [first] = added;
  const note = pass.acknowledgedBy(problemOf(pass, first!));
  // The state machine can forget an acknowledgement between two steps of a pass. The next pass then updates
  // the summary.
  if (note === null) return null;
  const alerts = incident.members.map((told) => (added.has(told) ? { ...told, isAcknowledged: true } : told));
  const listed = alerts.filter(({ current }) => current !== null);
  return notify(
    pass,
    { ...incident, members: alerts },
    { ...contentOf('acknowledged', confirmedAlerts(pass.input.state, listed)), note },
  );
}

function needsAttention(pass: Pass, told: ToldAlert): boolean {
  const problem = problemOf(pass, told);
  return pass.suppression(problem) === null && pass.acknowledgedBy(problem) === null;
}

/**
 * Returns from when on the last notification counts as untrue for a failing member; `never` if it is still
 * true.
 */
function outdatedClusterMsOf(pass: Pass, incident: Head, told: ToldAlert): number {
  const { severity, current, flapping, changedClusterMs } = told;
  if (hasImproved(told)) return changedClusterMs + correctionMs;
  if (flapping !== 'yes' || severity !== current) return never;
  const problem = problemOf(pass, told);
  const hasRoute = pass.recipients(problem).some(({ receiver }) => receiver === incident.receiver);
  const isOutsideHours = hasRoute && pass.recipient(problem, incident.receiver) === undefined;
  if (isOutsideHours || !needsAttention(pass, told)) return never;
  return changedClusterMs + lastingMs;
}

/**
 * Sends a correction when the last notification has become untrue: a critical problem is now only a warning,
 * or a flapping check now fails continuously.
 */
function correct(pass: Pass, indexed: IndexedIncident): Incident {
  const { incident } = indexed;
  const outdated = new Set(alertsWith(indexed, (each) => each.outdatedClusterMs <= pass.now.clusterMs));
  const alerts = incident.members.map((told): ToldAlert => {
    if (hasImproved(told)) return asListed(pass, incident.receiver, told);
    return outdated.has(told) ? { ...told, flapping: 'lasting' } : told;
  });
  const statesLength = (at: number) => hasImproved(incident.members[at]!);
  const listed = alerts
    .map((told, at) => {
      const criticalMs = downMsOf(told.alert, changedWallMsOf(pass, told));
      return statesLength(at) ? { ...told, alert: { ...told.alert, criticalMs } } : told;
    })
    .filter(({ current }) => current !== null);
  return notify(pass, { ...incident, members: alerts }, failingContent(pass, incident, listed));
}

/** Returns the interval of reminders for a failing member; `never` if it gets none. */
function repeatMsOf(pass: Pass, { receiver }: Head, told: ToldAlert): number {
  if (!needsAttention(pass, told)) return never;
  return reminderMsOf(activeRecipients(pass.recipients(problemOf(pass, told)), receiver, pass.now.wallMs));
}

function repeat(pass: Pass, { incident, summary }: IndexedIncident): Incident | null {
  if (!pass.hasReached(incident.notifiedClusterMs + summary.repeatMs)) return null;
  const alerts = incident.members.map((told) => asListed(pass, incident.receiver, told));
  const listed = failingOf({ ...incident, members: alerts }).map((told) =>
    needsAttention(pass, told)
      ? {
          ...told,
          alert: { ...told.alert, output: alertOf(problemOf(pass, told), incident.kind).output },
        }
      : told,
  );
  return notify(
    pass,
    { ...incident, members: alerts },
    { ...failingContent(pass, incident, listed), kind: 'repeat' },
  );
}

/**
 * Repeats the incident's current notification for a receiver that needs periodic repeats (Alertmanager). The
 * repeat is created every `refreshMs` after the newest notification, and also in a new leader's first pass.
 */
function refresh(pass: Pass, { refreshMs }: ReceiverInput, incident: Incident): void {
  if (refreshMs === null) return;
  const { notifiedClusterMs, hasEnded, members: alerts } = incident;
  const count = Math.floor((pass.input.previous.atClusterMs - notifiedClusterMs) / refreshMs);
  if (!pass.hasReached(notifiedClusterMs + (count + 1) * refreshMs)) return;
  // Alertmanager resolves every alert that the repeats leave out or show as ended.
  const stillWarns = { status: 'warning', resolvedWallMs: null };
  const open = alerts.map((each) =>
    endWaitMs(each) > 0 ? { ...each, alert: { ...each.alert, ...stillWarns } } : each,
  );
  const content = hasEnded ? contentOf('resolved', alerts) : contentWithCauses(pass, incident, open);
  pass.refreshes.push(newNotificationOf(pass, incident, content));
}
