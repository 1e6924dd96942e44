/** `/v1/catalog/…`: the nodes and services of the cluster. */
import type { NodeRow, ServiceRow } from '../../../proto/schema/catalog.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import { nodeMetaFilter } from './blocking-query.ts';
import type { NodeServiceList, NodeServices } from './catalog-schemas.ts';
import { sortByDistance } from './coordinate.ts';
import { applyFilter, catalogServiceFields, nodeFields, serviceFields } from './filter-fields.ts';
import { shapeCatalogService, shapeInstance, shapeNode } from './json-shapes.ts';
import type { ApiNode, CatalogService } from './row-schemas.ts';

const schemas = () => import('./catalog-schemas.ts');

export const catalogRoutes = defineRoutes(schemas, {
  'GET /v1/catalog/datacenters': {
    access: 'anyone',
    handler: (_request, { facts }) => json([facts.datacenter]),
  },
  'GET /v1/catalog/nodes': { access: { filtered: ['node:read'] }, handler: nodes },
  'GET /v1/catalog/services': { access: { filtered: ['service:read'] }, handler: services },
  'GET /v1/catalog/service/{service}': {
    access: { filtered: ['node:read', 'service:read'] },
    handler: service,
  },
  'GET /v1/catalog/connect/{service}': {
    access: { filtered: ['node:read', 'service:read'] },
    handler: noProxies,
  },
  'GET /v1/catalog/node/{node}': {
    access: { filtered: ['node:read', 'service:read'] },
    handler: node,
  },
  'GET /v1/catalog/node-services/{node}': {
    access: { filtered: ['node:read', 'service:read'] },
    handler: nodeServices,
  },
});

async function nodes(request: ApiRequest, context: RouteContext): Promise<ApiResponse<readonly ApiNode[]>> {
  const { catalog } = context;
  return catalog.respond(request, { of: 'nodes' }, async (rows) => {
    const matches = nodeMetaFilter(request) ?? (() => true);
    const shaped = rows.nodes.filter(matches).map(shapeNode);
    const selected = await applyFilter(request, catalog.clock, shaped, nodeFields);
    return sortByDistance(request, context, selected, ({ Node }) => Node);
  });
}

/** The names of all services, each with the tags of its instances. */
async function services(
  request: ApiRequest,
  context: RouteContext,
): Promise<ApiResponse<Record<string, string[]>>> {
  const withNodes = request.has('node-meta') || request.get('filter') !== '';
  return context.catalog.respond(request, { of: 'services', withNodes }, async (rows) => {
    const wanted = rows.services.filter(nodeNameFilter(request, rows.nodes));
    const tags = new Map<string, Set<string>>();
    for (const service of await filterServices(request, context, wanted, rows.nodes)) {
      const known = tags.get(service.name) ?? new Set();
      for (const tag of service.tags) known.add(tag);
      tags.set(service.name, known);
    }
    return Object.fromEntries([...tags].map(([name, known]) => [name, [...known]]));
  });
}

/** The services that match `filter`. It may use the fields of `/v1/catalog/service`, which has those of the node too. */
async function filterServices(
  request: ApiRequest,
  { catalog }: RouteContext,
  services: readonly ServiceRow[],
  nodeRows: readonly NodeRow[],
): Promise<readonly ServiceRow[]> {
  if (request.get('filter') === '') return services;
  const nodes = new Map(nodeRows.map((row) => [row.name, row]));
  const shaped = services.flatMap((service) => {
    const node = nodes.get(service.node);
    return node === undefined ? [] : [{ ...shapeCatalogService(service, node), service }];
  });
  const selected = await applyFilter(request, catalog.clock, shaped, catalogServiceFields);
  return selected.map(({ service }) => service);
}

/** For rows that have only the name of their node: a test for `node-meta`. */
export function nodeNameFilter(
  request: ApiRequest,
  nodes: readonly NodeRow[],
): (row: { readonly node: string }) => boolean {
  const matches = nodeMetaFilter(request);
  if (matches === null) return () => true;
  const names = new Set(nodes.filter(matches).map((row) => row.name));
  return ({ node }) => names.has(node);
}

async function service(
  request: ApiRequest,
  context: RouteContext,
): Promise<ApiResponse<readonly CatalogService[]>> {
  const { catalog } = context;
  const name = request.required('Missing service name');
  return catalog.respond(request, { of: 'instances', name }, async (rows) => {
    const instances = selectInstances(request, rows.services, rows.nodes);
    const shaped = instances.map(({ service, node }) => shapeCatalogService(service, node));
    const selected = await applyFilter(request, catalog.clock, shaped, catalogServiceFields);
    return sortByDistance(request, context, selected, ({ Node }) => Node);
  });
}

/** An empty list: there is no service mesh, so no service has a proxy. */
export async function noProxies(
  request: ApiRequest,
  { catalog }: RouteContext,
): Promise<ApiResponse<never[]>> {
  const name = request.required('Missing service name');
  const { headers } = await catalog.read(request, { of: 'instances', name }, () => '');
  return json([], headers);
}

async function node(request: ApiRequest, { catalog }: RouteContext): Promise<ApiResponse<NodeServices>> {
  const name = request.required('Missing node name');
  return catalog.respond(request, { of: 'node', node: name }, async ({ nodes: [row], services }) => {
    if (row === undefined) return null;
    const list = await applyFilter(request, catalog.clock, services.map(shapeInstance), serviceFields);
    return { Node: shapeNode(row), Services: Object.fromEntries(list.map((own) => [own.ID, own])) };
  });
}

async function nodeServices(
  request: ApiRequest,
  { catalog }: RouteContext,
): Promise<ApiResponse<NodeServiceList>> {
  const name = request.required('Missing node name');
  return catalog.respond(request, { of: 'node', node: name }, async ({ nodes: [row], services }) => {
    if (row === undefined) return { Node: null, Services: null };
    const list = await applyFilter(request, catalog.clock, services.map(shapeInstance), serviceFields);
    return { Node: shapeNode(row), Services: list };
  });
}

export interface Instance {
  readonly service: ServiceRow;
  readonly node: NodeRow;
}

/** The instances that match `tag` and `node-meta`, with their nodes. */
export function selectInstances(
  request: ApiRequest,
  services: readonly ServiceRow[],
  nodes: readonly NodeRow[],
): Instance[] {
  const byName = new Map(nodes.map((row) => [row.name, row]));
  const wantedTags = request.all('tag').map((tag) => tag.toLowerCase());
  const matchesMeta = nodeMetaFilter(request) ?? (() => true);
  return services.flatMap((service) => {
    const node = byName.get(service.node);
    if (node === undefined || !matchesMeta(node)) return [];
    const tags = service.tags.map((tag) => tag.toLowerCase());
    return wantedTags.every((tag) => tags.includes(tag)) ? [{ service, node }] : [];
  });
}
