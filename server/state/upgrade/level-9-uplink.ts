/**
 * From level 9 on, a silent check of a target stores in its cause that our own connection is in doubt. Before,
 * rows have no cause, so their time counts as down, and the leader finds its verdict only in their output.
 */
import { uplinkLines } from '../../../proto/wording/uplink-doubt.ts';
import { doubtToStore, storedDoubtOf } from '../fsm/uplink-doubt.ts';
import { type StepPart, was } from './step.ts';

export const uplink: StepPart = {
  formerRules: [
    was(storedDoubtOf, ({ output, hasAnswered }) =>
      !hasAnswered && output.includes(uplinkLines.doubted) ? 'doubted' : undefined,
    ),
    // The line for `lost` would say that the time counts as unknown.
    was(doubtToStore, () => 'doubted' as const),
  ],
};
