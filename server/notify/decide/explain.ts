/**
 * Explains to operators which receivers were notified of a problem, why others were not, and which receivers
 * would be notified if a check or node failed.
 */

import { ExpectedError } from '../../../proto/errors.ts';
import { forEachSliced } from '../../../proto/runtime/slices/lists.ts';
import type { Work } from '../../../proto/runtime/slices/scheduler.ts';
import type { Explanation } from '../../../proto/schema/api/notify.ts';
import { isReservedServiceId } from '../../../proto/schema/built-in-checks.ts';
import { affectsDiscovery, startPeriodOf } from '../../../proto/schema/check-labels.ts';
import { serfHealth } from '../../../proto/schema/constants.ts';
import { hasOnlyChecks } from '../../../proto/schema/node-kind.ts';
import type { NotifyConfig } from '../../../proto/schema/notify/settings.ts';
import type { Problem, ProblemNotifications } from '../../../proto/schema/rpc/problems.ts';
import { durationText } from '../../../proto/text/duration.ts';
import { joinNames } from '../../../proto/text/join-names.ts';
import { storedCheckId } from '../../../proto/text/plain-words.ts';
import { behind, cutOffWith, waitOf } from '../../state/fsm/causes/graph.ts';
import { isCausedBy } from '../../state/fsm/causes/held-back.ts';
import { missingInstances } from '../../state/fsm/problems/missing-instances.ts';
import { nodesOf } from '../../state/fsm/problems/services.ts';
import { durationsOf, isFailing, type ProblemRow } from '../../state/fsm/problems/state.ts';
import { problemSubjectOf, serviceSubject } from '../../state/fsm/problems/subject.ts';
import { namedOf } from '../../state/fsm/silences/planned-suppression.ts';
import type { State } from '../../state/fsm/state.ts';
import { recordsOf } from '../../state/fsm/tables/notify.ts';
import { type Now, never } from '../now.ts';
import type { FailedNotification, QueuedNotification } from '../records/records.ts';
import { listedTitle } from '../word/node-facts.ts';
import { notifiedCause, readyClusterMsOf, recordOf } from './alerts/pending.ts';
import { hasFurtherFinding } from './alerts/warnings.ts';
import { outageDefaults } from './incidents/outage-guard.ts';
import { suppressedBy } from './reasons/suppressions.ts';
import { IncidentIndex } from './reconcile/incident-index.ts';
import { withCutOff } from './reconcile/inherited-recipients.ts';
import { KnownProblems } from './reconcile/known-problems.ts';
import { Pass } from './reconcile/pass.ts';
import { notifiedOf } from './reconcile/types.ts';
import { instanceSubjects } from './routing/instance-subjects.ts';
import { forRoutes } from './routing/named-receivers.ts';
import type { Subject } from './routing/route-match.ts';
import {
  activeRecipient,
  type Recipient,
  recipientsOf,
  serviceRecipientsOf,
  waitMsOf,
} from './routing/routing.ts';
import { eventLogReceiver } from './subscribers/alert-events.ts';
import { counts } from './subscribers/problem-events.ts';

/**
 * Returns a function that tells, for any of the open `problems`, which receivers were notified, or why the
 * notification was held back. A receiver counts as notified once it has accepted the notification.
 */
