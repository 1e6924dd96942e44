/** Builds the content of a notification from the alerts of an incident. */

import { builtInChecks } from '../../../../proto/schema/built-in-checks.ts';
import type { Problem, ProblemSubject } from '../../../../proto/schema/rpc/problems.ts';
import { joinNames } from '../../../../proto/wording/join-names.ts';
import { isCausedBy } from '../../../state/fsm/causes/held-back.ts';
import type { Incident, ToldAlert } from '../../../state/fsm/notify/incidents.ts';
import type { NewNotification, QueuedNotification } from '../../../state/fsm/notify/notifications.ts';
import { mayStateDurations } from '../../../state/fsm/unconfirmed-stop.ts';
import { alertsPerHost, hostOfAlert, namedAlertsMax, orderedAlerts, withResult } from '../../alert-list.ts';
import { type Alert, alertsMax, eventLogReceiver, type NotificationKind } from '../../notification.ts';
import {
  causeLines,
  commentLines,
  commonMeta,
  heldBackLines,
  kubernetesLines,
  limitedLines,
  noteLines,
  overText,
  problemLines,
  releaseLines,
} from '../../word/context-text.ts';
import { downMsOf, isAboutNode } from '../../word/message-text.ts';
import { changedWallMsOf } from '../alerts/details.ts';
import { confirmedAlerts, spansLoss } from '../lost-history.ts';
import { cutOffSubjects, problemsHeldBy } from '../reconcile/inherited-recipients.ts';
import type { Pass } from '../reconcile/pass.ts';
import { instancesLostWith } from '../routing/instance-subjects.ts';
import { forRoutes } from '../routing/named-receivers.ts';
import { isActive } from '../routing/route-hours.ts';
import { activeRecipient, recipientsOf } from '../routing/routing.ts';

type Content = Pick<
  QueuedNotification,
  'kind' | 'severity' | 'alerts' | 'total' | 'note' | 'context' | 'open' | 'hasNoAckLink' | 'informedPlaces'
> & {
  /** The alerts that `alerts` leaves out. */
  readonly unlisted?: readonly Alert[];
};

/** How many alerts a notification stores that may become a part of a summary. */
const storedAlertsMax = 200;

/**
 * Chooses the alerts that a notification lists. The title is built from these alerts only, and must also be
 * true of the others. So the list has an example of each check name and status, and the ended alert that was
 * failing longest. A host with many check names gets only a few examples, so that there is room for the other
 * hosts.
 */
function listedAlerts(all: readonly Alert[]): Alert[] {
  const isHealthy = ({ status }: Alert) => Number(status === 'passing' || status === 'alive');
  const sorted = orderedAlerts(all, isHealthy);
  if (sorted.length <= alertsMax) return sorted;
  const longest = sorted.reduce((a, b) => (downMsOf(b, 0) > downMsOf(a, 0) ? b : a));
  const examples = [...Map.groupBy(sorted, ({ name, status }) => `${status} ${name}`).values()].map(
    (same) => same[0]!,
  );
  const firstOfEach = (keyOf: (alert: Alert) => string, count: number) =>
    [...Map.groupBy(examples, keyOf).values()].flatMap((same) => same.slice(0, count));
  const preferred = new Set([
    longest,
    ...examples.filter(isAboutNode),
    ...firstOfEach(({ status, node }) => `${status} ${node === ''}`, 1),
    ...sorted.slice(0, namedAlertsMax),
    ...firstOfEach(hostOfAlert, alertsPerHost),
    ...sorted,
  ]);
  const chosen = new Set([...preferred].slice(0, alertsMax));
  return sorted.filter((alert) => chosen.has(alert));
}

export function contentOf(kind: NotificationKind, alerts: readonly ToldAlert[]): Content {
  const listed = listedAlerts(alerts.map(({ alert }) => alert));
  // Use the severity that the receiver was told about rather than the current one, so that the notification
  // about the end of a problem has the same severity as the one about its start.
  const isCritical = alerts.some(({ severity }) => severity === 'critical');
  const unlisted = alerts
    .slice(0, storedAlertsMax)
    .flatMap(({ alert }) => (listed.includes(alert) ? [] : alert));
  return {
    kind,
    severity: isCritical ? 'critical' : 'warning',
    alerts: listed,
    unlisted,
    total: alerts.length,
  };
}

/** Returns the kind of the notification that tells of the end of these alerts. */
export function endKindOf(alerts: readonly ToldAlert[]): NotificationKind {
  const isSteady = ({ flapping, alert }: ToldAlert) =>
    flapping === 'yes' && ['passing', 'alive'].includes(alert.status);
  return alerts.every(isSteady) ? 'steady' : 'resolved';
}

