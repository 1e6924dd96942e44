import { isExpected } from '../../../../proto/errors.ts';
import { followCommand, followedZones } from '../../../leader/follow-timezone.ts';
import type { MethodRequest } from '../method.ts';

/** Call it after a write that may have changed the zone of the cluster, so that the caller reads the new times. */
export async function followTimezoneNow({ context, consensus }: MethodRequest): Promise<void> {
  const timezone = context.notify.timezone();
  if (followedZones(consensus.fsm.state).isSubsetOf(new Set([timezone]))) return;
  const command = followCommand(consensus.fsm.state, timezone, context.clock.wallMs());
  await consensus.raftNode.propose(command).catch((error: unknown) => {
    // The write has succeeded, and the leader's task tries again.
    if (!isExpected(error)) throw error;
  });
}