export function* notificationsOf(
  state: Readonly<State>,
  problems: readonly Problem[],
  config: NotifyConfig | null,
  now: Now,
  namesParents = false,
): Work<(problem: Problem) => ProblemNotifications> {
  const previous = { atClusterMs: now.clusterMs, offset: state.events.last, sequence: 0 };
  const routing = config?.receivers.length ? config : { routes: [], outage: outageDefaults };
  const { incident, progress, flap } = notifiedOf(state.notify);
  const isConfirmed = ({ id }: Problem) => progress.get(id)?.suppressedBy !== 'unconfirmed';
  // The leader ends the suppression in the record when a check has its new result.
  const isRechecked = () => false;
  const input = { state, config: routing, receivers: [], logId: '', now, previous, isConfirmed, isRechecked };
  const copies = [...progress.values()].flatMap(({ ended }) => ended ?? []);
  const failed = recordsOf<FailedNotification>(state.notify, 'failed').map(({ notice }) => notice);
  const undelivered = new Set(
    [...recordsOf<QueuedNotification>(state.notify, 'notice'), ...failed]
      .filter(({ kind }) => ['firing', 'flapping', 'outage', 'summary'].includes(kind))
      .flatMap(({ receiver, incident, number, alerts }) => [
        ...(number === 1 ? [`${receiver} ${incident}`] : []),
        ...alerts.map(({ offset }) => `${receiver} ${offset}`),
      ]),
  );
  // The first pause comes after all records were read, so that no undelivered notification counts as
  // delivered.
  yield;
  const known = new KnownProblems();
  yield* forEachSliced([...copies, ...problems], (each) => each.kind === 'server' || known.set(each));
  const incidents = new IncidentIndex();
  for (const each of incident.values()) {
    incidents.put(each, true, () => {});
    yield;
  }
  const pass = new Pass(input, { problems: known, incidents, progress, flap });
  return (problem) => {
    const notified = new Set<string>();
    const waiting = new Set<string>();
    for (const {
      incident: { receiver, id },
      told,
    } of pass.alertsOf(problem)) {
      // A receiver that knows of a warning has not been told of an outage, or of a further finding.
      const isUntold =
        (told.severity === 'warning' && problem.severity === 'critical') ||
        hasFurtherFinding(progress.get(problem.id)?.warning, told);
      if (receiver === eventLogReceiver || isUntold) continue;
      const isWaiting =
        undelivered.has(`${receiver} ${id}`) || undelivered.has(`${receiver} ${told.alert.offset}`);
      (isWaiting ? waiting : notified).add(receiver);
    }
    const warning = problem.kind === 'server' ? state.serverWarnings.get(problem.offset) : undefined;
    for (const { name, sent } of warning?.receivers ?? []) (sent > 0 ? notified : waiting).add(name);
    // A receiver that was removed from the rules will get nothing.
    for (const name of waiting)
      if (!config?.receivers.some((each) => each.name === name)) waiting.delete(name);
    const withheld = withheldOf(pass, problem, notified, waiting, namesParents);
    return {
      ...listedTitle(state.catalog, problem),
      notified: [...notified].sort(),
      withheld,
      acknowledgedBy: pass.acknowledgedBy(problem) ?? '',
      isExpected: isExpected(pass, problem),
    };
  };
}

/**
 * Applies the rules of the `problem.*` events anew, so that lists are right even if the task that writes
 * these events is stuck.
 */
function isExpected(pass: Pass, problem: Problem): boolean {
  const suppressedBy = recordOf(pass, problem)?.suppressedBy;
  if (isPlanned(suppressedBy) || isCausedBySilencedRoot(pass, problem)) return true;
  return !pass.input.state.announced.has(`problem ${problem.id}`) && !counts(pass, problem);
}

function isPlanned(suppressedBy: string | null | undefined): boolean {
  return suppressedBy === 'silence' || suppressedBy === 'maintenance';
}

/** Lists show such a problem as a part of its root. */
function isCausedBySilencedRoot(pass: Pass, problem: Problem): boolean {
  if (problem.kind !== 'service') {
    const root = pass.suppression(problem)?.parent;
    return root?.isSilenced === true && isCausedBy(pass.input.state, problem, root);
  }
  // A service can also have failed instances elsewhere, which nobody has planned.
  if (pass.suppression(problem) === null) return false;
  const unplanned = pass.causes(problem).filter((cause) => !isPlanned(pass.suppression(cause)?.kind));
  return unplanned.length > 0 && unplanned.every((cause) => isCausedBySilencedRoot(pass, cause));
}

