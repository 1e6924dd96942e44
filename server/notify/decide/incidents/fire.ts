/** Adds pending alerts to a new or existing incident, and creates the notification about them. */

import { hash } from 'node:crypto';
import type { Incident, ToldAlert } from '../../../state/fsm/notify/incidents.ts';
import { deliveryOf, isOnlyElsewhere, reachesAny } from '../../../state/fsm/notify/receipts.ts';
import { alertBytes, alertBytesMax } from '../../alert-list.ts';
import { eventLogReceiver } from '../../notification.ts';
import { overText } from '../../word/context-text.ts';
import { isAboutNode } from '../../word/message-text.ts';
import { withCause } from '../../word/summary.ts';
import { newAlert } from '../alerts/new-alert.ts';
import { isNew, knows, type PendingAlert } from '../alerts/pending.ts';
import { isOpen, nextAlert, problemOf } from '../alerts/states.ts';
import { updatedAlert } from '../alerts/update.ts';
import type { Pass } from '../reconcile/pass.ts';
import type { AlertGroup } from '../reconcile/pending-queue.ts';
import type { ReceiverInput } from '../reconcile/types.ts';
import { contentOf, failingContent, notify } from './content.ts';
import { incidentAlertsMax } from './grouping.ts';
import { returnedLane } from './returned-nodes.ts';

/**
 * Creates the notification about a group of pending alerts, and returns a list that holds the updated
 * incident. A group without alerts only announces an outage. If fewer than `outage.min` of the outage's
 * problems are routed to this receiver, that message is skipped and the list is empty. `older` is the
 * result of `restOfOutage`.
 */
export function fire(
  pass: Pass,
  receiver: ReceiverInput,
  group: AlertGroup,
  older: readonly PendingAlert[],
): Incident[] {
  const before = group.incident?.alerts ?? [];
  const knownCount = group.pending.filter(
    ({ known }) => known && known.incident.id === group.incident?.id,
  ).length;
  const pending = rareFirst(group.pending).slice(0, incidentAlertsMax - before.length + knownCount);
  const added = fittingAlerts(pass, receiver, group, pending, before);
  const keys = new Set(added.map(({ key }) => key));
  const kept = before
    .filter(({ key }) => !keys.has(key))
    .map((each) => nextAlert(pass, receiver.name, each, { kind: 'listed' }));
  for (const { key } of kept) keys.add(key);
  const rest = older
    .filter(({ problem }) => !keys.has(problem.key))
    .slice(0, Math.max(0, incidentAlertsMax - keys.size));
  // This comes first, because each new alert marks its problem as told.
  if (pending.length === 0 && kept.filter(isOpen).length + rest.length < pass.input.config.outage.min)
    return [];
  // The receiver knows that these flap, and is told when they have failed for a minute.
  const isToldAsFlapping = (told: ToldAlert | undefined) => (told?.flapping ?? 'no') !== 'no';
  if (
    pending.length === 0 &&
    [...kept.filter(isOpen), ...rest.map(({ known }) => known?.told)].every(isToldAsFlapping)
  )
    return [];
  const others = fittingAlerts(pass, receiver, group, rest, [...added, ...kept]);
  const alerts = [...added, ...kept, ...others];
  const failing = alerts.filter(isOpen);
  const incident = {
    ...(group.incident ?? newIncident(pass, receiver.name, group, alerts[0]!)),
    scope: group.scope,
    alerts,
  };
  const isToldAsOver =
    group.lane === returnedLane ||
    (receiver.isForPeople &&
      isOverAlready(pass, group) &&
      alerts.length === pending.length &&
      alerts.every(({ flapping }) => flapping === 'no'));
  if (isToldAsOver && !receiver.needsStart && alerts.every(({ notifiesEnd }) => notifiesEnd))
    return tellAsOver(pass, receiver, incident);
  // An event has no text about the causes, which takes time to build.
  const content =
    receiver.name === eventLogReceiver
      ? contentOf('firing', failing)
      : failingContent(pass, incident, failing);
  // The end of a flapping alert waits, so its first message says that, also if this failure has lasted.
  const isFirst = (each: PendingAlert) =>
    isNew(each) || isOnlyElsewhere(each.known!.incident, each.known!.told, receiver.record);
  const isFlapping =
    content.kind === 'firing' && pending.every(isFirst) && failing.every(({ flapping }) => flapping !== 'no');
  if (!isFlapping)
    return [notify(pass, incident, { ...content, ...informedPlacesOf(pass, receiver, group) })];
  const kind = failing.every(({ flapping }) => flapping === 'yes') ? 'flapping' : 'firing';
  const context = [flappingText, content.context ?? []].flat().join('\n');
  const text = receiver.name !== eventLogReceiver && { context };
  return [notify(pass, incident, { ...content, kind, ...text })];
}

