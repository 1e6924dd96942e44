/**
 * Each status change of an agent must be in the event log once and in order. Only a change that the agent had
 * not saved when it crashed may be missing.
 */
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { Violations } from './violations.ts';

interface Observed {
  /** Output of the check; unique for each transition. */
  readonly mark: string;
  state: 'unsaved' | 'saved' | 'may be lost';
}

export class TransitionsChecker {
  /** Number of observed transitions. */
  count = 0;
  readonly #violations: Violations;
  readonly #node: string;
  /** The transitions that are not in the log yet, oldest first. */
  readonly #waiting: Observed[] = [];
  #lastRevision = 0;

  constructor(violations: Violations, node: string) {
    this.#violations = violations;
    this.#node = node;
  }

  observed(mark: string): void {
    this.count += 1;
    this.#waiting.push({ mark, state: 'unsaved' });
  }

  /** The agent has confirmed that the transition is on its disk. */
  saved(mark: string): void {
    const observed = this.#waiting.find((each) => each.mark === mark);
    if (observed !== undefined) observed.state = 'saved';
  }

  restarted(): void {
    for (const observed of this.#waiting) if (observed.state === 'unsaved') observed.state = 'may be lost';
  }

  logged({ Node, Kind, Check, Revision, Output, Offset }: HealthEvent): void {
    // Built-in checks begin with an underscore, and the revision 0 marks an event without a journal record.
    if (Node !== this.#node || Kind !== 'check.changed' || Check.startsWith('_') || Revision === 0) return;
    const at = this.#waiting.findIndex(({ mark, state }) => mark === Output || state !== 'may be lost');
    const expected = this.#waiting.splice(0, at + 1).at(-1)?.mark;
    this.#violations.check(
      expected === Output,
      'transitions',
      () => `event ${Offset} is ${Output} (record ${Revision}) of ${Node}, expected ${expected}`,
    );
    this.#violations.check(
      Revision > this.#lastRevision,
      'journal',
      () =>
        `${Node} has sent record ${this.#lastRevision}, lost it in a crash, and then wrote record ${Revision}`,
    );
    this.#lastRevision = Revision;
  }

  /** At the end of the run. */
  finish(): void {
    const missing = this.#waiting.find(({ state }) => state !== 'may be lost');
    this.#violations.check(
      missing === undefined,
      'transitions',
      () => `${missing!.mark} is not in the event log`,
    );
  }
}
