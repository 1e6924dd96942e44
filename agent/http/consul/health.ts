/** `/v1/health/…`: checks, and services with their checks. */
import type { CatalogQuery } from '../../../proto/rpc.ts';
import type { CheckRow } from '../../../proto/schema/catalog.ts';
import { affectsDiscovery } from '../../../proto/schema/check-labels.ts';
import { consulStatus } from '../../../proto/schema/consul-status.ts';
import type { ApiRequest } from '../request.ts';
import type { ApiResponse } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import { nodeNameFilter, noProxies, selectInstances } from './catalog.ts';
import { sortByDistance } from './coordinate.ts';
import { applyFilter, checkFields, healthServiceFields } from './filter-fields.ts';
import { shapeInstance, shapeNode } from './json-shapes.ts';
import { checkSerializer } from './live-output.ts';
import type { ApiCheck, ServiceHealth } from './row-schemas.ts';

const schemas = () => import('./health-schemas.ts');

export const healthRoutes = defineRoutes(schemas, {
  'GET /v1/health/node/{node}': {
    access: { filtered: ['node:read', 'service:read'] },
    handler: (request, context) =>
      checks(request, context, { of: 'nodeChecks', node: request.required('Missing node name') }),
  },
  'GET /v1/health/checks/{service}': {
    access: { filtered: ['node:read', 'service:read'] },
    handler: (request, context) =>
      checks(request, context, { of: 'serviceChecks', name: request.required('Missing service name') }),
  },
  'GET /v1/health/state/{state}': { access: { filtered: ['node:read', 'service:read'] }, handler: state },
  'GET /v1/health/service/{service}': {
    access: { filtered: ['node:read', 'service:read'] },
    handler: service,
  },
  'GET /v1/health/connect/{service}': {
    access: { filtered: ['node:read', 'service:read'] },
    handler: noProxies,
  },
  'GET /v1/health/ingress/{service}': {
    access: { filtered: ['node:read', 'service:read'] },
    handler: noProxies,
  },
});

/** Checks that are stale or pending have one of Consul's statuses for its clients (`consulStatus`), so they are selected too. */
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
  query: CatalogQuery,
  isWanted: (row: CheckRow) => boolean = () => true,
): Promise<ApiResponse<readonly ApiCheck[]>> {
  const withNodes = request.has('node-meta');
  return context.catalog.respond(request, { ...query, withNodes }, async ({ checks, nodes }) => {
    const wanted = checks.filter(isWanted).filter(nodeNameFilter(request, nodes));
    const shaped = wanted.map(await checkSerializer(request, wanted, context));
    const selected = await applyFilter(request, context.clock, shaped, checkFields);
    return sortByDistance(request, context, selected, ({ Node }) => Node);
  });
}

/** The instances of a service, each with its own checks and those of its node. */
async function service(
  request: ApiRequest,
  context: RouteContext,
): Promise<ApiResponse<readonly ServiceHealth[]>> {
  const name = request.required('Missing service name');
  const isPassingOnly =
    request.has('passing') && (request.boolean('passing', () => 'Invalid value for ?passing') ?? true);
  return context.catalog.respond(request, { of: 'service', name }, async (rows) => {
    const serialize = await checkSerializer(request, rows.checks, context);
    const checksByNode = new Map<string, CheckRow[]>();
    // As in Consul, the checks of the node come before those of the instance.
    for (const row of rows.checks.toSorted(
      (a, b) => Number(a.serviceId !== '') - Number(b.serviceId !== ''),
    )) {
      const others = checksByNode.get(row.node);
      if (others === undefined) checksByNode.set(row.node, [row]);
      else others.push(row);
    }
    const shaped = selectInstances(request, rows.services, rows.nodes).map(({ service, node }) => ({
      Node: shapeNode(node),
      Service: shapeInstance(service),
      Checks: (checksByNode.get(node.name) ?? [])
        .filter(({ serviceId }) => serviceId === '' || serviceId === service.id)
        // Many clients compute the health of an instance from these. `RollcallStatus` keeps the real status.
        .map((row) => (affectsDiscovery(row) ? serialize(row) : { ...serialize(row), Status: 'passing' })),
    }));
    const wanted = isPassingOnly
      ? shaped.filter(({ Checks }) => Checks.every(({ Status }) => Status === 'passing'))
      : shaped;
    const selected = await applyFilter(request, context.clock, wanted, healthServiceFields);
    return sortByDistance(request, context, selected, ({ Node }) => Node.Node);
  });
}
