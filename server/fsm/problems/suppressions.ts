/**
 * Finds the `Suppressed` text of the `problem.*` events: the maintenance, silence or failed parent that applies to a problem. It also notes
 * which nodes and services decided that, so that a later Raft entry needs to look only at the problems that it can have affected.
 */
import type { Dependency } from '../../../proto/schema/check-labels.ts';
import type { Problem, ProblemSubject } from '../../../proto/schema/rpc/problems.ts';
import type { CatalogChanges } from '../../catalog/catalog.ts';
import type { Change } from '../change.ts';
import { namedOf, suppressedText } from '../silences/planned-suppression.ts';
import type { State } from '../state.ts';
import type { CountedProblem, Inputs } from './counted-problems.ts';
import { type DependencySearch, searchCause } from './dependencies.ts';
import { isStarting } from './start-period.ts';
import { rowWithKey } from './state.ts';

/** Returns the nodes and services that a Raft entry has changed. A service has also changed if one of its hosts has. */
export function inputsChangedBy(
  { state, events }: Change<State>,
  changes: readonly CatalogChanges[],
): Inputs {
  const nodes = new Set<string>();
  const nodeSettings = new Set<string>();
  const services = new Set<string>();
  for (const changed of changes) {
    for (const name of changed.nodes) nodes.add(name);
    for (const name of changed.nodeSettings) nodeSettings.add(name);
    for (const name of changed.services) services.add(name);
  }
  // A node that was shut down can change without a change of the catalog, for example when it is retired.
  for (const { Kind, Node } of events) {
    nodes.add(Node);
    if (!Kind.startsWith('check.')) nodeSettings.add(Node);
  }
  for (const node of nodes) {
    for (const { name } of state.catalog.servicesOf(node)) services.add(name);
    for (const name of state.absentNodes.get(node)?.services ?? []) services.add(name);
  }
  return { nodes, nodeSettings, services };
}

/** Finds the suppressions for one Raft entry. The catalog must not change while this object is in use. */
export class Suppressions {
  readonly #state: Readonly<State>;
  readonly #serviceFailures: DependencySearch['serviceFailures'] = new Map();

  constructor(state: Readonly<State>) {
    this.#state = state;
  }

  /** Returns a text such as `maintenance: new disk` or `parent: node router-1`, or '' if nothing suppresses the problem. */
  of(problem: ProblemSubject & Pick<Problem, 'causes' | 'paused'>): {
    text: string;
    inputs: CountedProblem['inputs'];
  } {
    const inputs = { nodes: new Set<string>(), nodeSettings: new Set<string>(), services: new Set<string>() };
    // A failing check updates its problem when its `depends_on` changes. A check that has no result yet does not.
    if (problem.paused === 'pending' && problem.node !== '') inputs.nodes.add(problem.node);
    const text = this.#own(problem, inputs) || this.#ofCauses(problem.causes, inputs);
    const { nodes, nodeSettings, services } = inputs;
    return { text, inputs: { nodes: [...nodes], nodeSettings: [...nodeSettings], services: [...services] } };
  }

  #own(subject: ProblemSubject, inputs: Inputs): string {
    const state = this.#state;
    const { node } = subject;
    const planned = suppressedText(state, namedOf(subject), state.activeSilences);
    if (node === '') return planned;
    inputs.nodeSettings.add(node);
    if (planned !== '') return planned;
    const found = searchCause(state, subject, { serviceFailures: this.#serviceFailures, inputs });
    // Name the entry of `depends_on` and not the root cause behind it, which the reader of the event may not be allowed to see.
    return found === null ? '' : `parent: ${dependencyText(found.dependency, node)}`;
  }

  /** A whole service is suppressed if all failures that keep it down are suppressed. Instances that are starting are left out. */
  #ofCauses(keys: readonly string[], inputs: Inputs): string {
    let first = '';
    for (const key of keys) {
      const cause = rowWithKey(this.#state, key);
      if (cause === undefined) continue;
      inputs.nodes.add(cause.subject.node);
      const known = this.#state.countedProblems.get(cause.id);
      const kept = cause.paused === 'deregistered' ? (known?.event.Suppressed ?? '') : '';
      const text = this.#own(cause.subject, inputs) || kept;
      if (text === '' && (known !== undefined || !isStarting(cause))) return '';
      first ||= text;
    }
    // A token for the service alone may not read on which nodes it runs, or what they depend on.
    return first.startsWith('parent: ') ? 'parent: something that its instances depend on' : first;
  }
}

function dependencyText({ node, service, check }: Dependency, ownNode: string): string {
  if (service !== '') return node === '' ? `service ${service}` : `service ${service} on ${node}`;
  return check === '' ? `node ${node}` : `check ${check} on ${node || ownNode}`;
}
