/** The RPC method that lists the ongoing outages, in which many hosts have failed at once. */
import { outageRpc } from '../../../../proto/schema/rpc/outages.ts';
import { requireAgent } from '../caller.ts';
import { defineMethods, leaderRead } from '../method.ts';
import { hidden, isOutsider } from '../remote-access.ts';

export const outageMethods = defineMethods(outageRpc, {
  'outage.list': {
    access: (_, { caller }) => requireAgent(caller),
    ...leaderRead,
    handle: (_, { consensus, caller }) => ({
      scopes: [...consensus.fsm.state.outages.keys()].map((scope) => (isOutsider(caller) ? hidden : scope)),
    }),
  },
});
