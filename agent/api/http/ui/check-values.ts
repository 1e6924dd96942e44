/**
 * `/v1/health/values/NODE?check=ID`: what a check has measured. The agent that runs the check has the values
 * of the last day, and the servers have the older response times of targets.
 */

import { requireCheckRead } from '../../../../proto/acl/check-access.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import type { ValueSeries } from '../../../../proto/rpc/rpc.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import type { ApiValue, CheckValues } from './check-values-schemas.ts';

export const checkValueRoutes = defineRoutes(() => import('./check-values-schemas.ts'), {
  'GET /v1/health/values/{node}': {
    summary:
      'Returns the values that a check has measured in the last 24 hours, and the response times of a target for 400 days.',
    access: { inHandler: ['node:read', 'service:read'] },
    rights:
      'the token needs `node:read` for the node. For a check of a service, it also needs `service:read` for that service. For a check that is not registered, it needs `service:read` for all services.',
    query: { check: 'Id of the check.' },
    answer: 'checkValues',
    handler: values,
  },
});

/**
 * Returns the measured values of a check. Rejects with NOT_FOUND if only an agent has them, and that agent is
 * not connected to a server.
 */
async function values(
  request: ApiRequest,
  { facts, local, rpc }: RouteContext,
): Promise<ApiResponse<CheckValues>> {
  const node = request.required('Missing node name');
  const check = request.get('check');
  if (check === '')
    throw new ExpectedError('BAD_REQUEST', 'Missing check: it is the id of a check of the node');
  // Only this node's checks need a permission check here. For other nodes, the servers check the permission.
  if (node === facts.node) {
    const own = local.checks().find(({ id }) => id === check);
    requireCheckRead(request.access, node, own);
  }
  const found =
    node === facts.node
      ? local.running.values.of(check)
      : (await rpc.call('agent.values', { node, check })).values;
  return json({ Node: node, Check: check, Values: found.map(valueJson) });
}

function valueJson({ name, unit, warning, critical, last, periods }: ValueSeries): ApiValue {
  return {
    Name: name,
    Unit: unit,
    Warning: warning,
    Critical: critical,
    Last: last,
    Periods: periods.map(({ stepMs, points }) => ({
      StepSeconds: stepMs / 1_000,
      Points: points.map(([atMs, low, mean, high]) => [atMs / 1_000, low, mean, high]),
    })),
  };
}
