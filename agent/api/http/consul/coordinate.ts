/** `/v1/coordinate/…` and `near=`: network coordinates, as this agent knows them from gossip. */

import { type Coordinate, coordinateDimensions } from '../../../../proto/gossip/serf/coordinate.ts';
import { lazyImport } from '../../../../proto/runtime/lazy-import.ts';
import { forEachSliced, sortSliced } from '../../../../proto/runtime/slices/lists.ts';
import { runSliced, runStep } from '../../../../proto/runtime/slices/scheduler.ts';
import { estimate } from '../../../gossip/core/serf/coordinate-distance.ts';
import { parseBody } from '../body.ts';
import { error500 } from '../consul-errors.ts';
import type { HttpContext } from '../context.ts';
import { blocking } from '../openapi/parameters.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, empty, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import type { Datacenters } from './coordinate-schemas.ts';
import type { NodeCoordinate } from './row-schemas.ts';

const schemas = lazyImport(() => import('./coordinate-schemas.ts'));

export const coordinateRoutes = defineRoutes(schemas, {
  'GET /v1/coordinate/datacenters': {
    summary: 'Returns the network coordinates of the servers.',
    access: 'anyone',
    answer: 'datacenters',
    handler: datacenters,
  },
  'GET /v1/coordinate/nodes': {
    summary: 'Returns the network coordinates of all nodes.',
    access: { filtered: ['node:read'] },
    query: blocking,
    answer: 'nodeCoordinate[]',
    handler: nodes,
  },
  'PUT /v1/coordinate/update': {
    summary:
      'Has no effect, because rollcall takes all coordinates from gossip. The endpoint exists for clients of Consul.',
    access: 'node:write',
    body: 'coordinateUpdate',
    handler: update,
  },
  'GET /v1/coordinate/node/{node}': {
    summary: 'Returns the network coordinate of a node.',
    access: { inHandler: ['node:read'] },
    query: blocking,
    answer: 'nodeCoordinate[]',
    handler: node,
  },
});

export function shapeCoordinate({ vec, error, adjustment, height }: Coordinate) {
  return { Vec: vec, Error: error, Adjustment: adjustment, Height: height };
}

/** An agent that does not gossip measures no round-trip times, and so knows no coordinates. */
async function coordinatesOf(gossip: HttpContext['gossip']): Promise<ReadonlyMap<string, Coordinate>> {
  return (await gossip?.membership.coordinates()) ?? new Map();
}

function shapeNodeCoordinate([Node, coordinate]: readonly [string, Coordinate]) {
  return { Node, Segment: '', Coord: shapeCoordinate(coordinate) };
}

/**
 * Validates a coordinate update but does not store it, because `?near` uses only coordinates from gossip. The
 * route exists for consul-esm, which sends the coordinates of nodes without an agent.
 */
async function update(request: ApiRequest): Promise<ApiResponse> {
  const { coord } = await parseBody(request, (await schemas()).coordinateUpdate);
  if (coord.vec.length !== coordinateDimensions) throw error500('incompatible coordinate');
  return empty();
}

/**
 * Returns the coordinates of the servers. The list has one entry, because rollcall knows only its own
 * datacenter.
 */
async function datacenters(
  _request: ApiRequest,
  { facts, gossip }: RouteContext,
): Promise<ApiResponse<Datacenters>> {
  const servers = [...(await coordinatesOf(gossip))].filter(
    ([name]) => gossip?.membership.member(name)?.tags.rc_port !== undefined,
  );
  return json([
    { Datacenter: facts.datacenter, AreaID: 'wan', Coordinates: servers.map(shapeNodeCoordinate) },
  ]);
}

async function nodes(request: ApiRequest, context: RouteContext): Promise<ApiResponse<NodeCoordinate[]>> {
  const { rows, headers } = await context.catalog.read(request, { of: 'nodes' });
  const known = await coordinatesOf(context.gossip);
  const found = await runStep(context.clock, () =>
    rows.nodes.flatMap(({ name }) => {
      const coordinate = known.get(name);
      return coordinate === undefined ? [] : [shapeNodeCoordinate([name, coordinate])];
    }),
  );
  return json(request.get('segment') === '' ? found : [], headers);
}

async function node(request: ApiRequest, context: RouteContext): Promise<ApiResponse<NodeCoordinate[]>> {
  request.access.require('node:read', request.param);
  const { headers } = await context.catalog.read(request, { of: 'node', node: request.param });
  const coordinate = (await coordinatesOf(context.gossip)).get(request.param);
  if (coordinate === undefined) return { status: 404, headers };
  return json([shapeNodeCoordinate([request.param, coordinate])], headers);
}

/**
 * Implements `?near=NODE`: sorts rows by the estimated round-trip time from that node. `_agent` means this
 * agent's node. Nodes without a coordinate come last. If NODE is unknown, the order does not change.
 */
export async function sortByDistance<Row>(
  request: ApiRequest,
  { clock, facts, gossip }: Pick<HttpContext, 'clock' | 'facts' | 'gossip'>,
  rows: readonly Row[],
  nodeOf: (row: Row) => string,
): Promise<readonly Row[]> {
  const near = request.get('near');
  if (near === '') return rows;
  const known = await coordinatesOf(gossip);
  const from = known.get(near === '_agent' ? facts.node : near);
  if (from === undefined) return rows;
  const distances = new Map<string, number>();
  await runSliced(
    clock,
    forEachSliced(known, ([name, to]) => distances.set(name, estimate(from, to))),
  );
  const distanceOf = (row: Row) => distances.get(nodeOf(row)) ?? Number.MAX_VALUE;
  return runSliced(
    clock,
    sortSliced(rows, (a, b) => distanceOf(a) - distanceOf(b)),
  );
}