function withheldOf(
  pass: Pass,
  problem: Problem,
  notified: ReadonlySet<string>,
  waiting: ReadonlySet<string>,
  namesParents: boolean,
): ProblemNotifications['withheld'] {
  const suppression = pass.suppression(problem);
  if (suppression?.kind === 'parent') {
    // The notification is held back because a parent (the node, or something that the check depends on) is
    // down. Name the parent only if `namesParents` is set, because the API client's ACL token may not permit
    // reading the parent.
    return {
      reason: 'parent',
      text: namesParents
        ? `held back while ${suppression.reason}`
        : 'its node or something that it depends on is down or in maintenance',
    };
  }
  if (suppression !== null)
    return { reason: suppression.kind, text: `${suppression.kind.replace('_', ' ')}: ${suppression.reason}` };
  if (waiting.size > 0)
    return { reason: 'delivery', text: `not yet delivered to ${[...waiting].join(', ')}` };
  if (pass.input.config.routes.length === 0)
    return { reason: 'no_route', text: 'no receivers are configured' };
  if (problem.kind === 'server') return null;
  const all = pass.recipients(problem);
  const recipients = all.filter(
    (each) => !notified.has(each.receiver) && activeRecipient(all, each.receiver, pass.now.wallMs) === each,
  );
  if (recipients.length === 0) {
    if (notified.size > 0) return null;
    return {
      reason: 'no_route',
      text: all.length > 0 ? 'outside the hours of its routes' : 'no route matches',
    };
  }
  const by = pass.acknowledgedBy(problem);
  if (by !== null) return { reason: 'acknowledged', text: `acknowledged by ${by}` };
  const delayed = recipients.filter((recipient) => notifiedCause(pass, problem, recipient) === undefined);
  if (delayed.length === 0)
    return {
      reason: 'cause',
      text: `its cause is sent to ${recipients.map(({ receiver }) => receiver).join(', ')} instead`,
    };
  pass.changedRecords.set(problem.id, recordOf(pass, problem)!);
  const texts = delayed.map(({ receiver, route }) => {
    const leftMs = readyClusterMsOf(pass, problem, receiver, problem.severity) - pass.now.clusterMs;
    if (leftMs === never) return `${receiver} if it fails again`;
    return leftMs > 0
      ? `${receiver} in ${durationText(leftMs + route.groupWaitMs)}`
      : `${receiver} with the next message of its group`;
  });
  return { reason: 'delay', text: `delay: ${texts.join(', ')}` };
}

/**
 * Lists the receivers that would be notified if the given check failed. If `check` is '', lists them for a
 * failure of the node. Throws NOT_FOUND if the servers do not know that check or node.
 */
export function explain(
  state: Readonly<State>,
  config: NotifyConfig | null,
  { node, check }: Pick<Subject, 'node' | 'check'>,
  wallMs: number,
): Explanation {
  const row = state.catalog.check(node, check);
  const subject = knownSubject(state, node, check);
  const routes = config?.routes ?? [];
  const parentMs = waitOf(state, subject).verdictMs;
  const severities = subject.check === '' ? (['critical'] as const) : (['critical', 'warning'] as const);
  const receivers = severities.flatMap((severity) => {
    const own = recipientsOf(routes, forRoutes(state, subject), severity);
    const recipients = severity === 'critical' ? withBehind(state, routes, subject, own, wallMs) : own;
    // For each receiver, only the first route that is active at the time applies. A route without `hours` is
    // always active, so later routes to the same receiver can never apply and are left out.
    const reachable = recipients.filter(
      ({ receiver, route }, n) =>
        !recipients
          .slice(0, n)
          .some((each) => each.receiver === receiver && (each.route.hours === null || each.route === route)),
    );
    return reachable.map((recipient) => {
      const { receiver, route, delayMs, escalatesAfterMs } = recipient;
      return {
        Severity: severity,
        Receiver: receiver,
        Route: routes.indexOf(route),
        ...(route.nameable &&
          ({ Default: route.receivers.includes(receiver) ? 'default' : 'receivers' } as const)),
        AfterMs: Math.max(delayMs + escalatesAfterMs, parentMs) + route.groupWaitMs,
        Escalation: escalatesAfterMs > 0,
        RepeatMs: route.repeatMs,
        Group: route.group,
        Active: activeRecipient(recipients, receiver, wallMs) === recipient,
      };
    });
  });
  const problem = state.problems.get(node)?.get(subject.check);
  const criticalMs = problem && isCritical(problem) ? durationsOf(problem, state.clusterMs).criticalMs : 0;
  const named = { ...subject, name: subject.checkName };
  const suppression = suppressedBy(state, named, wallMs, undefined, criticalMs);
  return {
    Node: node,
    Check: check,
    Configured: (config?.receivers.length ?? 0) > 0,
    ...(config?.hasDefaultRoutes && { DefaultRoutes: true }),
    Suppressed: suppression === null ? '' : `${suppression.kind}: ${suppression.reason}`,
    StartPeriodMs: row === undefined ? 0 : startPeriodOf(row),
    Receivers: receivers,
    ServiceReceivers: serviceReceivers(state, routes, forRoutes(state, subject), wallMs),
  };
}

