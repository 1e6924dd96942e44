/** Schemas and descriptions of the routes in `catalog.ts`. */
import { z } from 'zod';
import { text } from '../openapi/fields.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';
import { blocking, catalogRead, filter, tag } from '../openapi/parameters.ts';
import { catalogService, instance, node, noMesh } from './row-schemas.ts';

const nodeServices = z.object({ Node: node, Services: z.record(text, instance) }).nullable();
export type NodeServices = JsonOf<typeof nodeServices>;

const nodeServiceList = z.object({ Node: node.nullable(), Services: z.array(instance).nullable() });
export type NodeServiceList = JsonOf<typeof nodeServiceList>;

export const operations = {
  'GET /v1/catalog/datacenters': { summary: 'The datacenter of the agent.', answer: z.array(text) },
  'GET /v1/catalog/nodes': { summary: 'All nodes.', query: catalogRead, answer: z.array(node) },
  'GET /v1/catalog/services': {
    summary: 'The names of all services, each with the tags of its instances.',
    query: catalogRead,
    answer: z.record(text, z.array(text)),
  },
  'GET /v1/catalog/service/{service}': {
    summary: 'The instances of a service with their nodes.',
    query: { ...catalogRead, ...tag },
    answer: z.array(catalogService),
  },
  'GET /v1/catalog/connect/{service}': { summary: 'Always empty: there is no service mesh.', ...noMesh },
  'GET /v1/catalog/node/{node}': {
    summary: 'A node and its services by id; null if there is no such node.',
    query: { ...blocking, ...filter },
    answer: nodeServices,
  },
  'GET /v1/catalog/node-services/{node}': {
    summary: 'A node and the list of its services.',
    query: { ...blocking, ...filter },
    answer: nodeServiceList,
  },
} satisfies Operations;
