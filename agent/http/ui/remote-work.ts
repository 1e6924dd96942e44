/** `/v1/health/run/NODE` and `/v1/health/maintenance/NODE`: as the endpoints in `/v1/agent/…`, for any node with an agent. */
import { ExpectedError } from '../../../proto/errors.ts';
import { runCheck, setMaintenance } from '../../local/remote-work.ts';
import { parseEnable } from '../consul/agent.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, empty, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import type { RemoteRun } from './remote-work-schemas.ts';

const schemas = () => import('./remote-work-schemas.ts');

export const remoteWorkRoutes = defineRoutes(schemas, {
  'PUT /v1/health/run/{node}': { access: 'operator:write', handler: run },
  'PUT /v1/health/maintenance/{node}': { access: 'operator:write', handler: maintenance },
});

/** A check may run for a minute. */
const timeoutMs = 65_000;

/** `?check=ID` */
async function run(request: ApiRequest, context: RouteContext): Promise<ApiResponse<RemoteRun>> {
  const node = request.required('Missing node name');
  request.access.require('node:write', node);
  const check = request.get('check');
  if (check === '')
    throw new ExpectedError('BAD_REQUEST', 'Missing check: it is the id of a check of the node');
  const { facts, local, rpc } = context;
  const answer =
    node === facts.node
      ? await runCheck(local, check)
      : await rpc.call('agent.run', { node, check }, { timeoutMs });
  return json({
    Node: node,
    CheckID: check,
    From: answer.from,
    RollcallStatus: answer.to,
    Output: answer.output,
    DurationMs: Math.round(answer.durationMs),
  });
}

/** `?enable=true|false[&service=ID][&reason=TEXT]` */
async function maintenance(request: ApiRequest, { facts, local, rpc }: RouteContext): Promise<ApiResponse> {
  const node = request.required('Missing node name');
  request.access.require('node:write', node);
  const wanted = {
    service: request.get('service'),
    enable: parseEnable(request),
    reason: request.get('reason'),
  };
  if (node === facts.node) await setMaintenance(local, wanted);
  else await rpc.call('agent.maintenance', { node, ...wanted }, { timeoutMs });
  return empty();
}