function isCritical(row: ProblemRow): boolean {
  return isFailing(row) && row.status !== 'warning';
}

/**
 * Adds the recipients of what would be cut off with the subject, and of the critical problems that it would
 * hold back. Those that are notified sooner than `own` come first.
 */
function withBehind(
  state: Readonly<State>,
  routes: NotifyConfig['routes'],
  subject: Subject,
  own: readonly Recipient[],
  wallMs: number,
): Recipient[] {
  const all = withCutOff(state, routes, { ...subject, offset: never }, own, wallMs);
  const inherited = all.slice(own.length).sort((a, b) => waitMsOf(a) - waitMsOf(b));
  const isSooner = (each: Recipient) => activeRecipient(all, each.receiver, wallMs) === each;
  const held = behind(state, subject)
    .flatMap(({ node, check }) => state.problems.get(node)?.get(check) ?? [])
    .filter(isCritical)
    .filter((row) => suppressedBy(state, namedOf(row.subject), wallMs) === null)
    .flatMap((row) => recipientsOf(routes, forRoutes(state, row.subject), 'critical'));
  return [...inherited.filter(isSooner), ...own, ...inherited, ...held];
}

/**
 * Returns the properties of a check or node that notification routes match on. This also works for a node
 * that has been shut down. Throws NOT_FOUND if the check or node is unknown.
 */
export function knownSubject(
  { catalog, absentNodes, problems }: Readonly<State>,
  node: string,
  id: string,
): Subject {
  const check = storedCheckId(id) === serfHealth ? '' : id;
  if (check === '' && hasOnlyChecks(catalog.node(node))) {
    const names = catalog.checksOf(node).map((row) => `${node}/${row.id}`);
    throw new ExpectedError(
      'BAD_REQUEST',
      `${node} has no agent, so only its checks can fail. Ask about one of them: ${joinNames(names)}`,
    );
  }
  const absent = absentNodes.get(node);
  if (absent !== undefined && catalog.check(node, check) === undefined) {
    const subject = check === '' ? absent.subject : problems.get(node)?.get(check)?.subject;
    if (subject !== undefined) return subject;
    throw new ExpectedError(
      'NOT_FOUND',
      `No check ${check} on ${node}: the node is down, so only its checks with a problem are known`,
    );
  }
  if (catalog.node(node) === undefined) throw new ExpectedError('NOT_FOUND', `No node ${node}`);
  if (check !== '' && catalog.check(node, check) === undefined)
    throw new ExpectedError('NOT_FOUND', `No check ${check} on ${node}`);
  return problemSubjectOf(catalog, node, check);
}

/**
 * Returns the receivers that are notified about the services that would lose an instance if the given check
 * or node failed.
 */
function serviceReceivers(
  state: Readonly<State>,
  routes: NotifyConfig['routes'],
  { node, check, receivers }: Subject,
  wallMs: number,
): string[] {
  const { catalog } = state;
  const row = catalog.check(node, check);
  if (row !== undefined && !affectsDiscovery(row)) return [];
  const services = [
    { node, check },
    ...cutOffWith(state, { node, check }).filter((each) => each.check === ''),
  ]
    .flatMap((each) => catalog.servicesOf(each.node))
    .filter(({ id }) => !isReservedServiceId(id) && (!row?.serviceId || row.serviceId === id));
  const names = [...new Map(services.map((service) => [service.name, service])).values()].flatMap(
    (service) => {
      const instances = catalog.discovery.of(service.name);
      const nodes = instances && nodesOf(instances, missingInstances(state, service.name));
      const subject = { ...serviceSubject({ catalog }, service), nodes, receivers };
      const recipients = serviceRecipientsOf(routes, subject, instanceSubjects(state, subject));
      return recipients
        .map(({ receiver }) => receiver)
        .filter((name) => activeRecipient(recipients, name, wallMs));
    },
  );
  return [...new Set(names)];
}
