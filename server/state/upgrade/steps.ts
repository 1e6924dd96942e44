/** The one way from stored data to a later command level. See docs/internals/formats.md. */
import type { State } from '../fsm/state.ts';
import { level6 } from './level-6.ts';
import { level7 } from './level-7.ts';
import { level8 } from './level-8.ts';
import { level9 } from './level-9.ts';
import type { Step } from './step.ts';

const steps: readonly Step[] = [level6, level7, level8, level9];

/** Migrates a state to `level`, unless it has reached that level, and gives it the rules that hold there. */
export function upgradeState(state: State, level = state.level): State {
  for (const step of steps) if (state.level < step.level && step.level <= level) step.migrate?.(state);
  state.level = Math.max(state.level, level);
  const ahead = steps.filter((step) => state.level < step.level);
  state.formerRules = new Map(ahead.toReversed().flatMap((step) => step.formerRules));
  return state;
}
