/** Finds the receivers that are told about a problem because their routes select what it holds back. */

import type { RouteConfig } from '../../../../proto/schema/notify/config.ts';
import type { Problem, ProblemSubject } from '../../../../proto/schema/rpc/problems.ts';
import { servicesOn } from '../../../state/fsm/causes/declared.ts';
import { behind, cutOffWith } from '../../../state/fsm/causes/graph.ts';
import type { Failure } from '../../../state/fsm/causes/parent-kind.ts';
import { noChanges } from '../../../state/fsm/problems/change-feed.ts';
import { problemSubjectOf } from '../../../state/fsm/problems/subject.ts';
import { namedOf, plannedOf } from '../../../state/fsm/silences/planned-suppression.ts';
import { withSite } from '../../../state/fsm/site-members.ts';
import type { State } from '../../../state/fsm/state.ts';
import type { Suppression } from '../reasons/reason.ts';
import { instancesLostWith } from '../routing/instance-subjects.ts';
import { forRoutes } from '../routing/named-receivers.ts';
import {
  activeRecipient,
  differentlyRouted,
  type Recipient,
  recipientsOf,
  waitMsOf,
} from '../routing/routing.ts';
import { inputOf } from './inputs.ts';
import type { ReconcileInput } from './types.ts';

/** What these rules need of the class `Pass`, which calls them. */
interface Pass extends Pick<ReconcileInput, 'now'> {
  readonly input: ReconcileInput;
  readonly inputs: Set<string>;
  problem(id: string): Problem | undefined;
  recipients(problem: Problem): readonly Recipient[];
  suppression(problem: Problem): Suppression | null;
  hasReached(atClusterMs: number): boolean;
}

/**
 * If a receiver's route for the root waits longer than this, its routes for what the root holds back apply
 * too. So with `delay: 5m` for a router, its short failures stay untold, but `delay: 1h` does not hide the
 * shop behind it for an hour.
 */
const rootWaitMsMax = 15 * 60_000;

/**
 * Returns `own`, which are the recipients by the problem's own routes, and the inherited ones. `heldBack`
 * returns the critical problems that this problem holds back.
 */
export function withInherited(
  pass: Pass,
  problem: Problem,
  own: readonly Recipient[],
  heldBack = () => problemsHeldBy(pass, problem),
): readonly Recipient[] {
  const { state, config } = pass.input;
  const { wallMs } = pass.now;
  const all = withCutOff(state, config.routes, problem, own, wallMs);
  const isNew = (receiver: string) => {
    const known = activeRecipient(all, receiver, wallMs);
    return known === undefined || waitMsOf(known) > rootWaitMsMax;
  };
  const hasOthers = config.routes.some(
    ({ receivers, nameable = receivers, escalation }) =>
      nameable.some(isNew) || escalation?.receivers.some(isNew),
  );
  if (!hasOthers) return all;
  let ofServices: Recipient[] | undefined;
  const hearsOfService = (each: Recipient) => {
    ofServices ??= recipientsOfLostServices(pass, problem);
    const other = activeRecipient(ofServices, each.receiver, wallMs);
    return other?.route.match.kind !== undefined && waitMsOf(other) <= waitMsOf(each);
  };
  for (const held of heldBack()) {
    const due = pass
      .recipients(held)
      .filter(
        ({ receiver, route }) =>
          isNew(receiver) && !all.some((each) => each.route === route && each.receiver === receiver),
      )
      // For a whole service, it is enough that a route with `kind: service` reports the root's service.
      .filter((each) => held.kind !== 'service' || !hearsOfService(each))
      .filter(({ delayMs }) => pass.hasReached(pass.now.clusterMs + delayMs - held.criticalMs));
    all.push(...inherited(problem, due));
  }
  return all;
}

/**
 * Adds the recipients of what is cut off with a failed node, such as the hosts of a site. `offset` is that of
 * the failure's first event.
 */
