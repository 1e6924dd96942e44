import { joinNames } from '../../../../proto/wording/join-names.ts';
import {
  type Incident,
  type IncidentHead,
  isOnlyNamed,
  type ToldAlert,
} from '../../../state/fsm/notify/incidents.ts';
import { deliveryOf } from '../../../state/fsm/notify/receipts.ts';
import { rowsOf } from '../../../state/fsm/problems/state.ts';
import { endedChecksText } from '../../../state/fsm/sites/texts.ts';
import { shortOutput, withResult } from '../../alert-list.ts';
import { earliest } from '../../now.ts';
import { combinedLane, summaryLane } from '../../records/records.ts';
import { commentLines, stillFailingText } from '../../word/context-text.ts';
import { downMsOf } from '../../word/message-text.ts';
import { changedWallMsOf, isFailingTarget } from '../alerts/details.ts';
import { isOpen, nextAlert, problemOf, stateOf } from '../alerts/states.ts';
import { needsAttention } from '../alerts/update.ts';
import { confirmedAlerts } from '../lost-history.ts';
import type { AlertSummary } from '../reconcile/alert-summary.ts';
import type { IndexedIncident } from '../reconcile/incident-index.ts';
import type { Pass } from '../reconcile/pass.ts';
import type { ReceiverInput } from '../reconcile/types.ts';
import {
  contentOf,
  contentWithCauses,
  endKindOf,
  failingContent,
  newNotificationOf,
  notify,
} from './content.ts';
import { correctionMs, endWaitMs, isRemoteReturn } from './follow-up-times.ts';
import { recentMs } from './mass-failure.ts';

/**
 * Limits how long the `partly_resolved` notification is postponed while more nodes or checks of an incident
 * keep recovering. The limit is a multiple of `group_interval`: with an interval of one minute, the
 * notification is sent at most 5 minutes after the first recovery.
 */
const recoveryIntervalsMax = 5;

/** Returns the alerts for whose summary `fits` is true. Call it only when a notification is due. */
function alertsWith(
  { incident, summaries }: IndexedIncident,
  fits: (summary: AlertSummary) => boolean,
): ToldAlert[] {
  return incident.alerts.filter((_, position) => fits(summaries.get(position)));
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
  // notification is still queued. This keeps the queue of a program short while that is down. The queue for
  // people becomes a summary, which must know of recoveries.
  if (isWaiting && incident.kind === 'combined' && !receiver.isForPeople) return incident;
  // A late message to people must not call down what has recovered. So the queue learns of each recovery at
  // once, also of one that would wait or that the route leaves out.
  const { outbox } = receiver;
  const isLate =
    receiver.isForPeople &&
    (outbox.isWaiting(summaryLane) || outbox.isCollecting || (isWaiting && outbox.isUnreachable));
  const hasEnded = isLate ? !incident.alerts.some(isOpen) : summary.recovered === incident.alerts.length;
  if (hasEnded) return resolve(pass, receiver, incident, isLate);
  // The end of a critical problem is told at once, whether the check is passing or a warning afterwards.
  if (incident.kind === 'single' && stateOf(incident.alerts[0]!) === 'improved')
    return correct(pass, indexed);
  // Any other message would be the first one, which only a route may send, and only after its delay.
  if (isOnlyNamed(incident)) return incident;
  const next = acknowledge(pass, receiver, indexed);
  if (next !== null) return next;
  const recovery = isLate ? resolvePartly(pass, indexed, 0) : null;
  if (recovery !== null) return recovery;
  // A message that is still queued takes the place of a reminder.
  if (isWaiting && isLate && pass.hasReached(incident.notifiedClusterMs + summary.repeatMs))
    return { ...incident, notifiedClusterMs: pass.now.clusterMs };
  if (isWaiting) return incident;
  const correctsClusterMs = Math.max(summary.outdatedClusterMs, incident.notifiedClusterMs + correctionMs);
  const changed =
    resolvePartly(pass, indexed) ??
    (pass.hasReached(correctsClusterMs) ? correct(pass, indexed) : repeat(pass, receiver, indexed));
  if (changed === null) refresh(pass, receiver, incident);
  return changed ?? incident;
}

/**
 * Adds the checks that failed and recovered while a remote host was unreachable to the text of its recovery.
 */
