/** `/v1/events/snapshot`: the state from which a subscriber follows the events. */

import { ExpectedError, isExpected } from '../../../../proto/errors.ts';
import { selectsAll } from '../../../../proto/filter/event-filter.ts';
import { requireWholeRows } from '../../../../proto/filter/listed-rows.ts';
import type { EventFilter, ReadAnswer, ReadOptions } from '../../../../proto/rpc/rpc.ts';
import { filterSliced, mapSliced } from '../../../../proto/runtime/slices/lists.ts';
import { runSliced, type Work } from '../../../../proto/runtime/slices/scheduler.ts';
import { shapeCatalogService, shapeCheck, shapeNode } from '../../../../proto/schema/consul-shapes.ts';
import type { ListedRows } from '../../../../proto/schema/rpc/catalog.ts';
import { readHeaders, readOptions } from '../consul/blocking-query.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json } from '../response.ts';
import type { RouteContext } from '../route.ts';
import { parseEventFilter } from './event-request.ts';
import type { ApiSnapshot } from './event-routes-schemas.ts';

export async function snapshot(
  request: ApiRequest,
  { rpc, config, catalog, clock }: RouteContext,
): Promise<ApiResponse<ApiSnapshot>> {
  const { mode, maxStaleMs } = readOptions(request);
  const filter = parseEventFilter(request);
  requireWholeRows(filter);
  const { rows, ...metadata } = await readRows(rpc, filter, { mode, maxStaleMs });
  function* shape(): Work<ApiSnapshot> {
    const nodes = new Map(rows.nodes.map((row) => [row.name, row]));
    const services = yield* filterSliced(rows.services, ({ node }) => nodes.has(node));
    const { pendingStatus } = config();
    return {
      Offset: metadata.offset,
      Log: metadata.logId,
      Nodes: yield* mapSliced(rows.listedNodes, ([name, Site]) => {
        const row = nodes.get(name)!;
        return { ...shapeNode(row), State: row.state, Life: row.life, ...(Site !== '' && { Site }) };
      }),
      Services: yield* mapSliced(services, (row) => shapeCatalogService(row, nodes.get(row.node)!)),
      Checks: yield* mapSliced(rows.checks, (row) => shapeCheck(row, pendingStatus)),
    };
  }
  const body = await catalog.encode(request, rows, () => runSliced(clock, shape()));
  return json<ApiSnapshot>(body, readHeaders(metadata, mode, request));
}

async function readRows(
  rpc: RouteContext['rpc'],
  filter: EventFilter,
  options: ReadOptions,
): Promise<ReadAnswer<ListedRows>> {
  try {
    return await rpc.call('catalog.listed', { query: filter, ...options });
  } catch (error) {
    // A server of the previous release lacks the method, and can only return the whole catalog.
    if (!isExpected(error, 'PROTOCOL')) throw error;
    if (!selectsAll(filter))
      throw new ExpectedError(
        'VERSION_TOO_OLD',
        'a server of the previous release cannot filter a snapshot: upgrade the servers',
      );
    const { rows, ...metadata } = await rpc.call('catalog.query', { query: { of: 'all' }, ...options });
    return { ...metadata, rows: { ...rows, listedNodes: rows.nodes.map(({ name }) => [name, '']) } };
  }
}
