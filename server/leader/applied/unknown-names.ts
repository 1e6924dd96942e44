/**
 * Finds the names in the definitions of `rollcall apply` that stand for nothing, such as a misspelled node in
 * `depends_on`. They are only warnings, because the node or service may be added later.
 */

import { matchesGlob } from '../../../proto/parse/glob.ts';
import type { Work } from '../../../proto/runtime/slices/scheduler.ts';
import type { NodeRow } from '../../../proto/schema/catalog.ts';
import type { Dependency } from '../../../proto/schema/check-labels.ts';
import type { FleetCheckDefinition, Selector } from '../../../proto/schema/definitions/applied.ts';
import { spellingAdvice } from '../../../proto/wording/suggest.ts';
import { cronCheckId } from '../../state/fsm/applied/state.ts';
import type { State } from '../../state/fsm/state.ts';
import type { Given, Plan } from './plan.ts';

/** The search ends after this many warnings, because each suggestion compares a name with all others. */
const warningsMax = 50;

/** Returns one warning for each unknown name. `agents` are the hosts that selectors can choose from. */
export function* findUnknownNames(
  state: Readonly<State>,
  plan: Plan,
  agents: readonly NodeRow[],
): Work<string[]> {
  const names = new KnownNames(state, plan, agents);
  const warnings = new Set<string>();
  for (const given of plan.given) {
    for (const text of names.examine(given)) {
      if (text !== null) warnings.add(`${given.kind} ${given.definition.name}: ${text}`);
      if (warnings.size >= warningsMax) return [...warnings];
      yield;
    }
  }
  return [...warnings];
}

/** The names that will exist once the definitions are applied. */
class KnownNames {
  readonly #state: Readonly<State>;
  readonly #agents: readonly NodeRow[];
  /**
   * The metadata of the hosts, and the site that a host gets from a join token. Definitions often come before
   * the hosts.
   */
  readonly #metas: ReadonlyArray<Readonly<Record<string, string>>>;
  /** The check ids of the targets and cron jobs that are being applied, by the name of the target or job. */
  readonly #givenNodes = new Map<string, readonly string[]>();
  readonly #fleetCheckIds: string[] = [];
  readonly #removedNodes: ReadonlySet<string>;
  /**
   * Results by the name that was looked up. Thousands of targets often have the same selector and the same
   * parent.
   */
  readonly #results = new Map<string, string | null>();

