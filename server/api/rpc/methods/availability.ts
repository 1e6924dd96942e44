/** RPC methods that read the recorded availability (uptime) of nodes and services, and store response times. */

import { runSliced, runStep } from '../../../../proto/runtime/slices/scheduler.ts';
import { hasOnlyChecks } from '../../../../proto/schema/node-kind.ts';
import { type AvailabilityAnswer, availabilityRpc } from '../../../../proto/schema/rpc/availability.ts';
import { readAvailability, readReport } from '../../../state/fsm/availability/read.ts';
import { trackOf } from '../../../state/fsm/availability/state.ts';
import { hasEndlessMaintenance } from '../../../state/fsm/silences/maintenance.ts';
import type { State } from '../../../state/fsm/state.ts';
import { defineMethods, idempotentWrite, type MethodRequest } from '../method.ts';

/**
 * Runs a method on the leader, whose clock the recorded times are based on. Without a leader, any server
 * answers, and reports the time since the last leader as unknown.
 */
const onLeaderIfAny = {
  runsOn: (_: unknown, { consensus }: MethodRequest) =>
    consensus.raftNode.softState.leader === null ? 'any' : 'leader',
  idempotency: 'read',
} as const;

export const availabilityMethods = defineMethods(availabilityRpc, {
  'availability.read': {
    ...onLeaderIfAny,
    // `service:read` is enough for a service, because the answer names no nodes.
    access: ({ kind, name }, { caller }) => {
      const access = caller.access();
      if (!access.readsWhole(kind, name)) throw access.denied(`${kind}:read`, JSON.stringify(name));
    },
    handle: (query, { consensus, context }) =>
      runStep(
        context.clock,
        (): AvailabilityAnswer => {
          const { state } = consensus.fsm;
          const answer = readAvailability(state, query, consensus.now());
          if (query.kind !== 'node') return answer;
          const title = state.catalog.node(query.name)?.title;
          return {
            ...answer,
            ...(title && { title }),
            ...(isUnmonitored(state, query.name) && { isUnmonitored: true }),
          };
        },
        'reads',
      ),
  },
  'availability.report': {
    ...onLeaderIfAny,
    access: 'filtered',
    handle: (query, { consensus, context, caller }) => {
      const access = caller.access();
      // Reject a token that may read nothing, because its empty report would look like a month without
      // failures.
      if (!access.allowsAny('service:read') && !access.allowsAny('node:read'))
        throw access.denied('service:read', 'any service');
      return runSliced(
        context.clock,
        readReport(() => [consensus.fsm.state, consensus.now()], query, access),
        'reads',
      );
    },
  },
  'responseTimes.add': {
    access: 'servers',
    ...idempotentWrite,
    handle: async (batch, { consensus }) => {
      await consensus.raftNode.propose({ kind: 'responseTimes.add', ...batch });
      return {};
    },
  },
});

/** Whether this is a target or cron job that is paused or was removed. Its uptime history outlasts a removal. */
function isUnmonitored(state: Readonly<State>, name: string): boolean {
  return state.catalog.node(name)
    ? hasEndlessMaintenance(state, name)
    : hasOnlyChecks(trackOf(state.tracks.node, name));
}
