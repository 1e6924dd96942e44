/**
 * Splits long work into steps, so that Raft can run in between. The work is written as a generator, and each
 * call of the generator's `next` runs one step.
 */

export type Steps<Result = void> = Generator<void, Result, void>;

/**
 * The cost of one step. Evaluating one key or creating one notification costs 1, which is about 50 µs of CPU.
 */
export const costPerStep = 200;
/** The cost of sorting, indexing or storing one problem or record. */
export const recordCost = 0.2;

/**
 * The cost of evaluating a key. A whole service, whose key begins with `/`, also reads its instances and
 * causes.
 */
export function costOfKey(key: string): number {
  return key.startsWith('/') ? 3 : 1;
}

/** Counts the cost of the current step. */
export class StepBudget {
  readonly #costMax: number;
  #spent = 0;

  constructor(costMax = costPerStep) {
    this.#costMax = costMax;
  }

  /** Announces work. Ends the current step first if that work does not fit into the step. */
  *spend(cost: number): Steps {
    if (this.#beginsStep(cost)) yield;
  }

  /** Calls `handle` for each item, in as many steps as needed. */
  *forEach<T>(items: Iterable<T>, costOf: (item: T) => number, handle: (item: T) => void): Steps {
    for (const item of items) {
      if (this.#beginsStep(costOf(item))) yield;
      handle(item);
    }
  }

  #beginsStep(cost: number): boolean {
    const isFull = this.#spent > 0 && this.#spent + cost > this.#costMax;
    this.#spent = isFull ? cost : this.#spent + cost;
    return isFull;
  }
}