  constructor(state: Readonly<State>, { given, removed }: Plan, agents: readonly NodeRow[]) {
    this.#state = state;
    this.#agents = agents;
    this.#metas = [
      ...agents.map(({ meta }) => meta ?? {}),
      ...[...state.joinTokens.values()].flatMap(({ site, isRevoked }) =>
        site && !isRevoked ? { site } : [],
      ),
    ];
    this.#removedNodes = new Set(
      removed.filter(({ kind }) => kind !== 'fleet_checks').map(({ name }) => name),
    );
    for (const { kind, definition } of given) {
      if (kind === 'fleet_checks') this.#fleetCheckIds.push(definition.name);
      else if (kind === 'cron_jobs') this.#givenNodes.set(definition.name, [cronCheckId]);
      else
        this.#givenNodes.set(
          definition.name,
          definition.checks.map((check) => check.definition.id),
        );
    }
  }

  /** Yields, for each name that a definition uses, a warning or null. */
  *examine({ kind, definition }: Given): Iterable<string | null> {
    if (kind === 'fleet_checks') {
      yield* this.#ofSelector('select', definition.select);
      yield* this.#ofCheck(definition, '');
      return;
    }
    for (const node of (definition.meta.depends_on ?? '').split(',').map((name) => name.trim()))
      if (node !== '') yield this.#ofDependency('meta.depends_on', { node, service: '', check: '' });
    if (kind === 'targets') {
      yield* this.#ofSelector('from.select', definition.select);
      for (const check of definition.checks) yield* this.#ofCheck(check, definition.name);
    } else {
      for (const each of definition.dependsOn ?? [])
        yield this.#ofDependency('depends_on', each, definition.name);
    }
  }

  *#ofCheck({ definition }: FleetCheckDefinition, ownNode: string): Iterable<string | null> {
    const { dependsOn = [], serviceId, spec } = definition;
    for (const each of dependsOn) yield this.#ofDependency('depends_on', each, ownNode);
    if (spec.type === 'alias' && spec.node !== '')
      yield this.#ofDependency('alias_node', { node: spec.node, service: '', check: '' });
    if (serviceId === '') return;
    yield this.#once(['service_id', serviceId], () => {
      const ids = this.#agents.flatMap(({ name }) =>
        this.#state.catalog.servicesOf(name).map(({ id }) => id),
      );
      return unlessKnown('service_id: no host has a service with the id', serviceId, ids);
    });
  }

  *#ofSelector(key: string, { node, meta }: Selector): Iterable<string | null> {
    const ofPattern = (what: string, given: string, read: () => string[]) =>
      this.#once([key, what, given], () => {
        const pattern = given.replace(/^!/, '');
        const values = read();
        if (values.some((value) => matchesGlob(pattern, value))) return null;
        return `${key}: no host has the ${what} "${pattern}": ${spellingAdvice(pattern, new Set(values))}`;
      });
    for (const pattern of node) yield ofPattern('name', pattern, () => this.#agents.map(({ name }) => name));
    for (const [name, patterns] of meta) {
      const unknownKey = this.#once([key, name], () => {
        const keys = this.#metas.flatMap((each) => Object.keys(each));
        return unlessKnown(`${key}: no host has the node_meta key`, name, keys);
      });
      yield unknownKey;
      if (unknownKey !== null) continue;
      const read = () => this.#metas.flatMap((each) => (Object.hasOwn(each, name) ? each[name]! : []));
      for (const pattern of patterns) yield ofPattern(name, pattern, read);
    }
  }

  /**
   * `ownNode` is the target or job that has the dependency, or '' for a fleet check, which runs on many
   * hosts.
   */
  #ofDependency(key: string, { node, service, check }: Dependency, ownNode = ''): string | null {
    const { catalog, absentNodes } = this.#state;
    const checkNode = check === '' ? '' : node || ownNode;
    return this.#once([key, node, service, check, checkNode], () => {
      const isNode = (name: string) =>
        this.#givenNodes.has(name) ||
        absentNodes.has(name) ||
        (!this.#removedNodes.has(name) && (catalog.node(name)?.state ?? 'left') !== 'left');
      if (node !== '' && !isNode(node)) {
        const nodes = [...catalog.names(), ...this.#givenNodes.keys()].filter(isNode);
        return unlessKnown(`${key}: there is no node`, node, nodes);
      }
      // The catalog does not have the services and checks of a host that is shut down.
      if (absentNodes.has(node)) return null;
      if (service !== '') {
        if (node !== '')
          return unlessKnown(
            `${key}: ${node} has no service`,
            service,
            catalog.servicesOf(node).map(({ name }) => name),
          );
        const away = [...absentNodes.values()].flatMap(({ services }) => services);
        return unlessKnown(`${key}: there is no service`, service, [
          ...catalog.serviceNames().map(({ name }) => name),
          ...away,
        ]);
      }
      if (check === '') return null;
      const hosts = checkNode === '' ? this.#agents.map(({ name }) => name) : [checkNode];
      const ids = this.#givenNodes.get(checkNode) ?? [
        ...hosts.flatMap((name) => catalog.checksOf(name).map(({ id }) => id)),
        ...this.#fleetCheckIds,
      ];
      return unlessKnown(
        `${key}: ${checkNode === '' ? 'no host has the' : `${checkNode} has no`} check`,
        check,
        ids,
      );
    });
  }

  #once(parts: readonly string[], find: () => string | null): string | null {
    const key = JSON.stringify(parts);
    if (!this.#results.has(key)) this.#results.set(key, find());
    return this.#results.get(key)!;
  }
}

function unlessKnown(start: string, name: string, known: readonly string[]): string | null {
  return known.includes(name) ? null : `${start} "${name}": ${spellingAdvice(name, new Set(known))}`;
}
