/** `/v1/health/values/NODE?check=ID`: what a check has measured within the last day. Only the agent that runs the check has these values. */
import { ExpectedError } from '../../../proto/errors.ts';
import type { ValueSeries } from '../../../proto/rpc.ts';
import { requireCheckRead } from '../../acl/require-check-read.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json } from '../response.ts';
import type { RouteContext, Routes } from '../route.ts';

export const checkValueRoutes = {
  'GET /v1/health/values/{node}': { access: { inHandler: ['node:read', 'service:read'] }, handler: values },
} satisfies Routes;

/** Rejects with NOT_FOUND if the agent of the node is not connected to a server. */
async function values(request: ApiRequest, { facts, local, rpc }: RouteContext): Promise<ApiResponse> {
  const node = request.required('Missing node name');
  const check = request.get('check');
  if (check === '')
    throw new ExpectedError('BAD_REQUEST', 'Missing check: it is the id of a check of the node');
  await requireCheckRead(request.access, rpc, node, check);
  const found =
    node === facts.node ? local.values.of(check) : (await rpc.call('agent.values', { node, check })).values;
  return json({ Node: node, Check: check, Values: found.map(valueJson) });
}

export type ValueJson = ReturnType<typeof valueJson>;

function valueJson({ name, unit, warning, critical, periods }: ValueSeries) {
  return {
    /** '' for the time that a run took. */
    Name: name,
    Unit: unit,
    Warning: warning,
    Critical: critical,
    Periods: periods.map(({ stepMs, points }) => ({
      StepSeconds: stepMs / 1_000,
      /** Start of the step in Unix seconds, then the lowest, the mean and the highest value. */
      Points: points.map(([atMs, low, mean, high]) => [atMs / 1_000, low, mean, high]),
    })),
  };
}
