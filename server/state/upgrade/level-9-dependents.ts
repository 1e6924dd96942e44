/** Before level 9, a check of a host was among the causes of a service's problem even if it depended on that service. */
import { causesAmongBlockers } from '../fsm/problems/dependent-blockers.ts';
import { type StepPart, was } from './step.ts';

export const dependents: StepPart = {
  formerRules: [was(causesAmongBlockers, (_catalog, { blockers }) => blockers)],
};
