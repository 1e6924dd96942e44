/** Finds the receivers that are told about a problem because their routes select what it holds back. */
import type { Problem, ProblemSubject } from '../../../proto/schema/rpc/problems.ts';
import { subjectOf } from '../../state/fsm/problems/subject.ts';
import { namedOf, plannedOf } from '../../state/fsm/silences/planned-suppression.ts';
import { withSite } from '../../state/fsm/site-members.ts';
import { type HeldBack, heldBackBy, instancesLostWith } from '../held-back.ts';
import { activeRecipient, differentlyRouted, type Recipient, recipientsOf, waitMsOf } from '../routing.ts';
import type { Suppression } from '../suppression/suppression.ts';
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

/** Returns `own`, which are the recipients by the problem's own routes, and the inherited ones. */
export function withInherited(
  pass: Pass,
  problem: Problem,
  own: readonly Recipient[],
  isSite: boolean,
): readonly Recipient[] {
  const { state, config } = pass.input;
  const isNew = (receiver: string, known: readonly Recipient[]) =>
    activeRecipient(known, receiver, pass.now.wallMs) === undefined;
  const hasOthers = config.routes.some(({ receivers }) => receivers.some((name) => isNew(name, own)));
  if (!isSite && (!hasOthers || pass.suppression(problem) !== null)) return own;
  pass.inputs.add(inputOf('dependents', ''));
  const held = heldBackBy(state, problem, (service) => pass.inputs.add(inputOf('services', service)));
  if (held.length === 0) return own;
  // The notification names the problem. Each thing behind it still has its own first route, which a copy of
  // the problem stands for.
  const inherit = (recipients: readonly Recipient[]) => {
    const instance = { ...problem };
    return recipients.map((each) => ({ ...each, instance }));
  };
  const routed = (subjects: readonly ProblemSubject[]) =>
    differentlyRouted(
      config.routes,
      subjects
        // A service that runs in several sites counts for the site that has failed.
        .map((each) => (isSite && each.node === '' ? { ...each, site: problem.node } : withSite(state, each)))
        .filter((each) => plannedOf(state, namedOf(each), pass.now.wallMs) === null),
    ).flatMap((each) => inherit(recipientsOf(config.routes, each, 'critical')));
  const cutOff = held.filter(({ isCutOff }) => isCutOff);
  const instances = cutOff.flatMap((each) => instancesLostWith(state, each));
  const services = [...new Set(instances.map(({ serviceName }) => serviceName))]
    .flatMap((name) => state.problems.get('')?.get(name) ?? [])
    .filter(({ ended, severityOffset }) => ended === null && severityOffset >= problem.offset)
    .map(({ subject }) => subject);
  const all = [
    ...own,
    ...routed([...cutOff.map(({ node, check }) => subjectOf(state.catalog, node, check)), ...services]),
  ];
  // These add only receivers, so that they do not shorten the `delay` of a route for the problem itself.
  const addNew = (more: readonly Recipient[]) =>
    all.push(...more.filter((each) => isNew(each.receiver, all)));
  // `kind: service` asks for whole services, and not for their instances.
  addNew(routed(instances).filter(({ route }) => route.match.kind === undefined));
  let ofServices: Recipient[] | undefined;
  const hearsOfService = (each: Recipient) => {
    ofServices ??= recipientsOfLostServices(pass, problem);
    const other = activeRecipient(ofServices, each.receiver, pass.now.wallMs);
    return other?.route.match.kind !== undefined && waitMsOf(other) <= waitMsOf(each);
  };
  for (const dependent of pass.suppression(problem) === null ? openProblemsOf(pass, held) : []) {
    const parent = pass.suppression(dependent)?.parent;
    if (parent?.node !== problem.node || parent.check !== problem.check) continue;
    const due = pass
      .recipients(dependent)
      .filter(({ route }) => !all.some((each) => each.route === route))
      // A route with `kind: service` already tells its receiver that the parent's service is down.
      .filter((each) => !hearsOfService(each))
      .filter(({ delayMs }) => pass.hasReached(pass.now.clusterMs + delayMs - dependent.failingMs));
    addNew(inherit(due));
  }
  return all;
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

/** Returns the critical problems of the dependents and of their services. */
function openProblemsOf(pass: Pass, held: readonly HeldBack[]): Problem[] {
  const { catalog, problems } = pass.input.state;
  const dependents = held.filter(({ isCutOff }) => !isCutOff);
  const rows = dependents.map(({ node, check }) => problems.get(node)?.get(check));
  for (const node of new Set(dependents.map((each) => each.node))) {
    pass.inputs.add(inputOf('nodes', node));
    for (const { name } of catalog.servicesOf(node)) {
      pass.inputs.add(inputOf('services', name));
      rows.push(problems.get('')?.get(name));
    }
  }
  return [...new Set(rows)].flatMap((row) => {
    if (row === undefined) return [];
    pass.inputs.add(inputOf('key', row.key));
    const problem = pass.problem(row.id);
    const isFailing = problem?.ended === null && problem.paused === '' && !problem.isStarting;
    return isFailing && problem.severity === 'critical' ? problem : [];
  });
}