function withEndedChecks(pass: Pass, { kind }: IncidentHead, told: ToldAlert): ToldAlert {
  const { alert } = told;
  if (!isRemoteReturn(pass, alert)) return told;
  const offset = pass.problem(told.problem)?.severityOffset ?? alert.offset;
  const output = `${alert.output}\n${endedChecksText(rowsOf(pass.input.state, alert.node), offset)}`;
  return { ...told, alert: { ...alert, output: shortOutput(output.trim(), kind) } };
}

function tellsEnd(told: ToldAlert, isLate: boolean): boolean {
  return told.notifiesEnd || (isLate && stateOf(told) === 'recovered');
}

function resolve(pass: Pass, receiver: ReceiverInput, incident: Incident, isLate: boolean): Incident | null {
  const alerts = incident.alerts
    .filter((told) => tellsEnd(told, isLate))
    .map((told) => withEndedChecks(pass, incident, told));
  if (alerts.length === 0) return null;
  const content = contentOf(endKindOf(alerts), alerts);
  const ended = notify(pass, { ...incident, alerts, hasEnded: true }, content);
  return receiver.refreshResolvedMs > 0 ? ended : null;
}

/**
 * Sends `partly_resolved` when some nodes or checks of an incident have recovered while others still fail.
 * Without this notification, one host that stays down would hide the recovery of all other hosts.
 */
