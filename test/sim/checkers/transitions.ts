/**
 * Each status change that an agent has in its journal must be in the event log once and in order. Records
 * that were lost in a crash before they were synced must not be in the log.
 */
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { Violations } from './violations.ts';

interface Observed {
  readonly revision: number;
  /** Output of the check; unique for each transition. */
  readonly mark: string;
}

export class TransitionsChecker {
  readonly #violations: Violations;
  readonly #node: string;
  #observed: Observed[] = [];
  /** Transitions in the log so far. */
  #loggedCount = 0;

  constructor(violations: Violations, node: string) {
    this.#violations = violations;
    this.#node = node;
  }

  get count(): number {
    return this.#observed.length;
  }

  /** The agent has recorded a transition. */
  observed(revision: number, mark: string): void {
    this.#observed.push({ revision, mark });
  }

  /** The agent has read its journal again after a crash. */
  reopened(lastRevision: number): void {
    const kept = this.#observed.filter(({ revision }) => revision <= lastRevision);
    this.#violations.check(
      kept.length >= this.#loggedCount,
      'journal',
      () =>
        `${this.#node} lost record ${this.#observed[this.#loggedCount - 1]!.revision}, which was sent already, in a crash`,
    );
    this.#observed = kept;
  }

  logged({ Node, Kind, Revision, Output, Offset }: HealthEvent): void {
    if (Node !== this.#node || Kind !== 'check.changed' || Revision === 0) return;
    const expected = this.#observed[this.#loggedCount];
    this.#violations.check(
      expected?.mark === Output && expected.revision === Revision,
      'transitions',
      () =>
        `event ${Offset} is ${Output} (record ${Revision}) of ${this.#node}, expected ${expected?.mark} (record ${expected?.revision})`,
    );
    this.#loggedCount += 1;
  }

  /** At the end of the run. */
  finish(): void {
    this.#violations.check(
      this.#loggedCount === this.#observed.length,
      'transitions',
      () =>
        `${this.#node} observed ${this.#observed.length} transitions, but the event log has ${this.#loggedCount}`,
    );
  }
}
