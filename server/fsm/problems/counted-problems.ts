/**
 * The table of the problems that count: those with a `problem.opened` event and no `problem.resolved` event yet. See `events.ts`.
 */
import { z } from 'zod';
import { healthEvent } from '../../../proto/schema/event.ts';

export const countedProblem = z.object({
  id: z.string(),
  /** The two keys of the problem in `ProblemsState.problems`. Null for a warning of the servers, which is in another table. */
  place: z.tuple([z.string(), z.string()]).nullable(),
  /** The `problem.opened` event, with `To`, `Output` and `Suppressed` replaced by those of the newest `problem.changed`. */
  event: healthEvent,
  /** The names of the nodes and services whose state decided `Suppressed`. Only a change of these, or of a silence, can change it. */
  inputs: z.object({
    nodes: z.array(z.string()),
    nodeSettings: z.array(z.string()),
    services: z.array(z.string()),
  }),
  /** Set while `Suppressed` still names a parent that has recovered: the time at which that suppression ends. */
  releaseClusterMs: z.number().nullable(),
});
export type CountedProblem = Readonly<z.infer<typeof countedProblem>>;

/** Names of nodes and of services. */
export interface Inputs {
  readonly nodes: Set<string>;
  /**
   * Nodes whose own row, services and maintenance mode matter, but not their ordinary checks. A check without `depends_on` has only this
   * input, so that the 2,000th failure on a host does not review the 1,999 earlier problems.
   */
  readonly nodeSettings: Set<string>;
  readonly services: Set<string>;
}

export const inputKinds = ['nodes', 'nodeSettings', 'services'] as const;

/** The problems that count, by id, with an index that finds those that a change of a node or service can affect. */
export class CountedProblems {
  readonly #byId = new Map<string, CountedProblem>();
  readonly #idsByInput = {
    nodes: new Map<string, Set<string>>(),
    nodeSettings: new Map<string, Set<string>>(),
    services: new Map<string, Set<string>>(),
  };
  /** The ids of the problems that have a `releaseClusterMs`. */
  readonly #releasing = new Set<string>();

  get size(): number {
    return this.#byId.size;
  }

  has(id: string): boolean {
    return this.#byId.has(id);
  }

  get(id: string): CountedProblem | undefined {
    return this.#byId.get(id);
  }

  /** Returns all problems in the order in which they were opened. */
  values(): CountedProblem[] {
    return [...this.#byId.values()];
  }

  /** Returns the problems that have one of these nodes or services among their `inputs`, in the order in which they were opened. */
  affectedBy(changed: Inputs): CountedProblem[] {
    const ids = new Set<string>();
    for (const kind of inputKinds)
      for (const name of changed[kind]) for (const id of this.#idsByInput[kind].get(name) ?? []) ids.add(id);
    return this.#inOrder(ids);
  }

  /** Returns the problems whose `releaseClusterMs` has been reached, in the order in which they were opened. */
  releasedAt(clusterMs: number): CountedProblem[] {
    return this.#inOrder(
      [...this.#releasing].filter((id) => this.#byId.get(id)!.releaseClusterMs! <= clusterMs),
    );
  }

  set(problem: CountedProblem): void {
    this.#removeFromIndex(problem.id);
    this.#byId.set(problem.id, problem);
    if (problem.releaseClusterMs !== null) this.#releasing.add(problem.id);
    for (const kind of inputKinds) {
      const index = this.#idsByInput[kind];
      for (const name of problem.inputs[kind])
        index.set(name, (index.get(name) ?? new Set()).add(problem.id));
    }
  }

  delete(id: string): void {
    this.#removeFromIndex(id);
    this.#byId.delete(id);
  }

  /** Sorts the result of an index, whose order differs on a server that has loaded a snapshot. */
  #inOrder(ids: Iterable<string>): CountedProblem[] {
    return [...ids].map((id) => this.#byId.get(id)!).sort((a, b) => a.event.Offset - b.event.Offset);
  }

  #removeFromIndex(id: string): void {
    this.#releasing.delete(id);
    for (const kind of inputKinds) {
      const index = this.#idsByInput[kind];
      for (const name of this.#byId.get(id)?.inputs[kind] ?? []) {
        const ids = index.get(name);
        if (ids?.delete(id) && ids.size === 0) index.delete(name);
      }
    }
  }
}
