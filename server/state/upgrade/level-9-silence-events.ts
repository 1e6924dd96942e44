/** Before level 9, the event of a silence had a subject only if the silence was for one whole node. */
import { silenceMatchText } from '../../../proto/wording/silence-match.ts';
import { subjectOfSilence } from '../fsm/silences/event-subject.ts';
import { type StepPart, was } from './step.ts';

export const silenceEvents: StepPart = {
  formerRules: [
    was(subjectOfSilence, (_catalog, match) => ({
      Node: silenceMatchText(match) === `node=${match.node}` && !/[*?]/.test(match.node) ? match.node : '',
    })),
  ],
};
