/**
 * Tells the leader's notification task what the applied Raft entries have changed, so that the task does not
 * have to look at all problems. The feed is not replicated, and the state machine only writes to it.
 */

import type { CatalogChanges } from '../../catalog/catalog.ts';
import type { CoreState } from '../core-state.ts';
import { feeds, type ProblemChange, type ProblemRow, type ProblemsState } from './state.ts';

/** Names of nodes and of services. */
export interface Inputs {
  readonly nodes: Set<string>;
  /**
   * Nodes whose own row, services and maintenance mode matter, but not their ordinary checks. A check without
   * `depends_on` has only this input, so that the 2,000th failure on a host does not review the 1,999 earlier
   * problems.
   */
  readonly nodeSettings: Set<string>;
  readonly services: Set<string>;
}

export const inputKinds = ['nodes', 'nodeSettings', 'services'] as const;

export interface ProblemChanges extends Inputs {
  /** The problems that were stored, by id. Null stands for a problem that was deleted. */
  readonly rows: Map<string, ProblemRow | null>;
}

/**
 * A feed that holds more problems and names than this closes itself, because its reader has stopped or is far
 * behind.
 */
export const feedSizeMax = 100_000;

export class ChangeFeed {
  readonly #state: ProblemsState;
  readonly #catalog: CoreState['catalog'];
  #changes = noChanges();

  /** Starts to collect the changes of `state`. This closes an earlier feed of the same state. */
  constructor(state: ProblemsState & CoreState) {
    this.#state = state;
    this.#catalog = state.catalog;
    feeds.set(state, this);
  }

  /** Number of changed problems that `take` would return. */
  get rowCount(): number {
    return this.#changes.rows.size;
  }

  addRow(id: string, row: ProblemRow | null): void {
    this.#changes.rows.set(id, row);
    this.#limit();
  }

  /**
   * Notes the nodes and services that a Raft entry has changed. A service has also changed if one of its
   * hosts has.
   */
  addInputs({ state, events }: ProblemChange, changed: CatalogChanges): void {
    if (changed.nodes.length === 0 && events.length === 0) return;
    const { nodes, nodeSettings, services } = this.#changes;
    // A target can depend on whichever member has an address, so that address is an input too.
    for (const name of changed.nodeSettings)
      nodeSettings.add(name).add(state.catalog.node(name)?.address ?? name);
    for (const name of changed.services) services.add(name);
    // A node that was shut down can change without a change of the catalog, for example when it is retired.
    const ofEvents = events
      .filter(({ Kind }) => /^(node|maintenance|service)\./.test(Kind))
      .map(({ Node }) => Node);
    for (const node of ofEvents) nodeSettings.add(node);
    for (const node of ofEvents.length === 0 ? changed.nodes : new Set([...changed.nodes, ...ofEvents])) {
      nodes.add(node);
      for (const { name } of state.catalog.servicesOf(node)) services.add(name);
      for (const name of state.absentNodes.get(node)?.services ?? []) services.add(name);
    }
    this.#limit();
  }

  /**
   * Returns the changes since the last call. Returns null if they are unknown, because the feed is closed or
   * a snapshot has replaced the state or its catalog.
   */
  take(state: ProblemsState & CoreState): ProblemChanges | null {
    const changes = this.#changes;
    this.#changes = noChanges();
    return feeds.get(state) === this && state.catalog === this.#catalog ? changes : null;
  }

  close(): void {
    if (feeds.get(this.#state) === this) feeds.delete(this.#state);
    this.#changes = noChanges();
  }

  #limit(): void {
    const { rows, nodes, services } = this.#changes;
    if (rows.size + nodes.size + services.size > feedSizeMax) this.close();
  }
}

export function noChanges(): ProblemChanges {
  return { rows: new Map(), nodes: new Set(), nodeSettings: new Set(), services: new Set() };
}
