/** `/v1/health/…`: checks, and services with their checks. */

import { checkFields, healthServiceFields } from '../../../../proto/filter/catalog-fields.ts';
import type { CatalogQuery } from '../../../../proto/rpc/rpc.ts';
import { filterSliced, mapSliced } from '../../../../proto/runtime/slices/lists.ts';
import { runSliced } from '../../../../proto/runtime/slices/scheduler.ts';
import type { CheckRow } from '../../../../proto/schema/catalog.ts';
import {
  type InstanceRows,
  joinInstances,
  shapeServiceHealth,
} from '../../../../proto/schema/consul-shapes.ts';
import { consulStatus, isForCommand, preferred } from '../../../../proto/schema/consul-status.ts';
import { blocking, catalogRead, filter, tag } from '../openapi/parameters.ts';
import type { ApiRequest } from '../request.ts';
import type { ApiResponse } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import { noProxiesRoute, selectionOf } from './catalog.ts';
import { sortByDistance } from './coordinate.ts';
import { applyFilter } from './filter-fields.ts';
import { checkSerializer, filtersLiveOutput } from './live-output.ts';
import type { ApiCheck, ServiceHealth } from './row-schemas.ts';

export const healthRoutes = defineRoutes(() => import('./row-schemas.ts'), {
  'GET /v1/health/node/{node}': {
    summary: 'Lists the checks of a node and of its services.',
    access: { filtered: ['node:read', 'service:read'] },
    query: { ...blocking, ...filter },
    answer: 'check[]',
    handler: (request, context) =>
      checks(request, context, { of: 'nodeChecks', node: request.required('Missing node name') }),
  },
  'GET /v1/health/checks/{service}': {
    summary: 'Lists the checks of all instances of a service.',
    access: { filtered: ['node:read', 'service:read'] },
    query: catalogRead,
    answer: 'check[]',
    handler: (request, context) =>
      checks(request, context, { of: 'serviceChecks', name: request.required('Missing service name') }),
  },
  'GET /v1/health/state/{state}': {
    summary:
      'Lists all checks with the status in the path, which is `passing`, `warning`, `critical` or `any`.',
    access: { filtered: ['node:read', 'service:read'] },
    query: catalogRead,
    answer: 'check[]',
    handler: state,
  },
  'GET /v1/health/service/{service}': {
    summary: 'Lists the instances of a service, each with its node and its checks.',
    access: { filtered: ['node:read', 'service:read'] },
    query: { ...catalogRead, ...tag, passing: 'Only instances of which all checks are passing.' },
    answer: 'serviceHealth[]',
    handler: service,
  },
  'GET /v1/health/connect/{service}': noProxiesRoute,
  'GET /v1/health/ingress/{service}': noProxiesRoute,
});

/**
 * Lists the checks with a given status. rollcall has two statuses that Consul lacks: `pending` (no result
 * yet) and `stale` (result too old). The API shows each of them as one of Consul's statuses (`consulStatus`),
 * so the query must also select the pending and stale checks that appear under the wanted status.
 */
function state(request: ApiRequest, context: RouteContext): Promise<ApiResponse<readonly ApiCheck[]>> {
  const wanted = request.required('Missing check state');
  if (wanted === 'any') return checks(request, context, { of: 'checks' });
  const { pendingStatus } = context.config();
  const others = [
    ...(wanted === pendingStatus || wanted === 'passing' ? ['pending'] : []),
    ...(wanted === 'critical' ? ['stale'] : []),
  ];
  const isWanted = (row: CheckRow) => row.status === wanted || consulStatus(row, pendingStatus) === wanted;
  return checks(request, context, { of: 'checksInState', states: [wanted, ...others] }, isWanted);
}

async function checks(
  request: ApiRequest,
  context: RouteContext,
  query: Exclude<CatalogQuery, { of: 'all' | 'address' }>,
  isWanted: (row: CheckRow) => boolean = () => true,
): Promise<ApiResponse<readonly ApiCheck[]>> {
  const isLive = filtersLiveOutput(request);
  const selection = selectionOf(request, context, isLive ? ['node-meta'] : ['node-meta', 'filter']);
  return context.catalog.respond(request, { ...query, ...selection }, async ({ checks }) => {
    const wanted = await runSliced(context.clock, filterSliced(checks, isWanted));
    const serialize = await checkSerializer(request, wanted, context);
    const shaped = await runSliced(context.clock, mapSliced(wanted, serialize));
    const selected = isLive ? await applyFilter(request, context.clock, shaped, checkFields) : shaped;
    return sortByDistance(request, context, selected, ({ Node }) => Node);
  });
}

/** Clients such as Traefik would drop an instance whose checks include the maintenance. */
function withoutCommands(instances: InstanceRows[]): InstanceRows[] {
  return preferred(instances, ({ checks }) => checks.some(isForCommand)).map((instance) =>
    instance.checks.some(isForCommand)
      ? { ...instance, checks: instance.checks.filter((row) => !isForCommand(row)) }
      : instance,
  );
}

/** The instances of a service, each with its own checks and those of its node. */
async function service(
  request: ApiRequest,
  context: RouteContext,
): Promise<ApiResponse<readonly ServiceHealth[]>> {
  const name = request.required('Missing service name');
  const isLive = filtersLiveOutput(request);
  const params = ['node-meta', 'tag', 'passing'] as const;
  const selection = selectionOf(request, context, isLive ? params : [...params, 'filter']);
  return context.catalog.respond(request, { of: 'service', name, ...selection }, async (rows) => {
    const serialize = await checkSerializer(request, rows.checks, context);
    const all = joinInstances(rows);
    const shaped = await runSliced(
      context.clock,
      mapSliced(
        selection.select?.passing
          ? withoutCommands(
              await runSliced(
                context.clock,
                mapSliced(all, (each) => each),
              ),
            )
          : all,
        (instance) => shapeServiceHealth(instance, serialize),
      ),
    );
    const selected = isLive ? await applyFilter(request, context.clock, shaped, healthServiceFields) : shaped;
    return sortByDistance(request, context, selected, ({ Node }) => Node.Node);
  });
}