function resolvePartly(
  pass: Pass,
  indexed: IndexedIncident,
  intervalMs = indexed.summary.recoveryIntervalMs,
): Incident | null {
  const { incident, summary } = indexed;
  if (summary.recoveryIntervalMs === null || intervalMs === null || summary.recovered === 0) return null;
  const dueClusterMs = Math.min(
    summary.lastRecoveryClusterMs + intervalMs,
    summary.firstRecoveryClusterMs + recoveryIntervalsMax * intervalMs,
  );
  if (!pass.hasReached(dueClusterMs)) return null;
  const recovered = alertsWith(indexed, (each) => each.recovered > 0);
  const failing = confirmedAlerts(pass.input.state, incident.alerts.filter(isOpen));
  const gone = new Set(recovered);
  const next = { ...incident, alerts: incident.alerts.filter((told) => !gone.has(told)) };
  const listed = recovered.filter((told) => tellsEnd(told, intervalMs === 0));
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
function acknowledge(pass: Pass, receiver: ReceiverInput, indexed: IndexedIncident): Incident | null {
  const { incident, summary } = indexed;
  if (!summary.hasNewAcknowledgement || summary.needsAttention) return null;
  const added = new Set(alertsWith(indexed, (each) => each.hasNewAcknowledgement));
  const commentsOf = (told: ToldAlert) => pass.commentsFor(problemOf(pass, told), receiver.name, told);
  // A receiver that knows of an acknowledgement gets this message only for a further comment.
  const news = [...added].flatMap((told) =>
    told.isAcknowledged ? commentsOf(told) : pass.acknowledgementsFor(problemOf(pass, told), receiver.name),
  );
  // The state machine can forget an acknowledgement between two steps of a pass. The next pass then updates
  // the summary.
  if (news.length === 0) return null;
  const alerts = incident.alerts.map((told) =>
    added.has(told)
      ? nextAlert(pass, incident.receiver, told, { kind: 'told of the acknowledgement' })
      : told,
  );
  // No message follows the short recoveries of a flapping check, so "is critical" would be untrue most of the time.
  const shown = (told: ToldAlert) =>
    receiver.isForPeople && told.flapping === 'yes'
      ? { ...told, alert: { ...told.alert, status: 'flapping' } }
      : told;
  const listed = alerts.filter(isOpen).map(shown);
  const context = commentLines([...added].flatMap(commentsOf)).join('\n');
  return notify(
    pass,
    { ...incident, alerts },
    {
      ...contentOf('acknowledged', confirmedAlerts(pass.input.state, listed)),
      note: joinNames([...new Set(news.map(({ by }) => by))]),
      ...(context && { context }),
    },
  );
}

/**
 * Sends a correction when the last notification has become untrue: a critical problem is now only a warning,
 * or a flapping check now fails continuously.
 */
function correct(pass: Pass, { incident, summaries }: IndexedIncident): Incident {
  const listed: ToldAlert[] = [];
  const alerts = incident.alerts.map((told, position) => {
    const isImproved = stateOf(told) === 'improved';
    const keepsFailing = !isImproved && summaries.get(position).outdatedClusterMs <= pass.now.clusterMs;
    const kind = keepsFailing ? 'told that it keeps failing' : 'listed';
    const next = nextAlert(pass, incident.receiver, told, { kind });
    if (isImproved) {
      const alert = { ...told.alert, criticalMs: downMsOf(told.alert, changedWallMsOf(pass, told)) };
      listed.push({ ...next, alert });
    } else if (isOpen(next)) listed.push(next);
    return next;
  });
  return notify(pass, { ...incident, alerts }, failingContent(pass, incident, listed));
}

/** Sends a reminder when `repeat` has passed since the last notification. */
function repeat(pass: Pass, receiver: ReceiverInput, indexed: IndexedIncident): Incident | null {
  const { incident, summary } = indexed;
  if (!pass.hasReached(incident.notifiedClusterMs + summary.repeatMs)) return null;
  // The correction that is about to follow takes the place of this reminder.
  if (incident.alerts.some((told) => stateOf(told) === 'improved')) return null;
  // A new destination first gets `firing`, which may still wait for its delay.
  const knownOf = (each: Incident) =>
    each.alerts.filter((told) => deliveryOf(each, told, receiver.record) !== 'elsewhere');
  // So does a receiver whose last news was an acknowledgement that has ended since.
  const needsReminder = (told: ToldAlert) =>
    isOpen(told) && !told.isAcknowledged && needsAttention(pass, receiver.name, told);
  if (!knownOf(incident).some(needsReminder)) return null;
  const massFailureOf = massFailuresOf(pass, receiver);
  const main = massFailureOf(indexed);
  if (main !== undefined && main !== indexed) return { ...incident, notifiedClusterMs: pass.now.clusterMs };
  const others = main
    ? [...pass.before.incidents.values()].filter((each) => each !== main && massFailureOf(each) === main)
    : [];
  const alerts = incident.alerts.map((told) => nextAlert(pass, incident.receiver, told, { kind: 'listed' }));
  const open = [...others.flatMap((each) => knownOf(each.incident)), ...alerts].filter(
    (told) => told.current === told.severity,
  );
  // People are not reminded of what is acknowledged or in maintenance. A program may need the complete list.
  const listed = [...new Map(open.map((told) => [told.key, told])).values()].flatMap((told) => {
    if (!needsAttention(pass, receiver.name, told)) return receiver.isForPeople ? [] : told;
    const problem = problemOf(pass, told);
    const status = isFailingTarget(pass, told) ? problem.status : told.alert.status;
    return { ...told, alert: withResult({ ...told.alert, status }, problem, incident.kind) };
  });
  return notify(
    pass,
    { ...incident, alerts },
    { ...failingContent(pass, incident, listed, true), kind: 'repeat' },
  );
}

/**
 * Returns a function that finds the combined incident whose reminder also lists the alerts of an incident.
 * The first hosts of a mass failure have incidents of their own, but people need only one reminder of it all.
 */
function massFailuresOf(pass: Pass, { name, isForPeople }: ReceiverInput) {
  const beganClusterMs = ({ entries }: IndexedIncident) =>
    earliest(entries, ({ told }) => told.notifiedClusterMs);
  const covers = (mass: IndexedIncident, each: IndexedIncident) =>
    each.head.receiver === name &&
    each.summary.repeatMs === mass.summary.repeatMs &&
    beganClusterMs(each) >= beganClusterMs(mass) - recentMs &&
    beganClusterMs(each) <= mass.summary.addedClusterMs + recentMs;
  const all: IndexedIncident[] = [];
  for (const each of isForPeople ? pass.before.incidents.inLane(name, combinedLane) : [])
    if (!all.some((mass) => covers(mass, each))) all.push(each);
  return (each: IndexedIncident) => (all.includes(each) ? each : all.find((mass) => covers(mass, each)));
}

/**
 * Repeats the incident's current notification for a receiver that needs periodic repeats (Alertmanager). The
 * repeat is created every `refreshMs` after the newest notification, and also in a new leader's first pass.
 */
function refresh(pass: Pass, { refreshMs }: ReceiverInput, incident: Incident): void {
  if (refreshMs === null) return;
  const { notifiedClusterMs, hasEnded, alerts } = incident;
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
