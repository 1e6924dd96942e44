/** `/v1/events…`: the event log, and a snapshot of the catalog to start from. */

import { shapeCatalogService, shapeCheck, shapeNode } from '../../../proto/schema/consul-shapes.ts';
import { readHeaders, readOptions } from '../consul/blocking-query.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import { pollEvents } from './event-long-poll.ts';
import type { ApiSnapshot } from './event-routes-schemas.ts';
import { streamEvents } from './event-stream.ts';

const schemas = () => import('./event-routes-schemas.ts');

export const eventRoutes = defineRoutes(schemas, {
  'GET /v1/events': { access: { filtered: ['node:read', 'service:read'] }, handler: pollEvents },
  'GET /v1/events/stream': { access: { filtered: ['node:read', 'service:read'] }, handler: streamEvents },
  'GET /v1/events/snapshot': { access: { filtered: ['node:read', 'service:read'] }, handler: snapshot },
});

/** The catalog at one offset. A client that has missed events reads it and then follows the events after that offset. */
async function snapshot(
  request: ApiRequest,
  { rpc, config }: RouteContext,
): Promise<ApiResponse<ApiSnapshot>> {
  const { mode, maxStaleMs } = readOptions(request);
  const query = { of: 'all' } as const;
  const { rows, ...metadata } = await rpc.call('catalog.query', { query, mode, maxStaleMs });
  const nodes = new Map(rows.nodes.map((row) => [row.name, row]));
  const body = {
    Offset: metadata.offset,
    Log: metadata.logId,
    Nodes: rows.nodes.map((row) => ({ ...shapeNode(row), State: row.state, Life: row.life })),
    Services: rows.services.flatMap((row) => {
      const node = nodes.get(row.node);
      return node === undefined ? [] : [shapeCatalogService(row, node)];
    }),
    Checks: rows.checks.map((row) => shapeCheck(row, config().pendingStatus)),
  };
  return json(body, readHeaders(metadata, mode, request));
}
