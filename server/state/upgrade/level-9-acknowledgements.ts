/**
 * The part of the step to level 9 that gives each person an acknowledgement of their own. The rows stay as they
 * are, so an earlier acknowledgement still stops all routes.
 */

import { keepsEachAcknowledgement } from '../fsm/problems/acknowledgements.ts';
import { afterLackOfResults } from '../fsm/problems/lifecycle.ts';
import { type StepPart, was } from './step.ts';

export const acknowledgements: StepPart = {
  formerRules: [
    // An acknowledgement replaced the one before it, and every link stopped all routes.
    was(keepsEachAcknowledgement, () => false),
    // An acknowledgement of a stale check also covered its failure.
    was(afterLackOfResults, () => ({})),
  ],
};
