/**
 * `/v1/catalog/register` and `deregister`: nodes without an agent, which API clients maintain. With an `Idempotency-Key` header, a client may
 * repeat a request without a second effect.
 */

import { ExpectedError } from '../../../proto/errors.ts';
import { lazyImport } from '../../../proto/lazy-import.ts';
import { limitRegisteredChecks } from '../../../proto/schema/registration-limit.ts';
import { rethrowAs500 } from '../consul-errors.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';

const idempotencyKeyLengthMax = 256;

/**
 * The request schemas. They are imported only when the first request arrives, so that the agent does not load zod
 * earlier than needed.
 */
const schemas = lazyImport(() => import('./catalog-register-schemas.ts'));

export const registerRoutes = defineRoutes(schemas, {
  'PUT /v1/catalog/register': {
    access: { inHandler: ['node:write', 'service:write'] },
    handler: (request, context) => write(request, context, 'parseRegister'),
  },
  'PUT /v1/catalog/deregister': {
    access: { inHandler: ['node:write', 'service:write'] },
    handler: (request, context) => write(request, context, 'parseDeregister'),
  },
});

async function write(
  request: ApiRequest,
  context: RouteContext,
  parser: 'parseRegister' | 'parseDeregister',
): Promise<ApiResponse<boolean>> {
  const body = (await schemas())[parser](request, context);
  // The leader checks this too, but would refuse a very large request with a less helpful error.
  if (body.kind === 'catalog.register') limitRegisteredChecks(body.checks.length);
  const key = request.header('idempotency-key');
  if (key.length > idempotencyKeyLengthMax) {
    throw new ExpectedError('BAD_REQUEST', `Idempotency-Key: at most ${idempotencyKeyLengthMax} characters`);
  }
  const idempotencyKey = key === '' ? null : { client: 'http', key };
  const { offset } = await context.rpc.call('catalog.write', { body, idempotencyKey }).catch(rethrowAs500);
  return json(true, { 'X-Rollcall-Offset': String(offset) });
}
