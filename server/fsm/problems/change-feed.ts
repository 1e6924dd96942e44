/**
 * Tells the leader's notification task what the applied Raft entries have changed, so that the task does not have to look
 * at all problems. The feed is not replicated, and the state machine only writes to it.
 */
import type { CoreState } from '../core-state.ts';
import { type Inputs, inputKinds } from './counted-problems.ts';
import { feeds, type ProblemRow, type ProblemsState } from './state.ts';

export interface ProblemChanges extends Inputs {
  /** The problems that were stored, by id. Null stands for a problem that was deleted. */
  readonly rows: Map<string, ProblemRow | null>;
}

/** A feed that holds more problems and names than this closes itself, because its reader has stopped or is far behind. */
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

  addRow(id: string, row: ProblemRow | null): void {
    this.#changes.rows.set(id, row);
    this.#limit();
  }

  addInputs(inputs: Inputs): void {
    for (const kind of inputKinds) for (const name of inputs[kind]) this.#changes[kind].add(name);
    this.#limit();
  }

  /**
   * Returns the changes since the last call. Returns null if they are unknown, because the feed is closed or a snapshot
   * has replaced the state or its catalog.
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
