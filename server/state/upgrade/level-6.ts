/** From level 5 (release 1.4) to level 6 (release 1.5). The rows stay as they are. */
import { durationText, formatDuration } from '../../../proto/time/duration.ts';
import { obstacleOf } from '../fsm/availability/failed-parents.ts';
import { recordExit } from '../fsm/catalog/node-exits.ts';
import { rootOf } from '../fsm/causes/graph.ts';
import { applySettings } from '../fsm/notify/message-settings.ts';
import { mayHaveStopped, stoppedInstances } from '../fsm/problems/missing-instances.ts';
import { goneSince } from '../fsm/problems/nodes.ts';
import { isRebooting } from '../fsm/problems/services.ts';
import { emitSilenceChange, endsWithNode } from '../fsm/silences/table.ts';
import { type Step, was } from './step.ts';

export const level6: Step = {
  level: 6,
  formerRules: [
    // Silences and the settings of messages had no events.
    was(emitSilenceChange, () => {}),
    was(applySettings, ({ state }, { pageUrl, timezone }) => {
      state.messageSettings = { pageUrl, timezone };
      return {};
    }),
    // Planned maintenance outlived its target.
    was(endsWithNode, () => false),
    // A shutdown said nothing about the services of its host, and a missing host was gone from that verdict on.
    was(recordExit, (change, row, offset, absence) => recordExit(change, row, offset, absence)),
    was(stoppedInstances, () => []),
    was(mayHaveStopped, () => false),
    was(isRebooting, () => false),
    was(goneSince, () => Infinity),
    was(durationText, (ms) => formatDuration(ms)),
    // Any failed parent made the time of a target unknown.
    was(obstacleOf, rootOf),
  ],
};
