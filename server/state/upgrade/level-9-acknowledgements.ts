/**
 * The part of the step to level 9 that gives each person an acknowledgement of their own. The rows stay as they
 * are, so an earlier acknowledgement still stops all routes.
 */

import { keepsEachAcknowledgement } from '../fsm/problems/acknowledgements.ts';
import { type StepPart, was } from './step.ts';

export const acknowledgements: StepPart = {
  // An acknowledgement replaced the one before it, and every link stopped all routes.
  formerRules: [was(keepsEachAcknowledgement, () => false)],
};
