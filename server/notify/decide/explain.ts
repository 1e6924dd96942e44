/** Answers `rollcall notify explain`: applies the leader's rules to a failure that would begin now. */

import { ExpectedError } from '../../../proto/errors.ts';
import type { Explanation } from '../../../proto/schema/api/notify.ts';
import { isReservedServiceId } from '../../../proto/schema/built-in-checks.ts';
import { affectsDiscovery, startPeriodOf } from '../../../proto/schema/check-labels.ts';
import { serfHealth } from '../../../proto/schema/constants.ts';
import { hasOnlyChecks } from '../../../proto/schema/node-kind.ts';
import type { NotifyConfig, Severity } from '../../../proto/schema/notify/config.ts';
import type { Problem } from '../../../proto/schema/rpc/problems.ts';
import { joinNames } from '../../../proto/wording/join-names.ts';
import { storedCheckId } from '../../../proto/wording/plain-words.ts';
import { behind, cutOffWith } from '../../state/fsm/causes/graph.ts';
import type { Failure } from '../../state/fsm/causes/parent-kind.ts';
import { listedProblem } from '../../state/fsm/problems/list.ts';
import { missingInstances } from '../../state/fsm/problems/missing-instances.ts';
import { nodesOf } from '../../state/fsm/problems/services.ts';
import type { ProblemRow } from '../../state/fsm/problems/state.ts';
import { durationsOf, isFailing } from '../../state/fsm/problems/state.ts';
import { problemSubjectOf, serviceSubject } from '../../state/fsm/problems/subject.ts';
import type { State } from '../../state/fsm/state.ts';
import { never } from '../now.ts';
import { forecastOf, previewInput } from './preview.ts';
import { suppressionOf } from './reasons/list.ts';
import { IncidentIndex } from './reconcile/incident-index.ts';
import { withInherited } from './reconcile/inherited-recipients.ts';
import { KnownProblems } from './reconcile/known-problems.ts';
import { Pass } from './reconcile/pass.ts';
import { notifiedOf } from './reconcile/types.ts';
import { instanceSubjects } from './routing/instance-subjects.ts';
import { forRoutes } from './routing/named-receivers.ts';
import type { Subject } from './routing/route-match.ts';
import type { Recipient } from './routing/routing.ts';
import {
  activeRecipient,
  activeRecipients,
  recipientsOf,
  recipientsWhile,
  reminderMsOf,
  serviceRecipientsOf,
  soonestOf,
} from './routing/routing.ts';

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
  const input = previewInput(state, config, { clusterMs: state.clusterMs, wallMs });
  // The failure would begin by itself, so only the records of other problems matter, and no open incident.
  const before = {
    ...notifiedOf(state.notify),
    problems: new KnownProblems(),
    incidents: new IncidentIndex(),
  };
  const pass = new Pass(input, before, suppressionOf);
  // The maintenance of a parent no longer holds back a problem that has been critical for long.
  const present = state.problems.get(node)?.get(subject.check);
  const criticalMs = present && isCritical(present) ? durationsOf(present, state.clusterMs).criticalMs : 0;
  const suppression = pass.suppression({ ...newProblem(subject, 'critical', wallMs), criticalMs });
  // The rows say what happens once nothing suppresses the problem.
  const unsuppressed = new Pass(input, before, () => null);
  const severities = subject.check === '' ? (['critical'] as const) : (['critical', 'warning'] as const);
  return {
    Node: node,
    Check: check,
    Configured: (config?.receivers.length ?? 0) > 0,
    ...(config?.hasDefaultRoutes && { DefaultRoutes: true }),
    Suppressed: suppression === null ? '' : `${suppression.kind}: ${suppression.reason}`,
    StartPeriodMs: row === undefined ? 0 : startPeriodOf(row),
    Receivers: severities.flatMap((severity) => {
      const problem = newProblem(subject, severity, wallMs);
      return rowsOf(unsuppressed, problem, recipientsOfNew(pass, problem));
    }),
    ServiceReceivers: serviceReceivers(state, input.config.routes, forRoutes(state, subject), wallMs),
  };
}

