/** Passes the calls for checks with `once_per_site` to the leader's task. */
import { ExpectedError } from '../../../../proto/errors.ts';
import { siteChecksRpc } from '../../../../proto/schema/rpc/site-checks.ts';
import { requireOwnNode } from '../caller.ts';
import { defineMethods, idempotentWrite } from '../method.ts';
import { leaderTasksOf } from './context.ts';
import { proposeForNode } from './limited-write.ts';

export const siteCheckMethods = defineMethods(siteChecksRpc, {
  'site.lease': {
    access: (agent, { context, caller }) => requireOwnNode(context, caller, agent),
    ...idempotentWrite,
    handle: (params, request) => {
      const { siteLeases } = leaderTasksOf(request.context);
      if (siteLeases === null) throw new ExpectedError('NO_LEADER');
      return siteLeases.answer(params, (command) =>
        proposeForNode(request, params.node, command, command.put.length + command.remove.length),
      );
    },
  },
});