/**
 * Returns what the notification about `root` names as affected, as far as the receiver's routes select it. A
 * receiver that selects the root itself reads of the problems that the root has caused, of a failed
 * host's services, and of the targets that are cut off. Any other receiver reads why it is told: of all its
 * problems that the root holds back or cuts off.
 */
function standsFor(pass: Pass, receiver: string, root: Problem): ProblemSubject[] {
  const { state, config } = pass.input;
  const { wallMs } = pass.now;
  const isSelected = (subject: ProblemSubject) =>
    activeRecipient(recipientsOf(config.routes, subject, 'critical'), receiver, wallMs) !== undefined;
  const { subjects, instances } = cutOffSubjects(state, root, wallMs);
  const cutOff = new Set(subjects.map(({ node, check }) => `${node}/${check}`));
  const held = problemsHeldBy(pass, root).filter(
    (each) => !cutOff.has(`${each.node}/${each.check}`) && pass.recipient(each, receiver),
  );
  const selected = subjects.filter(isSelected);
  const hosts = new Set(selected.flatMap(({ node, check }) => (check === '' ? node : [])));
  const own = root.kind === 'node' ? instancesLostWith(state, root) : [];
  const targets = selected.flatMap((each) =>
    state.applied.targets.has(each.node) ? { ...each, check: '' } : [],
  );
  const all = isSelected(forRoutes(state, root))
    ? [
        ...own.map((each) => ({ ...each, node: '' })),
        ...targets,
        ...held.filter((each) => isCausedBy(state, each, root)),
      ]
    : [...held, ...selected, ...instances.filter((each) => !hosts.has(each.node) && isSelected(each))];
  // The check or instance of a service says more than the whole service.
  const named = new Set(all.flatMap(({ node, serviceName }) => (node === '' ? [] : serviceName)));
  return all.filter(({ node, serviceName }) => node !== '' || !named.has(serviceName));
}

/**
 * Lets a message about a critical problem that has become a warning count from that change. The stored
 * alert keeps its start, so that the recovery gives the length of the whole problem.
 */
function sinceImprovement(pass: Pass, told: ToldAlert): ToldAlert {
  const { current, changedClusterMs, notifiedClusterMs } = told;
  if (current !== 'warning' || changedClusterMs <= notifiedClusterMs) return told;
  if (pass.problem(told.problem)?.criticalSinceWallMs == null) return told;
  return { ...told, alert: { ...told.alert, sinceWallMs: changedWallMsOf(pass, told), healthyMs: 0 } };
}

/** A warning can be open for weeks, so each message about its group says what is wrong now. */
function withCurrentWarning(pass: Pass, told: ToldAlert, kind: Incident['kind']): ToldAlert {
  const problem = told.current === 'warning' ? pass.problem(told.problem) : undefined;
  if (problem === undefined || pass.suppression(problem) !== null) return told;
  return { ...told, alert: withResult(told.alert, problem, kind) };
}

/** Builds the content of a `firing` or `outage` notification, including what is known about the cause. */
export function failingContent(
  pass: Pass,
  incident: Incident,
  failing: readonly ToldAlert[],
  isReminder = false,
): Content {
  return contentWithCauses(pass, incident, confirmedAlerts(pass.input.state, failing), isReminder);
}