function withCutOff(
  state: Readonly<State>,
  routes: readonly RouteConfig[],
  root: ProblemSubject & { readonly offset: number },
  own: readonly Recipient[],
  wallMs: number,
): Recipient[] {
  const routed = (subjects: readonly ProblemSubject[]) =>
    differentlyRouted(routes, subjects).flatMap((each) =>
      inherited(root, recipientsOf(routes, each, 'critical')),
    );
  const { subjects, instances } = cutOffSubjects(state, root, wallMs);
  const all = [...own, ...routed(subjects)];
  // Instances add only receivers, so that they do not shorten the `delay` of a route for the problem itself.
  // `kind: service` asks for whole services, and not for their instances.
  const ofInstances = routed(instances).filter(
    ({ receiver, route }) => route.match.kind === undefined && !activeRecipient(all, receiver, wallMs),
  );
  return [...all, ...ofInstances];
}

/**
 * Returns the nodes, checks and whole services that fail with a node, and the service instances on these
 * nodes, except what is silenced or in maintenance.
 */
export function cutOffSubjects(
  state: Readonly<State>,
  root: Failure & { readonly offset: number },
  wallMs: number,
): Record<'subjects' | 'instances', ProblemSubject[]> {
  const cutOff = cutOffWith(state, root);
  const instances = cutOff.flatMap((each) => instancesLostWith(state, each));
  const services = [...new Set(instances.map(({ serviceName }) => serviceName))]
    .flatMap((name) => state.problems.get('')?.get(name) ?? [])
    .filter(({ ended, severityOffset }) => ended === null && severityOffset >= root.offset)
    // A service that runs in several sites counts for the site that has failed.
    .map(({ subject }) => ({ ...subject, site: root.node }));
  const own = cutOff.map(({ node, check }) => forRoutes(state, problemSubjectOf(state.catalog, node, check)));
  const isUnplanned = (each: ProblemSubject) => plannedOf(state, namedOf(each), wallMs) === null;
  return {
    subjects: [...own, ...services].filter(isUnplanned),
    instances: instances.map((each) => withSite(state, each)).filter(isUnplanned),
  };
}

/**
 * Makes these recipients those of the root. Each call gives them another `instance`, so that the first route
 * of one thing behind the root does not hide the first route of another. See `recipientsWhile`.
 */
function inherited(root: ProblemSubject, recipients: readonly Recipient[]): Recipient[] {
  const instance = { ...root };
  return recipients.map((each) => ({ ...each, instance, isInherited: true }));
}

/** Returns the critical problems that a problem holds back, including those of whole services. */
export function problemsHeldBy(pass: Pass, root: Problem): Problem[] {
  if (root.node === '' || root.severity !== 'critical' || pass.suppression(root) !== null) return [];
  const { state } = pass.input;
  const read = noChanges();
  const children = behind(state, root, read);
  pass.inputs.add(inputOf('dependents', children.length > 0 ? 'some' : 'none'));
  for (const name of read.services) pass.inputs.add(inputOf('services', name));
  const cutOff = new Set(cutOffWith(state, root).map(({ node }) => node));
  const rows = children.map(({ node, check }) => state.problems.get(node)?.get(check));
  for (const node of new Set(children.map((each) => each.node))) {
    pass.inputs.add(inputOf('nodes', node));
    for (const name of servicesOn(state, node)) {
      pass.inputs.add(inputOf('services', name));
      const row = state.problems.get('')?.get(name);
      // `cutOffSubjects` has the services that fail with a site, without the receivers of their other sites.
      if (row !== undefined && (!cutOff.has(node) || row.severityOffset < root.offset)) rows.push(row);
    }
  }
  return [...new Set(rows)].flatMap((row) => {
    if (row === undefined) return [];
    pass.inputs.add(inputOf('key', row.key));
    const problem = pass.problem(row.id);
    if (problem?.ended !== null || problem.paused !== '' || problem.isStarting) return [];
    const parent = problem.severity === 'critical' ? pass.suppression(problem)?.parent : undefined;
    return parent?.node === root.node && parent.check === root.check ? problem : [];
  });
}

/** Returns the recipients of the whole services that are down because of the problem. */
function recipientsOfLostServices(pass: Pass, problem: Problem): Recipient[] {
  const { state } = pass.input;
  return [problem, ...instancesLostWith(state, problem)].flatMap(({ serviceName }) => {
    const row = state.problems.get('')?.get(serviceName);
    if (row === undefined) return [];
    pass.inputs.add(inputOf('key', row.key));
    const service = pass.problem(row.id);
    const isDown = service?.ended === null && service.paused === '' && service.causes.includes(problem.key);
    return isDown && pass.suppression(service) === null ? pass.recipients(service) : [];
  });
}
