/**
 * From level 9 on, the absence of a host says whether its start is an estimate. The check `serfHealth` and the
 * return of a host have the time at which the change was observed. Before, they had the time at which it was
 * logged.
 */

import { rebootEvidence } from '../fsm/catalog/node-event-fields.ts';
import { dateAbsence, observedTime } from '../fsm/catalog/nodes.ts';
import { keptEstimate } from '../fsm/estimates.ts';
import { type StepPart, was } from './step.ts';

export const times: StepPart = {
  formerRules: [
    was(keptEstimate, () => undefined),
    was(observedTime, () => ''),
    was(dateAbsence, () => {}),
    // Earlier servers drop all evidence that has an unknown key.
    was(rebootEvidence, () => ({})),
  ],
};
