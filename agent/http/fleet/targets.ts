/**
 * `/v1/targets`: lists the targets (nodes without an agent, which other agents check), with the result that each
 * checking agent reports.
 */
import { ExpectedError } from '../../../proto/errors.ts';
import type { TargetStatus } from '../../../proto/schema/rpc/fleet.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import type { ApiTarget } from './targets-schemas.ts';

export const targetRoutes = defineRoutes(() => import('./targets-schemas.ts'), {
  'GET /v1/targets': { access: { filtered: ['node:read'] }, handler: list },
  'GET /v1/targets/{target}': { access: { filtered: ['node:read'] }, handler: one },
});

async function list(_request: ApiRequest, { rpc }: RouteContext): Promise<ApiResponse<ApiTarget[]>> {
  const { targets } = await rpc.call('targets.list', { name: '' });
  return json(targets.map(targetJson));
}

async function one(request: ApiRequest, { rpc }: RouteContext): Promise<ApiResponse<ApiTarget>> {
  const name = request.required('Missing target name');
  const [target] = (await rpc.call('targets.list', { name })).targets;
  if (target === undefined)
    throw new ExpectedError('NOT_FOUND', `there is no target ${JSON.stringify(name)}`);
  return json(targetJson(target));
}

function targetJson({ name, checks }: TargetStatus): ApiTarget {
  return {
    Name: name,
    Checks: checks.map(({ id, status, agents }) => ({
      CheckID: id,
      Status: status,
      Agents: agents.map((agent) => ({ Node: agent.node, Status: agent.status, Output: agent.output })),
    })),
  };
}
