/** Judges the parents of a check for its own host. */
import { parentsRpc } from '../../../../proto/schema/rpc/parents.ts';
import { parentsVerdictOf } from '../../../state/fsm/causes/written-parents.ts';
import { defineMethods, leaderRead } from '../method.ts';

export const parentMethods = defineMethods(parentsRpc, {
  'check.parents': {
    ...leaderRead,
    access: ({ node }, { caller }) => caller.access().require('node:write', node),
    handle({ node, check, workedAgoMs = Infinity, restarted = [] }, { consensus, context }) {
      const workedWallMs = context.clock.wallMs() - workedAgoMs;
      return parentsVerdictOf(consensus.fsm.state, { node, check }, { workedWallMs, restarted });
    },
  },
});
