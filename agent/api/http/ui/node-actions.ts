/**
 * `/v1/health/run/NODE` and `/v1/health/maintenance/NODE`: run a check or set maintenance mode on any node
 * that has an agent. The endpoints in `/v1/agent/…` do the same for the local node only.
 */

import { requireRemoteMaintenance, silencePermissions } from '../../../../proto/acl/on-call.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import { isoTime } from '../../../../proto/text/iso-time.ts';
import { runCheck, setMaintenance } from '../../../local/operator-actions.ts';
import { parseTimeLimit } from '../consul/maintenance-limit.ts';
import { maintenanceQuery } from '../openapi/parameters.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, empty, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import type { ApiMaintenance, NodeCheckRun } from './node-actions-schemas.ts';

export const nodeActionRoutes = defineRoutes(() => import('./node-actions-schemas.ts'), {
  'PUT /v1/health/run/{node}': {
    summary: 'Runs a check at once, on any node of the cluster.',
    access: 'operator:write',
    query: { check: 'Id of the check.' },
    answer: 'remoteRun',
    handler: run,
  },
  'PUT /v1/health/maintenance/{node}': {
    summary: 'Starts or ends maintenance mode for any node of the cluster, or for one of its services.',
    access: { inHandler: [...silencePermissions, 'node:write'] },
    query: {
      ...maintenanceQuery,
      service: 'Id of the service that enters or leaves maintenance mode. Without it, the whole node does.',
    },
    handler: maintenance,
  },
  'GET /v1/health/maintenance/{node}': {
    summary: 'Lists what is in maintenance mode on a node, and until when. The node may be shut down.',
    access: { inHandler: ['node:read'] },
    answer: 'maintenanceRow[]',
    handler: listMaintenance,
  },
});

/** Timeout of the call to the other agent. It must allow for a check that runs for a minute. */
const timeoutMs = 65_000;

/** Runs the check `?check=ID` on the node, and returns its result. */
async function run(request: ApiRequest, context: RouteContext): Promise<ApiResponse<NodeCheckRun>> {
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

/**
 * Turns maintenance mode on or off for the node or one of its services. The parameters are
 * `?enable=true|false[&service=ID][&reason=TEXT][&for=DURATION]`.
 */
async function maintenance(request: ApiRequest, { facts, local, rpc }: RouteContext): Promise<ApiResponse> {
  const node = request.required('Missing node name');
  if (node !== facts.node || !request.access.allows('node:write', node))
    requireRemoteMaintenance(request.access, node);
  // An empty value is refused, so that an unset variable in a script does not stop the notifications of a
  // node.
  if (request.get('enable') === '') throw new ExpectedError('BAD_REQUEST', 'Missing value for enable');
  const enable = request.flag('enable');
  const durationMs = parseTimeLimit(request, enable);
  const wanted = {
    service: request.get('service'),
    enable,
    ...(durationMs !== undefined && { durationMs }),
    reason: request.get('reason'),
  };
  if (node === facts.node) await setMaintenance(local, { ...wanted, accessorId: request.access.accessorId });
  else await rpc.call('agent.maintenance', { node, ...wanted }, { timeoutMs });
  return empty();
}

async function listMaintenance(
  request: ApiRequest,
  { rpc }: RouteContext,
): Promise<ApiResponse<ApiMaintenance[]>> {
  const node = request.required('Missing node name');
  request.access.require('node:read', node);
  const { rows } = await rpc.call('maintenance.list', { node });
  return json(
    rows.map(({ service, reason, untilWallMs, isPlanned }) => ({
      Node: node,
      Service: service,
      Reason: reason,
      Until: isoTime(untilWallMs),
      ...(isPlanned && { Planned: true }),
    })),
  );
}