/** Returns a problem that begins at `wallMs`, after all events so far, and outside of a start period. */
function newProblem(subject: Subject, severity: Severity, wallMs: number): Problem {
  return {
    ...subject,
    ...{
      kind: subject.check === '' ? 'node' : 'check',
      key: '',
      id: '',
      severity,
      status: severity,
      output: '',
    },
    ...{ offset: never, severityOffset: never, sinceWallMs: wallMs, criticalSinceWallMs: null },
    ...{ failingMs: 0, criticalMs: 0, earlierMs: 0, paused: '', causes: [], ended: null },
    ...{ isStarting: false, startPeriodUntilWallMs: null, isMarked: false },
  };
}

/** A critical problem also has the recipients of the open critical problems that it would hold back. */
function recipientsOfNew(pass: Pass, problem: Problem): readonly Recipient[] {
  const { state, config, now } = pass.input;
  const own = recipientsOf(config.routes, forRoutes(state, problem), problem.severity);
  if (problem.severity === 'warning') return own;
  const children = behind(state, problem);
  // A root that lies behind this problem would give way to it.
  const wouldBeHeldBack = (child: Problem) => {
    const suppression = pass.suppression(child);
    const isRoot = ({ node, check }: Failure) =>
      suppression?.parent?.node === node && suppression.parent.check === check;
    return suppression === null || isRoot(problem) || children.some(isRoot);
  };
  return withInherited(pass, problem, own, () =>
    children
      .flatMap(({ node, check }) => state.problems.get(node)?.get(check) ?? [])
      .filter(isCritical)
      .map((row) => listedProblem(state, row, now))
      .filter(wouldBeHeldBack)
      // Assume that each of them lasts for the `delay` of its routes.
      .map((child) => ({ ...child, criticalMs: never })),
  );
}

function isCritical(row: ProblemRow): boolean {
  return isFailing(row) && row.status !== 'warning';
}

/** Returns a row for each route that the leader chooses for a receiver, now or at another hour. */
function rowsOf(pass: Pass, problem: Problem, recipients: readonly Recipient[]): Explanation['Receivers'] {
  const { config, receivers, now } = pass.input;
  const withHours = new Set(recipients.flatMap(({ route }) => (route.hours === null ? [] : route)));
  return recipients.flatMap((recipient) => {
    const { receiver, route, escalatesAfterMs } = recipient;
    const activeNow = activeRecipients(recipients, receiver, now.wallMs);
    const activeAtOtherHours = [route, ...withHours].map((other) =>
      recipientsWhile(
        recipients,
        receiver,
        (each) => each.hours === null || each === route || each === other,
      ),
    );
    const active = [activeNow, ...activeAtOtherHours].find((each) => soonestOf(each) === recipient);
    if (active === undefined) return [];
    const repeatMs = reminderMsOf(active, problem.severity);
    return {
      Severity: problem.severity,
      Receiver: receiver,
      Route: config.routes.indexOf(route),
      ...(route.nameable &&
        ({ Default: route.receivers.includes(receiver) ? 'default' : 'receivers' } as const)),
      AfterMs: forecastOf(pass, problem, recipient).leftMs,
      Escalation: escalatesAfterMs > 0,
      RepeatMs: repeatMs === never ? null : repeatMs,
      Group: receivers.find(({ name }) => name === receiver)?.ungrouped ? null : route.group,
      Active: active === activeNow,
    };
  });
}

/** A website or cron job cannot fail by itself, so a question about it means its check if it has only one. */
export function withOnlyCheck({ catalog }: Readonly<State>, which: Pick<Subject, 'node' | 'check'>) {
  if (which.check !== '' || !hasOnlyChecks(catalog.node(which.node))) return which;
  const own = catalog.checksOf(which.node).filter(({ id }) => !id.startsWith('_'));
  return own.length === 1 ? { node: which.node, check: own[0]!.id } : which;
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
