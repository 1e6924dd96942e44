/** `/v1/status/…`: the RPC addresses of the leader and of all voters. `upgrade` does not exist in Consul. */
import { upgradeStatus } from '../../doctor/versions.ts';
import { json } from '../response.ts';
import { defineRoutes } from '../route.ts';
import { withDatacenterCheck } from './operator.ts';

const schemas = () => import('./status-schemas.ts');

export const statusRoutes = defineRoutes(schemas, {
  'GET /v1/status/leader': {
    access: 'anyone',
    handler: withDatacenterCheck(async (_request, { rpc }) => json((await rpc.call('status', {})).leader)),
  },
  'GET /v1/status/peers': {
    access: 'anyone',
    handler: withDatacenterCheck(async (_request, { rpc }) => json((await rpc.call('status', {})).peers)),
  },
  'GET /v1/status/upgrade': {
    access: 'anyone',
    handler: withDatacenterCheck(async (_request, { rpc, gossip }) =>
      json(await upgradeStatus(rpc, gossip?.membership.members() ?? [])),
    ),
  },
});
