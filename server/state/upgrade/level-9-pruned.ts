/** The part of the step to level 9 that lets a removal be undone. The rows stay as they are. */

import { pruneField } from '../fsm/applied/store-command.ts';
import { silencesAfterForceLeave } from '../fsm/enrollment/retire-node.ts';
import { type StepPart, was } from './step.ts';

export const pruned: StepPart = {
  formerRules: [
    // What `--prune` removed was gone at once.
    was(pruneField, () => ({})),
    // `force-leave` ended all silences of the host.
    was(silencesAfterForceLeave, () => ({})),
  ],
};
