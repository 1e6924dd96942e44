/** The presence of an agent that takes part in gossip. */
import { isReachable } from '../../../proto/schema/member-report.ts';
import { isEnrolledAgent } from '../../state/catalog/verified-address.ts';
import type { Presence } from '../presence.ts';
import type { LivenessContext } from './context.ts';
import { verify } from './verify.ts';

/**
 * Any member can forge gossip, which can hide a running enrolled agent, or keep a dead one alive in the
 * catalog for two minutes. So for an enrolled agent, only its answer to a ping counts.
 */
export function gossipPresence(context: LivenessContext): Presence {
  return {
    isSeen(row) {
      if (isEnrolledAgent(row)) return true;
      const member = context.gossip.member(row.name);
      return member?.isRollcall === true && isReachable(member);
    },
    isRunning: async (row) =>
      !isEnrolledAgent(row) || (await verify(context, row, () => {})).outcome === 'reached',
  };
}
