/** `/v1/catalog/…`: the nodes and services of the cluster. */

import type { CatalogSelection } from '../../../../proto/rpc/rpc.ts';
import { mapSliced } from '../../../../proto/runtime/slices/lists.ts';
import { runSliced } from '../../../../proto/runtime/slices/scheduler.ts';
import {
  joinInstances,
  shapeCatalogService,
  shapeInstance,
  shapeNode,
} from '../../../../proto/schema/consul-shapes.ts';
import { blocking, catalogRead, filter, tag } from '../openapi/parameters.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import type { NodeServiceList, NodeServices } from './catalog-schemas.ts';
import { sortByDistance } from './coordinate.ts';
import type { ApiNode, CatalogService } from './row-schemas.ts';

export const noProxiesRoute = {
  summary:
    'Always returns an empty list, because rollcall has no service mesh. The endpoint exists for clients of Consul.',
  access: { filtered: ['node:read', 'service:read'] },
  query: blocking,
  answer: 'emptyList',
  handler: noProxies,
} as const;

export const catalogRoutes = defineRoutes(() => import('./catalog-schemas.ts'), {
  'GET /v1/catalog/datacenters': {
    summary:
      'Returns a list with one name, the datacenter of this agent. rollcall does not connect datacenters.',
    access: 'anyone',
    answer: 'text[]',
    handler: (_request, { facts }) => json([facts.datacenter]),
  },
  'GET /v1/catalog/nodes': {
    summary: 'Lists all nodes.',
    access: { filtered: ['node:read'] },
    query: catalogRead,
    answer: 'node[]',
    handler: nodes,
  },
  'GET /v1/catalog/services': {
    summary: 'Lists the names of all services, each with the tags of its instances.',
    access: { filtered: ['service:read'] },
    query: catalogRead,
    answer: 'tagsByService',
    handler: services,
  },
  'GET /v1/catalog/service/{service}': {
    summary: 'Lists the instances of a service, each with its node.',
    access: { filtered: ['node:read', 'service:read'] },
    query: { ...catalogRead, ...tag },
    answer: 'catalogService[]',
    handler: service,
  },
  'GET /v1/catalog/connect/{service}': noProxiesRoute,
  'GET /v1/catalog/node/{node}': {
    summary:
      'Returns a node, and a map from the id of each of its services to the service. The response is `null` if there is no such node.',
    access: { filtered: ['node:read', 'service:read'] },
    query: { ...blocking, ...filter },
    answer: 'nodeServices',
    handler: node,
  },
  'GET /v1/catalog/node-services/{node}': {
    summary: 'Returns a node and the list of its services.',
    access: { filtered: ['node:read', 'service:read'] },
    query: { ...blocking, ...filter },
    answer: 'nodeServiceList',
    handler: nodeServices,
  },
});

async function nodes(request: ApiRequest, context: RouteContext): Promise<ApiResponse<readonly ApiNode[]>> {
  const selection = selectionOf(request, context, ['filter', 'node-meta']);
  return context.catalog.respond(request, { of: 'nodes', ...selection }, async (rows) => {
    const shaped = await runSliced(context.clock, mapSliced(rows.nodes, shapeNode));
    return sortByDistance(request, context, shaped, ({ Node }) => Node);
  });
}

/**
 * Lists the names of all services, each with the tags of its instances. `?filter` may use the same fields as
 * on `/v1/catalog/service`.
 */
async function services(
  request: ApiRequest,
  context: RouteContext,
): Promise<ApiResponse<Record<string, readonly string[]>>> {
  const selection = selectionOf(request, context, ['filter', 'node-meta']);
  return context.catalog.respond(request, { of: 'serviceNames', ...selection }, ({ serviceNames = [] }) =>
    Object.fromEntries(serviceNames.map(({ name, tags }) => [name, tags])),
  );
}

async function service(
  request: ApiRequest,
  context: RouteContext,
): Promise<ApiResponse<readonly CatalogService[]>> {
  const name = request.required('Missing service name');
  const selection = selectionOf(request, context, ['filter', 'node-meta', 'tag']);
  return context.catalog.respond(request, { of: 'instances', name, ...selection }, async (rows) => {
    const shaped = await runSliced(
      context.clock,
      mapSliced(joinInstances(rows), ({ service, node }) => shapeCatalogService(service, node)),
    );
    return sortByDistance(request, context, shaped, ({ Node }) => Node);
  });
}

/** Always responds with an empty list, because rollcall has no service mesh and so no service has a proxy. */
async function noProxies(request: ApiRequest, { catalog }: RouteContext): Promise<ApiResponse<never[]>> {
  const name = request.required('Missing service name');
  const { headers } = await catalog.read(request, { of: 'instances', name }, () => '');
  return json([], headers);
}

async function node(request: ApiRequest, context: RouteContext): Promise<ApiResponse<NodeServices>> {
  const name = request.required('Missing node name');
  const query = { of: 'node', node: name, ...selectionOf(request, context, ['filter']) } as const;
  return context.catalog.respond(request, query, ({ nodes: [row], services }) => {
    if (row === undefined) return null;
    const list = services.map(shapeInstance);
    return { Node: shapeNode(row), Services: Object.fromEntries(list.map((own) => [own.ID, own])) };
  });
}

async function nodeServices(
  request: ApiRequest,
  context: RouteContext,
): Promise<ApiResponse<NodeServiceList>> {
  const name = request.required('Missing node name');
  const query = { of: 'node', node: name, ...selectionOf(request, context, ['filter']) } as const;
  return context.catalog.respond(request, query, ({ nodes: [row], services }) => {
    if (row === undefined) return { Node: null, Services: null };
    const list = services.map(shapeInstance);
    return { Node: shapeNode(row), Services: list };
  });
}

/**
 * Builds the `select` part of a catalog query, which tells the servers how to filter the rows. Only the
 * request parameters that are listed in `supported` are used. Returns `{}` if the request has none of these
 * parameters.
 */
export function selectionOf(
  request: ApiRequest,
  context: RouteContext,
  supported: ReadonlyArray<'filter' | 'node-meta' | 'tag' | 'passing'>,
): { select?: CatalogSelection } {
  const uses = (name: (typeof supported)[number]) => supported.includes(name) && request.has(name);
  const select: Omit<CatalogSelection, 'pending'> = {};
  if (uses('filter') && request.get('filter') !== '') select.filter = request.get('filter');
  if (uses('tag')) select.tags = request.all('tag');
  if (uses('passing') && (request.boolean('passing', () => 'Invalid value for ?passing') ?? true))
    select.passing = select.ignoresCommands = true;
  if (uses('node-meta')) {
    select.nodeMeta = request.all('node-meta').map((pair) => {
      const [key = ''] = pair.split(':', 1);
      return [key, pair.slice(key.length + 1)];
    });
  }
  if (Object.keys(select).length === 0) return {};
  return { select: { pending: context.config().pendingStatus, ...select } };
}
