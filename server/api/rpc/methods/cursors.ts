/** RPC methods for cursors, which store how far each subscriber has read the event log. */
import { cursorRpc } from '../../../../proto/schema/rpc/cursors.ts';
import { defineMethods, idempotentWrite, leaderRead } from '../method.ts';
import { leaderTasksOf } from './context.ts';
import { lastOffset, offsetClaim } from './events.ts';

export const cursorMethods = defineMethods(cursorRpc, {
  'cursor.acknowledge': {
    access: ({ name }, { caller }) => caller.access().require('cursor:write', name),
    ...idempotentWrite,
    handle: async ({ name, offset, pendingProblems }, { context, consensus, caller }) => {
      // The subscriber may have got this event before the disks of the servers were restored.
      if (offset > consensus.fsm.state.events.last) {
        const { rewindTo } = await lastOffset(context, consensus, offsetClaim(caller, offset));
        // The cursor stays where it is, because new events will get this offset. The subscriber's stream
        // reports the gap.
        if (rewindTo !== null) return { offset: consensus.fsm.state.cursors.get(name)?.offset ?? rewindTo };
      }
      await leaderTasksOf(context).cursors.acknowledge(name, offset, pendingProblems);
      return { offset };
    },
  },
  'cursor.configure': {
    access: ({ name }, { caller }) => caller.access().require('cursor:write', name),
    ...idempotentWrite,
    handle: async ({ name, warnAfterMs }, { context, consensus }) => {
      await leaderTasksOf(context).cursors.configure(name, warnAfterMs);
      return { offset: consensus.fsm.state.cursors.get(name)?.offset ?? 0 };
    },
  },
  'cursor.remove': {
    access: ({ name }, { caller }) => caller.access().require('cursor:write', name),
    ...idempotentWrite,
    handle: async ({ name }, { context }) => {
      await leaderTasksOf(context).cursors.remove(name);
      return {};
    },
  },
  'cursor.list': {
    access: 'filtered',
    ...leaderRead,
    handle: (params, { context, caller }) => {
      const access = caller.access();
      const cursors = leaderTasksOf(context).cursors.list(params.name);
      return { cursors: cursors.filter(({ name }) => access.allows('cursor:read', name)) };
    },
  },
});
