/** From level 8 (release 2.0) to level 9 (release 2.1). */

import type { Step } from './step.ts';

export const level9: Step = {
  level: 9,
  formerRules: [],
};
