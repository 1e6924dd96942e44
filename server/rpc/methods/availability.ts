/** Reads the recorded availability. */
import { availabilityRpc } from '../../../proto/schema/rpc/availability.ts';
import { runSliced, runStep } from '../../../proto/slices/scheduler.ts';
import { readAvailability, readReport } from '../../fsm/availability/read.ts';
import { defineMethods, type MethodRequest } from '../method.ts';

/** The leader's clock gives the times. Without a leader, any server answers, and the time since then is unknown. */
const onLeaderIfAny = {
  runsOn: (_: unknown, { consensus }: MethodRequest) =>
    consensus.raftNode.softState.leader === null ? 'any' : 'leader',
  idempotency: 'read',
} as const;

export const availabilityMethods = defineMethods(availabilityRpc, {
  'availability.read': {
    ...onLeaderIfAny,
    // The answer for a service names no nodes.
    access: ({ kind, name }, { caller }) => caller.access().require(`${kind}:read`, name),
    handle: (query, { consensus, context }) =>
      runStep(context.clock, () => readAvailability(consensus.fsm.state, query, consensus.now())),
  },
  'availability.report': {
    ...onLeaderIfAny,
    access: 'filtered',
    handle: (query, { consensus, context, caller }) => {
      const access = caller.access();
      // An empty report would look like a month without failures.
      if (!access.allowsAny('service:read') && !access.allowsAny('node:read'))
        throw access.denied('service:read', 'any service');
      return runSliced(
        context.clock,
        readReport(() => [consensus.fsm.state, consensus.now()], query, access),
      );
    },
  },
});
