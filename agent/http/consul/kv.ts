/**
 * `GET /v1/kv/…`: an empty key/value store. Clients such as consul-template and Fabio read optional keys. Without an index in the response,
 * or if it came at once, they would repeat the request hundreds of times a second.
 */
import { ExpectedError } from '../../../proto/errors.ts';
import { sleep } from '../../../proto/notifier.ts';
import type { ApiRequest } from '../request.ts';
import type { ApiResponse } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import { blockingIndex, blockingWaitMs, readHeaders, readOptions } from './blocking-query.ts';

/** The store never changes. */
const index = 1;

const schemas = () => import('./kv-schemas.ts');

export const kvRoutes = defineRoutes(schemas, { 'GET /v1/kv/{key}': { access: 'key:read', handler: read } });

async function read(request: ApiRequest, { catalog, clock, random }: RouteContext): Promise<ApiResponse> {
  if (request.param === '' && !request.has('recurse') && !request.has('keys')) {
    throw new ExpectedError('BAD_REQUEST', 'Missing key name');
  }
  catalog.checkDatacenter(request);
  if (blockingIndex(request) >= index) {
    await sleep(clock, blockingWaitMs(request, random), request.signal);
  }
  // Only for the headers: whether there is a leader.
  const answer = await catalog.readMore(request, { of: 'node', node: '' });
  return { status: 404, headers: readHeaders({ ...answer, index }, readOptions(request).mode, request) };
}
