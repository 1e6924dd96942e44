/** `/v1/status/…`: the RPC addresses of the leader and of all voters. `upgrade` does not exist in Consul. */
import { upgradeStatus } from '../../../link/servers/upgrade-status.ts';
import { json } from '../response.ts';
import { defineRoutes } from '../route.ts';

export const statusRoutes = defineRoutes(() => import('./status-schemas.ts'), {
  'GET /v1/status/leader': {
    summary: 'Returns the RPC address of the Raft leader.',
    access: 'anyone',
    answer: 'text',
    handler: async (_request, { rpc }) => json((await rpc.call('status', {})).leader),
  },
  'GET /v1/status/peers': {
    summary: 'Lists the RPC addresses of the voting servers.',
    access: 'anyone',
    answer: 'text[]',
    handler: async (_request, { rpc }) => json((await rpc.call('status', {})).peers),
  },
  'GET /v1/status/upgrade': {
    summary:
      'Says whether the last upgrade of the servers is finalized, which means that they can no longer be downgraded. If the upgrade is not finalized, the response says when the cluster will finalize it automatically.',
    access: 'anyone',
    answer: 'upgradeStatus',
    handler: async (_request, { rpc, gossip }) =>
      json(await upgradeStatus(rpc, gossip?.membership.members() ?? [])),
  },
});
