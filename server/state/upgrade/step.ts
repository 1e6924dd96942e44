import type { Rule } from '../fsm/former-rules.ts';
import type { State } from '../fsm/state.ts';

/** What has changed from the command level before `level` to that one. */
export interface Step {
  readonly level: number;
  /** The rules as they were below `level`. Those of a lower level replace them in turn. */
  readonly formerRules: ReadonlyArray<readonly [today: Rule, former: Rule]>;
  /**
   * Changes the rows of the level before into those of `level`. It reads only the state, emits no event, and
   * replaces rows instead of changing them in place, because a snapshot that is being written may hold them.
   */
  migrate?(state: State): void;
}

/** What one subject adds to a step. */
export type StepPart = Omit<Step, 'level'>;

/** Pairs a rule with its former version, and lets the compiler check that one can stand for the other. */
export function was<Today extends Rule>(
  today: Today,
  former: (...parameters: Parameters<Today>) => ReturnType<Today>,
): readonly [Rule, Rule] {
  return [today, former as Rule];
}
