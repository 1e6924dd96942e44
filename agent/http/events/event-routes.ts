/** `/v1/events…`: the event log, and a snapshot of the catalog to start from. */

import { shapeCatalogService, shapeCheck, shapeNode } from '../../../proto/schema/consul-shapes.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { filterSliced, mapSliced } from '../../../proto/slices/lists.ts';
import { runSliced, type Work } from '../../../proto/slices/scheduler.ts';
import { Calendar } from '../../../proto/text/period.ts';
import { readHeaders, readOptions } from '../consul/blocking-query.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import { pageEventsMax, pageResponse, pollEvents } from './event-long-poll.ts';
import { parseEventFilter, parseOffset } from './event-request.ts';
import type { ApiFoundEvents, ApiSnapshot } from './event-routes-schemas.ts';
import { streamEvents } from './event-stream.ts';
import { indexTimeoutMs } from './history.ts';
import { timeOf } from './periods.ts';

const schemas = () => import('./event-routes-schemas.ts');

export const eventRoutes = defineRoutes(schemas, {
  'GET /v1/events': { access: { filtered: ['node:read', 'service:read'] }, handler: pollEvents },
  'GET /v1/events/stream': { access: { filtered: ['node:read', 'service:read'] }, handler: streamEvents },
  'GET /v1/events/search': { access: { filtered: ['node:read', 'service:read'] }, handler: search },
  'GET /v1/events/snapshot': { access: { filtered: ['node:read', 'service:read'] }, handler: snapshot },
  'GET /v1/events/problems': { access: { filtered: ['node:read', 'service:read'] }, handler: openProblems },
});

const searchLimitDefault = 100;

async function search(
  request: ApiRequest,
  { rpc, clock }: RouteContext,
): Promise<ApiResponse<ApiFoundEvents>> {
  const offsetOf = (name: string) => parseOffset(request.single(name) || '0', name);
  const sinceWallMs = timeOf(request, 'since', new Calendar('UTC'), clock.wallMs());
  const params = {
    filter: parseEventFilter(request),
    text: request.get('q'),
    after: offsetOf('after'),
    before: offsetOf('before') || null,
    ...(sinceWallMs !== null && { sinceWallMs }),
    limit: Math.min(pageEventsMax, request.count('limit', 1) ?? searchLimitDefault),
  };
  const found = await rpc.call('events.search', params, { timeoutMs: indexTimeoutMs });
  return json({
    Events: found.events.map(({ event, checkName }) => ({ Event: event, CheckName: checkName })),
    Before: found.before,
    Since: found.since,
    Gaps: found.gaps.map(({ from, to, reason }) => ({ From: from, To: to, Reason: reason })),
    Offset: found.offset,
    Log: found.logId,
  });
}

/**
 * Returns the whole catalog as of one event offset. A client that has missed events reads this snapshot, and then
 * follows the events after that offset.
 */
async function snapshot(
  request: ApiRequest,
  { rpc, config, catalog, clock }: RouteContext,
): Promise<ApiResponse<ApiSnapshot>> {
  const { mode, maxStaleMs } = readOptions(request);
  const query = { of: 'all' } as const;
  const { rows, ...metadata } = await rpc.call('catalog.query', { query, mode, maxStaleMs });
  function* shape(): Work<ApiSnapshot> {
    const nodes = new Map(rows.nodes.map((row) => [row.name, row]));
    const services = yield* filterSliced(rows.services, ({ node }) => nodes.has(node));
    const { pendingStatus } = config();
    return {
      Offset: metadata.offset,
      Log: metadata.logId,
      Nodes: yield* mapSliced(rows.nodes, (row) => ({ ...shapeNode(row), State: row.state, Life: row.life })),
      Services: yield* mapSliced(services, (row) => shapeCatalogService(row, nodes.get(row.node)!)),
      Checks: yield* mapSliced(rows.checks, (row) => shapeCheck(row, pendingStatus)),
    };
  }
  const body = await catalog.encode(request, rows, () => runSliced(clock, shape()));
  return json<ApiSnapshot>(body, readHeaders(metadata, mode, request));
}

/** Returns the open problems as events, in the format of `/v1/events`. A subscriber then follows `problem.*` after the returned offset. */
async function openProblems(
  request: ApiRequest,
  { rpc }: RouteContext,
): Promise<ApiResponse<readonly HealthEvent[]>> {
  const { events, offset, logId } = await rpc.call('problems.opened', { filter: parseEventFilter(request) });
  return pageResponse(request, events, logId, offset);
}
