/** Schemas and descriptions of the routes in `coordinate.ts`. */
import { z } from 'zod';
import { optionalText, text } from '../../../proto/schema/api/fields.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';
import { blocking } from '../openapi/parameters.ts';
import { nodeCoordinate } from './row-schemas.ts';

export const coordinateUpdate = z.strictObject({
  node: z.string(),
  segment: optionalText,
  partition: optionalText,
  coord: z.strictObject({
    vec: z.array(z.number()),
    error: z.number(),
    adjustment: z.number(),
    height: z.number(),
  }),
});

const datacenters = z.array(
  z.object({ Datacenter: text, AreaID: text, Coordinates: z.array(nodeCoordinate) }),
);
export type Datacenters = JsonOf<typeof datacenters>;

export const operations = {
  'GET /v1/coordinate/datacenters': {
    summary: 'Returns the network coordinates of the servers.',
    answer: datacenters,
  },
  'GET /v1/coordinate/nodes': {
    summary: 'Returns the network coordinates of all nodes.',
    query: blocking,
    answer: z.array(nodeCoordinate),
  },
  'PUT /v1/coordinate/update': {
    summary:
      'Has no effect, because rollcall takes all coordinates from gossip. The endpoint exists for clients of Consul.',
    body: coordinateUpdate,
  },
  'GET /v1/coordinate/node/{node}': {
    summary: 'Returns the network coordinate of a node.',
    query: blocking,
    answer: z.array(nodeCoordinate),
  },
} satisfies Operations;