/** Like `failingContent`, but also lists the alerts that no agent has confirmed since a restore. */
export function contentWithCauses(
  pass: Pass,
  { scope, receiver, kind }: Incident,
  all: readonly ToldAlert[],
  isReminder = false,
): Content {
  const { state } = pass.input;
  const { wallMs } = pass.now;
  const alerts = all.map((told) => withCurrentWarning(pass, sinceImprovement(pass, told), kind));
  const only = alerts.length === 1 ? pass.problem(alerts[0]!.problem) : undefined;
  const causes = causeLines({
    failures: alerts.map(({ problem: id, alert }) => {
      const problem = scope === '' ? undefined : pass.problem(id);
      const root = problem && pass.suppression(problem)?.parent;
      const isCause = root !== undefined && isCausedBy(state, problem!, root);
      return { node: alert.node, parent: pass.record(id)?.parent ?? '', isCause };
    }),
    meta: commonMeta(state.catalog, new Set(alerts.map(({ alert }) => alert.node))),
  });
  const unacknowledged = alerts.flatMap((each) =>
    each.isAcknowledged ? [] : (pass.problem(each.problem) ?? []),
  );
  // No agent renews the explanation of a failed host, which may have returned and failed again in the lost
  // time.
  const isOutdated = alerts.some(({ alert }) => isAboutNode(alert) && spansLoss(state, alert));
  const listed = new Set(alerts.map(({ alert }) => `${alert.node}/${alert.check}`));
  const held = alerts
    .slice(0, alertsMax)
    .flatMap(({ problem, current }) => (current === 'critical' ? (pass.problem(problem) ?? []) : []))
    .flatMap((root) => standsFor(pass, receiver, root))
    .filter(
      ({ node, check, serviceName }) =>
        (check === '' && serviceName !== '') || !listed.has(`${node}/${check}`),
    );
  // Notes are not meant for a receiver that is told of a root only because of what that root holds back.
  const isOwn = (problem: Problem | undefined) =>
    problem !== undefined &&
    pass.recipients(problem).some((each) => each.receiver === receiver && !each.isInherited);
  // A receiver that is told of another team's root, such as a customer's chat, must not stop that team's
  // escalation.
  const isForOthers = ({ problem: id }: ToldAlert) => {
    const problem = pass.problem(id);
    if (problem === undefined || isOwn(problem)) return false;
    const direct = pass.recipients(problem).filter((each) => !each.isInherited);
    return direct.some((each) => each.receiver !== eventLogReceiver && isActive(each.route.hours, wallMs));
  };
  const given = only && alerts[0]!.isAcknowledged ? pass.acknowledgementsFor(only, receiver) : [];
  const ofOthers =
    only && !alerts[0]!.isAcknowledged && pass.isGeneral(receiver) ? pass.acknowledgements(only) : [];
  const works = alerts.flatMap(({ problem: id }) => {
    const reason = pass.record(id)?.maintenance;
    return reason !== undefined && pass.problem(id)?.ended === null && isOwn(pass.problem(id)) ? reason : [];
  });
  const context = [
    ...(given.length > 0 ? [`Acknowledged by ${joinNames(given.map(({ by }) => by))}`] : []),
    ...(given.length > 0 ? commentLines(pass.commentsFor(only!, receiver)) : []),
    ...limitedLines(ofOthers),
    ...(only?.ended ? [overText([only])] : []),
    ...heldBackLines(state.catalog, held),
    ...releaseLines(state, unacknowledged, (ended, problem) => pass.concerns(ended, problem, receiver)),
    ...(isOutdated
      ? ['These details may be out of date, because the servers have lost their latest events']
      : []),
    ...causes,
    ...(works.length > 0 ? [afterMaintenanceText(works)] : []),
    ...kubernetesLines(
      state,
      alerts.map(({ alert }) => alert),
      held.length > 0,
    ),
    ...(only ? problemLines(state, only, wallMs, isReminder, isOwn(only)) : []),
    ...noteLines(
      state.catalog,
      alerts.slice(0, alertsMax).flatMap(({ problem, alert }) => (isOwn(pass.problem(problem)) ? alert : [])),
    ),
  ].join('\n');
  return {
    ...contentOf(scope === '' ? 'firing' : 'outage', alerts),
    ...(only &&
      pass.suppression(only) === null && {
        alerts: [withResult(alerts[0]!.alert, only, 'single')],
      }),
    ...(scope !== '' && { note: scope }),
    ...(context !== '' && { context }),
    ...(alerts.some(isForOthers) && { hasNoAckLink: true }),
  };
}

/** Leaves out the sentence that Consul stores in place of a missing reason. */
function afterMaintenanceText(reasons: readonly string[]): string {
  const defaults: string[] = [builtInChecks.nodeMaintenance.notes, builtInChecks.serviceMaintenance.notes];
  const given = joinNames([...new Set(reasons)].filter((reason) => !defaults.includes(reason)));
  return `Still failing after maintenance${given && `: ${given}`}`;
}

export function newNotificationOf(
  { now, input }: Pass,
  { id, receiver, lane, number }: Incident,
  { unlisted = [], ...content }: Content,
): NewNotification {
  // A summary must know of each alert whether it has ended.
  const mayBeSummarized =
    unlisted.length > 0 &&
    input.receivers.some((each) => each.name === receiver && each.isForPeople && each.outbox.count > 0);
  const alerts = mayBeSummarized ? [...content.alerts, ...unlisted] : content.alerts;
  const queued = { ...content, alerts, receiver, lane, number, incident: id, createdWallMs: now.wallMs };
  if (
    mayStateDurations(input.state, now.wallMs) &&
    ![...content.alerts, ...(content.open?.alerts ?? [])].some((alert) => spansLoss(input.state, alert))
  )
    return queued;
  return { ...withoutDurations(queued), ...(queued.open && { open: withoutDurations(queued.open) }) };
}

function withoutDurations<Part extends Pick<Content, 'alerts'>>(part: Part): Part {
  return { ...part, alerts: part.alerts.map((alert) => ({ ...alert, isDurationUncertain: true })) };
}

/** Adds the incident's next notification to `pass.notifications`, and returns the updated incident. */
export function notify(pass: Pass, incident: Incident, content: Content): Incident {
  const next = { ...incident, number: incident.number + 1, notifiedClusterMs: pass.now.clusterMs };
  pass.notifications.push(newNotificationOf(pass, next, content));
  return next;
}