/** If a mail only repeats an incident for further recipients, the earlier recipients do not get it again. */
function informedPlacesOf(pass: Pass, { record }: ReceiverInput, { incident, pending }: AlertGroup) {
  const places = incident?.receipt?.places ?? [];
  const isRepeated = ({ problem, severity, known }: PendingAlert) =>
    known?.incident.id === incident!.id &&
    deliveryOf(known.incident, known.told, record) === 'elsewhere' &&
    knows(pass, problem, severity, known);
  const hasStayed = reachesAny(places, record);
  return hasStayed && pending.length > 0 && pending.every(isRepeated) ? { informedPlaces: places } : {};
}

const flappingText =
  'Further short failures and recoveries are not notified until it has been steady for 5 minutes';

/**
 * Whether the group would open an incident only about critical failures that have ended, as during a reboot.
 */
function isOverAlready(pass: Pass, { incident, pending }: AlertGroup): boolean {
  const isOver = ({ problem, severity }: PendingAlert) =>
    severity === 'critical' && pass.newest(problem.key)?.ended !== null;
  return incident === undefined && pending.length > 0 && pending.every(isOver);
}

/** Sends only the end of a new incident. A message that says "is down" would be untrue. */
function tellAsOver(pass: Pass, receiver: ReceiverInput, incident: Incident): Incident[] {
  const alerts = incident.alerts.map((told) => {
    const next = updatedAlert(pass, receiver, incident, told);
    return { ...next, alert: withCause(next.alert, told.alert) };
  });
  const nodes = alerts.length === 1 ? 'This node was down, and was' : 'These nodes were down, and were';
  const context = alerts.every(({ alert }) => isAboutNode(alert))
    ? `${nodes} back before that could be notified`
    : overText(alerts.map((told) => problemOf(pass, told)));
  notify(pass, { ...incident, alerts }, { ...contentOf('resolved', alerts), context });
  return [];
}

/**
 * Returns new alerts for as many of `pending` as fit into an incident that has the alerts `present`. The
 * others stay in the receiver's queue, and open another incident in the next pass.
 */
function fittingAlerts(
  pass: Pass,
  receiver: ReceiverInput,
  group: AlertGroup,
  pending: readonly PendingAlert[],
  present: readonly ToldAlert[],
): ToldAlert[] {
  if (group.kind === 'single' || pending.length === 0)
    return pending.map((each) => newAlert(pass, receiver, group, each));
  const byKey = new Map(present.map(({ key, alert }) => [key, alert]));
  let bytes = present.reduce((sum, told) => sum + alertBytes(told), 0);
  return pending.flatMap((each) => {
    const isFull = bytes >= alertBytesMax;
    const earlier = byKey.get(each.problem.key);
    if (isFull && earlier === undefined) return [];
    const told = newAlert(pass, receiver, group, each);
    if (!isFull) {
      bytes += alertBytes(told);
      return told;
    }
    // An alert that is told again stays in its incident, but must not grow by new names or labels.
    const { service, serviceName = '', check, name, labels } = earlier!;
    return { ...told, alert: { ...told.alert, service, serviceName, check, name, labels } };
  });
}

/**
 * Sorts critical problems first, and then the rarest check names first. A notification lists only its first
 * alerts, and one full disk must not be hidden among 200 failed nodes.
 */
function rareFirst(pending: readonly PendingAlert[]): PendingAlert[] {
  if (pending.length === 1) return [...pending];
  const byName = Map.groupBy(pending, ({ problem }) => problem.checkName);
  const sorted = [...byName.values()].sort((a, b) => a.length - b.length).flat();
  return sorted.sort((a, b) => Number(a.severity === 'warning') - Number(b.severity === 'warning'));
}

function newIncident(
  { input }: Pass,
  receiver: string,
  { kind, lane, scope }: AlertGroup,
  first: ToldAlert,
): Incident {
  // Use a hash instead of the names of the group (`lane`) and the outage (`scope`), because the incident id
  // is sent in HTTP and mail headers, which do not allow all characters.
  const digest = hash('sha256', `${lane} ${scope} ${input.previous.sequence}`);
  const id = `${input.logId.slice(0, 8)}-${first.alert.offset}-${digest.slice(0, 8)}`;
  return { id, receiver, kind, lane, scope, hasEnded: false, number: 0, notifiedClusterMs: 0, alerts: [] };
}
