/** Schemas and descriptions of the routes in `catalog.ts`. */
import { z } from 'zod';
import { text } from '../../../proto/schema/api/fields.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';
import { blocking, catalogRead, filter, tag } from '../openapi/parameters.ts';
import { catalogService, instance, node, noMesh } from './row-schemas.ts';

const nodeServices = z.object({ Node: node, Services: z.record(text, instance) }).nullable();
export type NodeServices = JsonOf<typeof nodeServices>;

const nodeServiceList = z.object({ Node: node.nullable(), Services: z.array(instance).nullable() });
export type NodeServiceList = JsonOf<typeof nodeServiceList>;

export const operations = {
  'GET /v1/catalog/datacenters': {
    summary:
      'Returns a list with one name, the datacenter of this agent. rollcall does not connect datacenters.',
    answer: z.array(text),
  },
  'GET /v1/catalog/nodes': { summary: 'Lists all nodes.', query: catalogRead, answer: z.array(node) },
  'GET /v1/catalog/services': {
    summary: 'Lists the names of all services, each with the tags of its instances.',
    query: catalogRead,
    answer: z.record(text, z.array(text)),
  },
  'GET /v1/catalog/service/{service}': {
    summary: 'Lists the instances of a service, each with its node.',
    query: { ...catalogRead, ...tag },
    answer: z.array(catalogService),
  },
  'GET /v1/catalog/connect/{service}': {
    summary:
      'Always returns an empty list, because rollcall has no service mesh. The endpoint exists for clients of Consul.',
    ...noMesh,
  },
  'GET /v1/catalog/node/{node}': {
    summary:
      'Returns a node, and a map from the id of each of its services to the service. The response is `null` if there is no such node.',
    query: { ...blocking, ...filter },
    answer: nodeServices,
  },
  'GET /v1/catalog/node-services/{node}': {
    summary: 'Returns a node and the list of its services.',
    query: { ...blocking, ...filter },
    answer: nodeServiceList,
  },
} satisfies Operations;
